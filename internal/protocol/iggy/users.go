package iggy

import (
	"context"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// serveCreateUser is conn.change for a new user.
func serveCreateUser(ctx context.Context, c *conn, r *request, repeat broker.RequestID) (result metadata.Response, ok bool) {
	m, err := wire.DecodeCreateUserRequest(r.body)
	u := broker.NewUser{Name: iggyUsername(m.Username), Password: m.Password, Active: m.Status != galgo.UserInactive, Permissions: m.Permissions}
	switch {
	case err != nil:
		return c.undecodable(r)
	case string(m.Options) == wire.ExtendedUser:
		u.Name, u.NoPassword = m.Username, m.Password == ""
	case refusedOptions(c, r, galgo.ScopeUser, m.Options):
		return result, false
	case len(m.Options) > 0:
		c.refuse(r, galgo.CodeUnsupportedOptionKey)
		return result, false
	}
	return r.worker.CreateUser(ctx, r.session, repeat, u), true
}

// userUpdate returns a client's update as the metadata takes it.
func userUpdate(m schema.UpdateUserRequest) schema.UpdateUserRequest {
	if string(m.Options) == wire.ExtendedUser {
		m.Options = nil
	} else if m.Username != nil {
		m.Username = new(iggyUsername(*m.Username))
	}
	return m
}

// iggyUsername replaces a name that Iggy refuses by one that the metadata refuses. Iggy's clients are promised that
// refusal as a committed result, and only if the user exists and the caller has the permission.
func iggyUsername(name string) string {
	if schema.ValidateIggyUsername(name) != nil {
		return schema.NoUsername
	}
	return name
}
