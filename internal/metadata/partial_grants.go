package metadata

import (
	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/metadata/schema"
)

// NeedsWholePermissions reports whether an admitted request grants or revokes at a level whose log can only replace all
// permissions of a user. The primary then logs the result of WholePermissions.
func NeedsWholePermissions(level schema.Level, op schema.Operation, body []byte) bool {
	return !level.Has(schema.PartialGrants) && op == schema.OperationUpdatePermissions && body[0] == grantVersionPartial
}

// WholePermissions returns the body for the log. The view must include every op before it, or it would undo their changes.
func (v *View) WholePermissions(op schema.Operation, body []byte) ([]byte, galgo.Code) {
	if !NeedsWholePermissions(v.s.level, op, body) {
		return body, galgo.CodeOK
	}
	n, _ := DecodeNewPermissions(body) // Admit has encoded it.
	u, exists := v.User(n.User)
	if !exists {
		return nil, galgo.CodeResourceNotFound
	}
	p, code := n.resultFor(&v.s, u)
	return NewPermissions{User: n.User, Permissions: p}.Append(nil), code
}

// resultFor returns the permissions that a user has after the change.
func (n NewPermissions) resultFor(s *state, old *User) (*galgo.Permissions, galgo.Code) {
	if code := s.catalog.checkGranted(n.Permissions, n.ExistingOnly); code != galgo.CodeOK || n.Revoked == nil {
		return n.Permissions, code
	}
	p := permission.Change{Grant: n.Permissions, Revoke: n.Revoked}.Apply(old.Permissions)
	if !PermissionsFit(p) {
		return nil, galgo.CodeInvalidSizeBytes
	}
	return p, galgo.CodeOK
}
