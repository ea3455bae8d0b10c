package httpapi

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/auth"
	"galgo/internal/broker"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
)

// clientTextMax bounds what a token carries of a Client, in letters.
const clientTextMax = 40

// authenticate finds out who asks: by the token of a login or of a trusted issuer, an access token, or name and password.
func (r *Request) authenticate() (err error) {
	r.checkedAt = r.Server.Broker.AppliedOp()
	if name, password, ok := r.BasicAuth(); ok {
		r.Who, err = r.checkPassword(&broker.NameAndPassword{Name: name, Password: password})
	} else {
		r.Who, err = r.checkBearer()
	}
	if e := r.asError(err); e != nil {
		if e.Status == http.StatusBadRequest { // as it is at a login, where the credentials are the body
			e.Status = http.StatusUnauthorized
		}
		return e
	}
	r.Session = broker.Guest(&r.Who, "")
	return nil
}

// checkOrigin refuses the pages of other sites. * among the allowed origins does not count, nor an Origin that equals Host: a
// site can point its name at any address.
func (r *Request) checkOrigin() error {
	if origin := r.Header.Get("Origin"); origin != "" && !r.isFromThisMachine() && !slices.Contains(r.Server.Config.HTTP.CORS.Origins, origin) {
		return Refuse(http.StatusForbidden, "pages of the origin %q may not use %s", origin, r.URL.Path).Advise("name it in http.cors.allowed_origins")
	}
	return nil
}

// stillSignedIn reports whether the credentials hold in what this node has learnt since they were checked. A node that was cut
// off accepts a token that is long deleted, and serves the request once it has caught up.
func (r *Request) stillSignedIn() (holds bool) {
	op := r.Server.Broker.AppliedOp()
	switch {
	case r.Session == nil || op == r.checkedAt:
		return true
	case r.token != nil:
		_, code := r.Conn.Redeem(r.Context(), &r.token.ticket)
		holds = code == galgo.CodeOK
	default:
		_, holds = r.Conn.Ticket(&r.Who, "") // without the cost of another hash
	}
	if holds {
		r.checkedAt = op
	}
	return holds
}

// catchUp comes before a token is given out, which all nodes accept whatever this one has missed.
func (r *Request) catchUp() error {
	_, err := r.Query()
	return err
}

// Reauthenticate checks that the credentials of the request still hold. Routes that wait or stream call it before they give
// out more.
func (r *Request) Reauthenticate() error {
	if _, _, ok := r.BasicAuth(); !ok {
		_, err := r.checkBearer()
		return err
	}
	if !r.stillSignedIn() {
		return loginEnded()
	}
	return nil
}

func loginEnded() *Error {
	return Coded(galgo.CodeUnauthenticated, "the login has ended: it was signed out, or its user was deleted, made inactive or given another password")
}

func (r *Request) checkBearer() (broker.Identity, error) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	switch token = strings.TrimSpace(token); {
	case token == "" || !strings.EqualFold(scheme, "Bearer"):
		return broker.Identity{}, Coded(galgo.CodeAccessTokenMissing, "the request has no credentials")
	case strings.Count(token, ".") == 2: // an access token has no dot
		return r.checkJWT(token)
	}
	return r.checkAccessToken(token)
}

func (r *Request) checkAccessToken(token string) (who broker.Identity, err error) {
	var no broker.Refusal
	code := r.Try(func() galgo.Code {
		who, no = r.Conn.Bearer(r.Context(), token)
		return no.Code
	})
	switch {
	case no.End == schema.EndUserInactive:
		return who, Coded(galgo.CodeUserInactive, "the user of the access token is inactive").Advise("have it made active: galgo user status")
	case no.End != 0:
		return who, Coded(cmp.Or(no.Cause, galgo.CodeInvalidPersonalAccessToken), "the access token is unknown, deleted or expired")
	}
	return who, r.Refusal(code)
}

func (r *Request) checkPassword(login *broker.NameAndPassword) (who broker.Identity, err error) {
	if login.Password == auth.WellKnown && r.Server.loopback && !r.isFromThisMachine() {
		return who, Refuse(http.StatusForbidden, "the well-known password is not taken from other sites, or under another host name").
			Advise("use localhost or 127.0.0.1, or set a password: galgo user password")
	}
	var no broker.Refusal
	code := r.Try(func() galgo.Code {
		who, no = r.Conn.Authenticate(r.Context(), broker.Credentials{Password: login})
		return no.Code
	})
	if no.End != 0 {
		return who, Coded(galgo.CodeInvalidCredentials, "no active user has this name and password")
	}
	return who, r.Refusal(code)
}

// isFromThisMachine tells local programs from the pages in a local browser. A fresh server has the well-known password because
// only this machine reaches it, but any site can have a browser call it: across origins, or under a name of the site that
// resolves to 127.0.0.1.
func (r *Request) isFromThisMachine() bool {
	origin := r.Header.Get("Origin")
	return isLocal("//"+r.Host) && (origin == "" || isLocal(origin) || slices.Contains(r.Server.Config.HTTP.CORS.Origins, origin))
}

func isLocal(address string) bool {
	u, err := url.Parse(address)
	return err == nil && config.IsLoopbackHost(u.Hostname())
}

// Login is what a client gets for its credentials.
type Login struct {
	User    uint32
	Token   string
	Expires time.Time
}

// SignIn checks a password or an access token, and returns a token that every node accepts.
func (r *Request) SignIn(by broker.Credentials, client Client) (_ Login, err error) {
	r.Client = Client{fmt.Sprintf("%.*s", clientTextMax, client.Version), fmt.Sprintf("%.*s", clientTextMax, client.Context)}
	if by.Password != nil {
		r.Who, err = r.checkPassword(by.Password)
	} else if err = r.catchUp(); err == nil {
		r.Who, err = r.checkAccessToken(*by.Token)
	}
	if err != nil {
		return Login{}, err
	}
	ticket, ok := r.Conn.Ticket(&r.Who, rand.Text())
	if !ok {
		return Login{}, loginEnded()
	}
	return r.sign(&ticket)
}

// Renew returns a token that expires later than a valid one. Both are of the same login, and a logout ends both.
func (r *Request) Renew(token string) (Login, error) {
	if err := r.catchUp(); err != nil {
		return Login{}, err
	}
	if _, err := r.checkJWT(token); err != nil {
		return Login{}, err
	}
	if r.token == nil || !r.Conn.Renewable(&r.token.ticket) {
		return Login{}, Coded(galgo.CodeInvalidAccessToken, "the token is of another issuer, or of a login with an access token that is gone")
	}
	return r.sign(&r.token.ticket)
}

// SignOut ends the login whose token the request has. Other credentials stay valid.
func (r *Request) SignOut() error {
	if r.token == nil {
		return nil
	}
	// Not by Try, which would refuse the repeat of a try that has ended the login.
	code := r.Conn.Insist(r.Context(), func() galgo.Code { return r.Conn.Revoke(r.Context(), &r.Who, &r.token.ticket) })
	if code == galgo.CodeOK {
		r.Server.tokens.signedOut.add(r.token.ID)
	}
	return r.Refusal(code)
}
