package admin

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// beginRights refuses a caller who does not manage users before another error can tell it what exists.
func (c Caller) beginRights(op schema.Operation, about ...slog.Attr) error {
	if err := c.Refresh(); err != nil || c.allows(metadata.RuleManageUsers) {
		return err
	}
	c.audit(op.String(), galgo.CodeUnauthorized, about...)
	return broker.ErrorOf(galgo.CodeUnauthorized)
}

// changeRights makes a change in a session of its own. With a key, it does so at most once.
func (c Caller) changeRights(key string, op schema.Operation, fields schema.Body) galgo.Code {
	who := c.identity()
	if who == nil {
		return galgo.CodeUnauthenticated
	}
	if key != "" {
		key += string(fields.Append(nil)) // A key that is used again for another change must not suppress it.
	}
	response := c.Conn().ChangeOnce(c.Context(), who, key, [16]byte{}, func(s *broker.Session, once broker.RequestID) metadata.Response {
		return c.Conn().Change(c.Context(), s, once, broker.ChangeOf(op, fields))
	})
	_, code := backend.Result(response, galgo.CodeUnauthenticated, galgo.CodeError)
	return code
}

// PermissionsChange grants and revokes permissions of a user.
type PermissionsChange struct {
	User galgo.Identifier
	permission.Change
	Key string // the same in each retry; may be empty
}

func (c Caller) alterGrants(r adminapi.GrantsChange) error {
	p := PermissionsChange{User: galgo.NumericID(r.UserID), Key: r.Key}
	if r.User != "" {
		p.User = galgo.NamedID(r.User)
	}
	var grantErr, revokeErr error
	p.Grant, grantErr = permission.FromGrants(r.Grant)
	p.Revoke, revokeErr = permission.FromGrants(r.Revoke)
	if err := cmp.Or(p.User.Validate(), grantErr, revokeErr); err != nil {
		return galgo.Errorf(galgo.CodeInvalidFormat, "%v", err)
	}
	return c.AlterPermissions(p)
}

// AlterPermissions grants and revokes some permissions in one op, so that it undoes no concurrent change.
func (c Caller) AlterPermissions(p PermissionsChange) error {
	if err := c.beginRights(schema.OperationUpdatePermissions, slog.String("target_user", p.User.String())); err != nil {
		return err
	}
	revoked := cmp.Or(p.Revoke, new(galgo.Permissions))
	return c.writePermissions(p.Key, metadata.NewPermissions{User: p.User, Permissions: p.Grant, Revoked: revoked, ExistingOnly: true})
}

func (c Caller) writePermissions(key string, n metadata.NewPermissions) error {
	code := galgo.CodeInvalidSizeBytes
	if metadata.PermissionsFit(n.Permissions) && metadata.PermissionsFit(n.Revoked) {
		code = c.changeRights(key, schema.OperationUpdatePermissions, n)
	}
	if code == galgo.CodeInvalidSizeBytes {
		return galgo.Errorf(code, "the permissions of a user are limited to %d bytes; grant them on streams instead of single topics", metadata.PermissionsMax)
	}
	return broker.ErrorOf(code)
}

// enforceACLs turns the enforcement of ACLs on or off.
func (c Caller) enforceACLs(r adminapi.Enforcement) error {
	if r.Enforced == nil {
		return galgo.Errorf(galgo.CodeInvalidFormat, "enforced is missing; want true or false")
	}
	if err := c.beginRights(schema.OperationAlterPrincipal, slog.Bool("acls_enforced", *r.Enforced)); err != nil {
		return err
	}
	change := policy.EnforceACLs(*r.Enforced)
	if err := change.CheckEnforcement(c.View().Level()); err != nil {
		return err
	}
	return broker.ErrorOf(c.changeRights("", schema.OperationAlterPrincipal, change))
}

func (c Caller) addACLs(list adminapi.ACLList) (adminapi.ACLList, error) {
	return c.alterACLs(list, false)
}

func (c Caller) removeACLs(list adminapi.ACLList) (adminapi.ACLList, error) {
	return c.alterACLs(list, true)
}

// alterACLs adds or removes ACLs, and returns them as they are stored. It changes nothing if one is invalid, or is to be
// removed and does not exist.
func (c Caller) alterACLs(list adminapi.ACLList, remove bool) (done adminapi.ACLList, _ error) {
	if err := c.beginRights(schema.OperationAlterPrincipal); err != nil {
		return done, err
	}
	if n := len(list.ACLs); n < 1 || n > policy.ACLsPerChangeMax {
		return done, galgo.Errorf(galgo.CodeInvalidFormat, "there are %d ACLs, want 1 to %d in a request", n, policy.ACLsPerChangeMax)
	}
	var bindings []policy.Binding
	for _, row := range list.ACLs {
		b, err := bindingOf(c.View(), row)
		if err == nil && !remove {
			err = checkEffect(c.View(), b)
		}
		if err != nil {
			return done, galgo.Errorf(galgo.CodeInvalidFormat, "%v", err)
		}
		bindings, done.ACLs = append(bindings, b), append(done.ACLs, aclRowOf(c.View(), b))
	}
	if !remove {
		warnOfEscapedTopics(c.View(), done.ACLs)
	}
	changes, err := c.aclChanges(bindings, remove)
	if err != nil {
		return done, err
	}
	if at := slices.IndexFunc(bindings, func(b policy.Binding) bool { return !c.View().HasBinding(b) }); remove && at >= 0 {
		return done, missingACL(c.View(), bindings[at])
	}
	for i, change := range changes {
		if code := c.changeRights("", schema.OperationAlterPrincipal, change); code != galgo.CodeOK {
			return done, failedACLChange(code, i > 0)
		}
	}
	return done, nil
}

func missingACL(view *metadata.View, b policy.Binding) error {
	text := fmt.Sprintf("there is no ACL %v, so nothing is removed", b)
	for other := range view.Bindings(b.Principal) {
		if other.ACL == b.ACL {
			return galgo.Errorf(galgo.CodeResourceNotFound, "%s; a permission allows it, which galgo user revoke removes", text)
		}
	}
	return galgo.Errorf(galgo.CodeResourceNotFound, "%s; every field must match one that galgo acl list shows", text)
}

func failedACLChange(code galgo.Code, partly bool) error {
	var reasons []string
	if code == galgo.CodeInvalidOptionValue {
		reasons = append(reasons, fmt.Sprintf("a principal may have %d ACLs, and the metadata %d bytes: replace single names by prefixes", policy.ACLsMax, metadata.StateMax))
	}
	if partly {
		code, reasons = galgo.CodeTransientNotCommitted, append(reasons, fmt.Sprintf("only some of the ACLs are changed (%s); galgo acl list shows which", code.Text()))
	}
	return &galgo.Error{Code: code, Detail: strings.Join(reasons, "; ")}
}

// aclChanges checks bindings, and returns the changes that add or remove them. Make them in order, and stop at
// the first that fails. Repeating them does no harm.
func (c Caller) aclChanges(bindings []policy.Binding, remove bool) (changes []policy.PrincipalChange, _ error) {
	for _, b := range bindings {
		err := b.Check()
		if _, hasCode := galgo.CodeOf(err); err != nil && !hasCode {
			err = galgo.Errorf(galgo.CodeInvalidFormat, "%v", err)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, p := range policy.ChangesOfBindings(bindings, remove) {
		changes = append(changes, p.PrincipalChange)
	}
	return changes, nil
}
