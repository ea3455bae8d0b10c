package cli

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/cli/escape"
)

// The default credentials of a new server that binds only loopback addresses. Commands use them if
// no others are given and the server is on this machine.
const (
	defaultUsername = "iggy"
	defaultPassword = "iggy"
)

// credentials are a token, or else a user name and a password.
type credentials struct{ token, username, password string }

var defaultCredentials = credentials{username: defaultUsername, password: defaultPassword}

func (c credentials) option() client.Option {
	if c.token != "" {
		return client.WithToken(c.token)
	}
	return client.WithPassword(c.username, c.password)
}

// chooseLogin takes the first source that names a user or a token. If a user comes without a password, a later source may
// have it, but a saved one only for the same user. keeper is the source of the secret, or nil.
func chooseLogin(ranked []*source) (c credentials, keeper *source) {
	for _, s := range ranked {
		switch {
		case c.username == "" && s.token != "":
			return credentials{token: s.token, username: savedUser(s)}, s
		case c.password != "":
			c.username = cmp.Or(c.username, s.username)
		case s.saved && s.token != "" && s.username == c.username && ranked[0].username == "": // --username asks for a password.
			return s.credentials, s
		case s.saved && c.username != "" && s.username != "" && s.username != c.username:
		default:
			c.username, c.password = cmp.Or(c.username, s.username), s.password
			if c.password != "" {
				keeper = s
			}
		}
	}
	return c, keeper
}

// savedUser returns the user of a saved login. Beside GALGO_TOKEN, a name says nothing about the token's user.
func savedUser(s *source) string {
	if s.saved {
		return s.username
	}
	return ""
}

func (e *env) login() (client.Option, error) {
	c, err := e.credentials()
	return c.option(), err
}

// credentials completes the login of the target. Without any, the client certificate signs in, or the defaults do if
// the server is on this machine.
func (e *env) credentials() (credentials, error) {
	t, err := e.target()
	c := t.login
	switch none := c == (credentials{}); {
	case err != nil || t.unprotected != nil:
		return credentials{}, cmp.Or(err, t.unprotected)
	case c.token != "" && e.globals.password != "":
		return credentials{}, errUnusedPassword
	case c.token != "" || c.username != "" && c.password != "":
		return c, nil
	case none && t.tls.CertFile != "":
		return credentials{token: auth.CertificateToken}, nil
	case none && areLoopback(t.address) && !t.withholdsVariables():
		return defaultCredentials, nil
	case c.username == "":
		return credentials{}, t.explainWithheld(errNoUser)
	}
	password, err := e.promptPassword(c.username)
	if err != nil {
		return credentials{}, t.explainWithheld(err)
	}
	t.login.password = password // A command that connects twice asks once.
	return t.login, nil
}

// withholdsVariables reports whether the variables name a user who is not used. The default user must not take its place,
// because that is root.
func (t *target) withholdsVariables() bool {
	for _, s := range t.withheld {
		if !s.saved && s.credentials != (credentials{}) && s.credentials != defaultCredentials {
			return true
		}
	}
	return false
}

// explainWithheld says why credentials that the user has set do not count.
func (t *target) explainWithheld(err error) error {
	for _, s := range slices.Backward(t.withheld) {
		switch {
		case s.credentials == (credentials{}):
		case s.saved:
			return withHint(err, fmt.Sprintf("The credentials of %s are for %s, and are not sent to %s.", s.name, escape.Text(s.address), t.address))
		default:
			return withHint(err, fmt.Sprintf("The credentials in the variables are for GALGO_ADDRESS, and are not sent to %s. If they are valid there too, add it to GALGO_ADDRESS.", t.address))
		}
	}
	return err
}

// promptPassword prompts for a user's password on the terminal.
func (e *env) promptPassword(username string) (string, error) {
	if f, ok := e.program.Stdin.(*os.File); !ok || !isTerminal(f) {
		return "", usagef("no password for %s: give --password, or set GALGO_PASSWORD", username)
	}
	return e.promptSecret("Password for " + username)
}
