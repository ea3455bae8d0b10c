package v1

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/broker/admin"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type right struct {
	Name        permission.Name `json:"name"`
	On          []string        `json:"on"`
	Description string          `json:"description"`
}

func getRights(r *request) error {
	var all []right
	for _, p := range permission.All {
		row := right{Name: p.Name, Description: p.Description}
		for _, s := range p.Name.Scopes() {
			row.On = append(row.On, s.String())
		}
		all = append(all, row)
	}
	return r.JSON(http.StatusOK, map[string]any{"rights": all})
}

// sentGrant is a grant in a request. It tells an empty name from an absent one, which widens the grant.
type sentGrant struct {
	adminapi.Grant
	Stream *string `json:"stream"`
	Topic  *string `json:"topic"`
}

func setGrants(r *request) error {
	var in struct {
		Grants []sentGrant `json:"grants"`
	}
	if err := r.decode(&in); err != nil {
		return err
	}
	if in.Grants == nil {
		r.refuse("grants", "grants is missing; an empty list revokes all permissions")
	}
	var g broker.Grant
	var err error
	if g.User, err = r.user(); err != nil {
		return err
	}
	if g.Permissions, err = r.permissionsOf(schema.OperationUpdatePermissions, in.Grants); err != nil {
		return err
	}
	return r.userChanged(r.ChangeBy(func(s *broker.Session, once broker.RequestID) metadata.Response {
		return r.Conn.SetPermissions(r.Context(), s, once, g)
	}))
}

func alterGrants(r *request) (err error) {
	var in struct {
		Grant  []sentGrant `json:"grant"`
		Revoke []sentGrant `json:"revoke"`
	}
	if err := r.decode(&in); err != nil {
		return err
	}
	if all := slices.Concat(in.Grant, in.Revoke); len(all) == 0 || slices.ContainsFunc(all, func(g sentGrant) bool { return len(g.Rights) == 0 }) {
		r.refuse("", "want grant, revoke or both, and rights in each of their entries")
	}
	c := admin.PermissionsChange{Key: r.Header.Get("Idempotency-Key")}
	if c.User, err = r.user(); err != nil {
		return err
	}
	if c.Grant, err = r.permissionsOf(schema.OperationUpdatePermissions, in.Grant); err != nil {
		return err
	}
	if c.Revoke, err = r.permissionsOf(schema.OperationUpdatePermissions, in.Revoke); err != nil {
		return err
	}
	return r.administer(r.Query, http.StatusNoContent, "GET /v1/users lists the users with their permissions", func(caller admin.Caller) (any, error) {
		return nil, caller.AlterPermissions(c)
	})
}

// grantsMax bounds the work of one request. The permissions of a user have no room for more entries.
const grantsMax = 10_000

// permissionsOf looks up the names in grants, for the user in the path.
func (r *request) permissionsOf(op schema.Operation, grants []sentGrant) (p *galgo.Permissions, _ error) {
	if len(grants) == 0 {
		return nil, nil
	}
	if len(grants) > grantsMax {
		return nil, httpapi.Invalid("grants", "there are %d grants, want at most %d", len(grants), grantsMax)
	}
	if err := r.CatchUp(); err != nil {
		return nil, err
	}
	view := r.Conn.View()
	if !view.Allows(r.Who.Actor, metadata.RuleManageUsers, 0, 0) { // The errors below would tell which names exist.
		r.Conn.Audit(r.Who.Actor, op.String(), galgo.CodeUnauthorized, slog.String("target_user", r.PathValue("user")))
		return nil, r.Refusal(galgo.CodeUnauthorized)
	}
	p = new(galgo.Permissions)
	for i, g := range grants {
		on, err := targetOf(view, g)
		if err == nil {
			err = permission.Set(p, on, g.Rights, true)
		}
		if err != nil {
			return nil, httpapi.Invalid("grants", "grant %d: %v", i, err).Advise("GET /v1/rights lists the permissions, and GET /v1/topics the topics")
		}
	}
	permission.Prune(p)
	return p, nil
}

// targetOf returns the target of a grant, which must exist. A name beats an id.
func targetOf(view *metadata.View, g sentGrant) (permission.Target, error) {
	stream, hasStream := nameOrID(g.Stream, g.StreamID)
	topic, hasTopic := nameOrID(g.Topic, g.TopicID)
	switch {
	case !hasStream && hasTopic:
		return nil, errors.New("it has a topic without a stream")
	case !hasStream:
		return nil, nil
	}
	s, exists := view.Stream(stream)
	if !exists {
		return nil, fmt.Errorf("there is no stream %.255q", stream)
	}
	if !hasTopic {
		return permission.Target{s.ID}, nil
	}
	t, err := view.Topic(galgo.NumericID(s.ID), topic)
	if err != nil {
		return nil, fmt.Errorf("its stream has no topic %.255q", topic)
	}
	return permission.Target{s.ID, t.ID}, nil
}

func nameOrID(name *string, id *uint32) (_ galgo.Identifier, given bool) {
	switch {
	case name != nil:
		return galgo.NamedID(*name), true
	case id != nil:
		return galgo.NumericID(*id), true
	}
	return galgo.Identifier{}, false
}
