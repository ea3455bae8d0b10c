package iggy

import (
	"cmp"
	"context"
	"crypto/rand"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/framed"
)

// tokenNameMin and tokenNameMax are the classic dialect's limits for the name of an access token,
// in bytes.
const (
	tokenNameMin = 3
	tokenNameMax = 30
)

// login signs in with a password. If that fails, a name or password that Iggy does not allow gets its own error code.
func (c *classicConn) login(ctx context.Context, r *classicRequest, m *classic.LoginRequest) galgo.Code {
	malformed := checkSecrets(&m.Username, m.Password)
	if schema.ValidatePassword(m.Password) != nil {
		return malformed
	}
	by := authn.Credentials{Password: &authn.Password{Name: m.Username, Password: m.Password}}
	code := c.signIn(ctx, r, by, m.Version)
	if code == galgo.CodeInvalidCredentials {
		return cmp.Or(malformed, code)
	}
	return code
}

func (c *classicConn) loginWithToken(ctx context.Context, r *classicRequest, m *classic.TokenLoginRequest) galgo.Code {
	return c.signIn(ctx, r, authn.Credentials{Token: &m.Token}, "")
}

// checkSecrets returns the error code for a malformed name or password. name may be nil.
func checkSecrets(name *string, password string) galgo.Code {
	if name != nil && schema.ValidateIggyUsername(*name) != nil {
		return galgo.CodeInvalidUsername
	}
	if schema.ValidatePassword(password) != nil {
		return galgo.CodeInvalidPassword
	}
	return galgo.CodeOK
}

// signIn opens a new session for the connection. It replaces any previous session and rejoins its
// consumer groups.
func (c *classicConn) signIn(ctx context.Context, r *classicRequest, by authn.Credentials, version string) galgo.Code {
	who, no := c.Auth().Authenticate(ctx, by)
	if !no.Refused() {
		// A failed login may already have ended the previous session. c.rejoin then still has its
		// groups.
		if former := c.Session(); former != nil && c.Sessions().IsAlive(former) {
			c.rejoin = c.QueryNode(ctx, former).Me().Groups
		}
		var client galgo.ClientID
		rand.Read(client[:]) // never fails: the runtime ends the process instead
		_, no = c.SignIn(ctx, client, &who, "classic "+r.generation.String(), printable(version))
	}
	if no.Refused() {
		return classicRefusal(no)
	}
	r.session = c.Session()
	framed.SignedIn(c.socket, false)
	clear(c.lastPolled)
	c.joinAgain(ctx, r)
	return c.reply(r, classic.LoggedIn{UserID: who.Actor.User})
}

// classicRefusal returns the code for a failed login. A login with an unknown outcome is safe to
// retry, so it counts as not accepted.
func classicRefusal(no authn.Refusal) galgo.Code {
	switch {
	case no.Code != galgo.CodeOK:
		return galgo.CodeTransientNotAccepted
	case no.Cause != galgo.CodeOK:
		return no.Cause
	}
	switch no.End {
	case schema.EndInvalidCredentials:
		return galgo.CodeInvalidCredentials
	case schema.EndInvalidToken:
		return galgo.CodeResourceNotFound
	case schema.EndUserInactive:
		return galgo.CodeUserInactive
	}
	return galgo.CodeUnauthenticated
}

// joinAgain joins the new session to the groups of the previous session, except those that its user may not access.
func (c *classicConn) joinAgain(ctx context.Context, r *classicRequest) {
	for _, g := range c.rejoin {
		body := schema.GroupRequest{Stream: galgo.NumericID(g.Stream), Topic: galgo.NumericID(g.Topic), Group: galgo.NumericID(g.Group)}
		c.number++
		again := &classicRequest{number: c.number, session: r.session}
		c.Retry(ctx, func() galgo.Code {
			_, code := c.change(ctx, again, broker.ChangeOf(schema.OperationJoinConsumerGroup, body))
			return code
		})
	}
	c.rejoin = nil
}

// logout ends the session and keeps the connection open. If the logout cannot commit now, the
// session is ended in the background.
func (c *classicConn) logout(ctx context.Context, r *classicRequest) galgo.Code {
	if _, code := c.SignOut(ctx, r.session, broker.RequestID{Number: r.number}); code != galgo.CodeOK {
		c.EndSession(r.session)
	}
	c.rejoin = nil
	return galgo.CodeOK
}

func (c *classicConn) createUser(ctx context.Context, r *classicRequest, m *classic.CreateUserRequest) galgo.Code {
	if code := checkSecrets(&m.Username, m.Password); code != galgo.CodeOK {
		return code
	}
	user := broker.NewUser{Name: m.Username, Password: m.Password, Active: m.Status == galgo.UserActive, Permissions: m.Permissions}
	payload, code := c.runChange(r, func(once broker.RequestID) metadata.Response { return c.CreateUser(ctx, r.session, once, user) })
	return replyCreated(c, r, payload, code, schema.DecodeUserDetails, classicUser)
}

func (c *classicConn) updatePermissions(ctx context.Context, r *classicRequest, m *classic.UpdatePermissionsRequest) galgo.Code {
	_, code := c.runChange(r, func(once broker.RequestID) metadata.Response {
		return c.SetPermissions(ctx, r.session, once, broker.Grant{User: m.User, Permissions: m.Permissions})
	})
	return code
}

func (c *classicConn) changePassword(ctx context.Context, r *classicRequest, m *classic.ChangePasswordRequest) galgo.Code {
	if code := checkSecrets(nil, m.New); code != galgo.CodeOK {
		return code
	}
	_, code := c.runChange(r, func(once broker.RequestID) metadata.Response {
		return c.ChangePassword(ctx, r.session, once, m.User, m.Current, m.New)
	})
	return code
}

func (c *classicConn) createToken(ctx context.Context, r *classicRequest, m *classic.CreateTokenRequest) galgo.Code {
	if len(m.Name) < tokenNameMin || len(m.Name) > tokenNameMax {
		return galgo.CodeInvalidPersonalAccessTokenName
	}
	var token string
	_, code := c.runChange(r, func(once broker.RequestID) (a metadata.Response) {
		a, token = c.CreateToken(ctx, r.session, once, broker.NewToken{Name: m.Name, Expiry: m.Expiry})
		return a
	})
	switch {
	case code == galgo.CodeTransientNotCommitted:
		return galgo.CodeError // a retry would create another token, or fail because the name exists
	case code == galgo.CodeOK && token == "":
		return galgo.CodeError // an earlier try created the token, and its secret is lost
	case code != galgo.CodeOK:
		return code
	}
	return c.reply(r, classic.CreatedToken{Token: token})
}
