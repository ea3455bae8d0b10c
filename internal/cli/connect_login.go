package cli

import (
	"context"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/cli/human"
)

const sessionTTL = 15 * time.Minute

func loginCommand() *command {
	return &command{
		use: "login [EXPIRY...]", short: "Log in to a server and save the session", args: atLeast(0), connects: true, plain: true,
		long: `Log in, create an access token, and save it for later commands to this address, for
15 minutes or EXPIRY. The token is stored in GALGO_HOME or ~/.galgo, in a file that
only its owner can read. Credentials in flags take precedence over it.`,
		example: "  galgo login -u ann 8h\n  galgo stream list\n  galgo logout",
		run:     login,
	}
}

func logoutCommand() *command {
	return &command{
		use: "logout", short: "Log out of a server and delete the session's token", args: exactly(0), connects: true, plain: true,
		run: logout,
	}
}

func sessionCommand() *command {
	return &command{
		use: "session", short: "The saved login", connects: true,
		subs: []*command{{
			use: "status", short: "Show whether a login to the server is saved", args: exactly(0), connects: true, run: sessionStatus,
		}},
	}
}

func login(ctx context.Context, e *env, args []string) error {
	ttl := sessionTTL
	if len(args) > 0 {
		var err error
		if ttl, err = parseTTL(args); err != nil {
			return err
		}
	}
	e.ignoreLogin = true
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		var session profileSession
		if ttl > 0 {
			session.Expires = time.Now().Add(ttl).UTC()
		}
		var err error
		session.Token, err = c.CreateToken(ctx, auth.SavedLoginName, ttl)
		if code, _ := galgo.CodeOf(err); code == galgo.CodePersonalAccessTokenAlreadyExists { // left by an earlier login
			if err = c.DeleteToken(ctx, auth.SavedLoginName); err == nil {
				session.Token, err = c.CreateToken(ctx, auth.SavedLoginName, ttl)
			}
		}
		if err != nil {
			return explainExpiry(err)
		}
		err = e.changeProfile(func(p *profile) error {
			if p.Sessions == nil {
				p.Sessions = map[string]profileSession{}
			}
			p.Sessions[e.serverAddress()] = session
			return nil
		})
		if err == nil {
			e.say("Logged in to %s%s.", e.serverAddress(), session.until())
		}
		return err
	})
}

func (s *profileSession) until() string {
	if s.Expires.IsZero() {
		return ""
	}
	return " until " + s.Expires.UTC().Format(human.DateLayout)
}

func logout(ctx context.Context, e *env, _ []string) error {
	p, err := e.profile()
	if err != nil {
		return err
	}
	session, ok := p.Sessions[e.serverAddress()]
	if !ok {
		e.say("No login at %s is saved.", e.serverAddress())
		return nil
	}
	if session.valid(time.Now()) {
		err = e.withLogin(ctx, client.WithToken(session.Token), func(ctx context.Context, c *client.Client) error {
			return c.DeleteToken(ctx, auth.SavedLoginName)
		})
		switch code, _ := galgo.CodeOf(err); code {
		case galgo.CodeInvalidPersonalAccessToken, galgo.CodeResourceNotFound, galgo.CodeUserInactive: // the token is already unusable
			err = nil
		}
	}
	if err != nil {
		return err
	}
	err = e.changeProfile(func(p *profile) error { delete(p.Sessions, e.serverAddress()); return nil })
	if err == nil {
		e.say("Logged out of %s.", e.serverAddress())
	}
	return err
}

func sessionStatus(_ context.Context, e *env, _ []string) error {
	p, err := e.profile()
	if err != nil {
		return err
	}
	session := p.Sessions[e.serverAddress()]
	v := struct {
		Server  string `json:"server"`
		Active  bool   `json:"active"`
		Expires string `json:"expires_at,omitempty"`
	}{Server: e.serverAddress(), Active: session.valid(time.Now())}
	state := "none"
	if v.Active {
		state = "active"
		if !session.Expires.IsZero() {
			v.Expires = session.Expires.Format(time.RFC3339)
		}
	}
	t := table{{"Server", "Session", "Expires"}}
	t.add(v.Server, state, orElse(v.Expires, "-"))
	return e.print(v, t)
}
