package cli

import (
	"cmp"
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
15 minutes or EXPIRY. The token is stored with the TLS settings in GALGO_HOME or
~/.galgo, in a file that only its owner can read. Credentials in flags or variables
take precedence over it.`,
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
		t := e.server()
		secure, err := t.tls.forSaving()
		if err != nil {
			return err
		}
		session := profileSession{Transport: transportNames[t.transport], TLS: secure, Username: t.login.username, Context: t.context}
		if ttl > 0 {
			session.Expires = time.Now().Add(ttl).UTC()
		}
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
			if e.getenv("GALGO_TOKEN")+e.getenv("GALGO_PASSWORD")+e.getenv("IGGY_PASSWORD") != "" {
				e.say("Credentials in variables take precedence over this login; unset them to use it.")
			}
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

// savedLogin returns the saved login at the server of the command, which may be empty, and its key in the profile.
func savedLogin(e *env) (session profileSession, key string, _ error) {
	t, err := e.target()
	if err != nil {
		return session, "", err
	}
	p, err := e.profile()
	return p.Sessions[t.session], t.session, err
}

// logout forgets the login even if the server cannot be reached. Otherwise its TLS would apply to that address for good.
func logout(ctx context.Context, e *env, _ []string) error {
	session, key, err := savedLogin(e)
	if err != nil {
		return err
	}
	if key == "" {
		e.say("No login at %s is saved.", e.serverAddress())
		return nil
	}
	var failure error
	if session.valid(time.Now()) {
		err = useSession(e, &session)
		if err != nil {
			return err
		}
		failure = deleteSessionToken(ctx, e, session.Token)
	}
	err = e.changeProfile(func(p *profile) error { delete(p.Sessions, key); return nil })
	switch {
	case err != nil:
		return err
	case failure != nil:
		return withHint(failure, "The login is forgotten here, but its token is valid"+session.until()+". The next galgo login deletes it, and so does galgo token delete "+auth.SavedLoginName+".")
	}
	e.say("Logged out of %s.", key)
	return nil
}

// useSession makes the command connect as a saved login demands, whichever credentials would otherwise come first.
func useSession(e *env, session *profileSession) error {
	s, err := allSources(e)
	if err != nil {
		return err
	}
	t, saved := e.server(), session.source()
	if s.transportName() == "" {
		t.transport, err = parseTransport(saved.transport)
	}
	if saved.tls.Enabled {
		s.chooseTLS(t, *saved, s.variables.owns(t.address, t.transport))
	}
	return cmp.Or(err, checkProtection(t.tls, saved))
}

func deleteSessionToken(ctx context.Context, e *env, token string) error {
	err := e.withLogin(ctx, client.WithToken(token), func(ctx context.Context, c *client.Client) error {
		return c.DeleteToken(ctx, auth.SavedLoginName)
	})
	switch code, _ := galgo.CodeOf(err); code {
	case galgo.CodeInvalidPersonalAccessToken, galgo.CodeResourceNotFound, galgo.CodeUserInactive: // the token is already unusable
		return nil
	}
	return err
}

func sessionStatus(_ context.Context, e *env, _ []string) error {
	session, _, err := savedLogin(e)
	if err != nil {
		return err
	}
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
