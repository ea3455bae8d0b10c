package httpapi

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/transport"
)

// clientTextMax limits each field of the Client in a token, in characters.
const clientTextMax = 40

// authenticate identifies the caller: by a login token, a token of a trusted issuer, an access
// token, name and password, or its certificate.
func (r *Request) authenticate() (err error) {
	r.checkedAt = r.Server.Broker.AppliedOp()
	if hasEmptyCredentials(r.Request) {
		r.Header.Del("Authorization")
	}
	if err := r.takeTokenFromQuery(); err != nil {
		return err
	}
	if name, password, ok := r.BasicAuth(); ok {
		r.Who, err = checkBasic(r, name, password)
	} else {
		r.Who, err = r.checkBearer()
	}
	if e := r.asError(err); e != nil {
		if e.Status == http.StatusBadRequest { // wrong credentials are a 400 only at a login, where they are the body
			e.Status = http.StatusUnauthorized
		}
		return e
	}
	r.Conn.ClaimSlot(&r.Who)
	r.Session = r.Conn.Sessionless(&r.Who, "")
	return nil
}

// hasEmptyCredentials recognises the header that some clients send although they have no login.
func hasEmptyCredentials(r *http.Request) bool {
	name, password, isBasic := r.BasicAuth()
	header := r.Header.Get("Authorization")
	return isBasic && name == "" && password == "" || strings.EqualFold(header, "Basic") || strings.EqualFold(header, "Bearer")
}

// checkBasic also takes an access token, for clients that have no other kind of authentication.
func checkBasic(r *Request, name, secret string) (authn.Identity, error) {
	if name == auth.TokenUsername {
		who, err := r.checkAccessToken(secret)
		if _, isUser := r.Conn.View().User(galgo.NamedID(name)); err == nil || !isUser {
			return who, err
		}
	}
	return r.checkPassword(&authn.Password{Name: name, Password: secret})
}

// certificateOf returns the user name in the client's certificate. A browser sends its certificate whichever page makes
// the request, so it does not count for a page that is not allowed, nor for a link or an image of another site.
func (s *Server) certificateOf(r *http.Request) string {
	name := transport.CertificateName(r.TLS, s.Config.HTTP.TLS.Clients.Username)
	if name == "" || s.guard.Check(r) != nil || r.Header.Get("Origin") == "" && strings.HasSuffix(r.Header.Get("Sec-Fetch-Site"), "-site") {
		return ""
	}
	return name
}

// takeTokenFromQuery serves a browser's EventSource, which cannot set headers (RFC 6750, section 2.3). Proxies log URLs,
// so access tokens, which may never expire, are refused there.
func (r *Request) takeTokenFromQuery() error {
	if r.Method != http.MethodGet || r.Header.Get("Accept") != "text/event-stream" || r.Header.Get("Authorization") != "" {
		return nil
	}
	query := r.URL.Query()
	token := query.Get("access_token")
	if token == "" {
		return nil
	}
	if strings.Count(token, ".") != 2 {
		return Coded(galgo.CodeInvalidAccessToken, "access_token in a URL must be the token of a login").
			Advise("get one with POST /personal-access-tokens/login")
	}
	query.Del("access_token")
	r.URL.RawQuery = query.Encode()
	r.Header.Set("Authorization", "Bearer "+token)
	return nil
}

// stillSignedIn reports whether the credentials are still valid in the metadata that this node has applied since it
// first checked the credentials. A node that was partitioned may accept a token that was deleted long ago, and would
// otherwise serve the request once it has caught up.
func (r *Request) stillSignedIn() (holds bool) {
	op := r.Server.Broker.AppliedOp()
	switch {
	case r.Session == nil:
		return true
	case r.Conn.Auth().HasExpired(&r.Who):
		return false
	case op == r.checkedAt:
		return true
	case r.token != nil:
		_, code := r.Conn.Auth().Verify(r.Context(), &r.token.verified)
		holds = code == galgo.CodeOK
	default:
		_, holds = r.Conn.Auth().NewClaims(&r.Who, "") // avoids hashing the password again
		if !holds {                                    // New keys for SCRAM end no login.
			_, code := r.Conn.Auth().Verify(r.Context(), &authn.Claims{Actor: r.Who.Actor, Op: r.checkedAt, TokenOp: r.Who.TokenOp()})
			holds = code == galgo.CodeOK
		}
	}
	if holds {
		r.checkedAt = op
	}
	return holds
}

// catchUp updates this node's metadata before it issues a token, because all nodes accept a token even if the node that
// issued it was out of date.
func (r *Request) catchUp() error {
	_, err := r.Query()
	return err
}

// Reauthenticate checks that the request's credentials are still valid. Routes that wait or stream
// call it before they send more data.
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
	return Coded(galgo.CodeUnauthenticated, "the login has ended: it was signed out, its access token is gone, or its user was deleted, made inactive or given another password")
}

func (r *Request) checkBearer() (authn.Identity, error) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	token = strings.TrimSpace(token)
	switch {
	case scheme == "" && r.Conn.Certificate != "":
		return r.checkAccessToken(auth.CertificateToken)
	case scheme == "" && r.Server.dialect.AnonymousUser != "":
		return anonymous(r)
	case token == "" || !strings.EqualFold(scheme, "Bearer"):
		return authn.Identity{}, noCredentials(r.TLS, r.Server.Config.HTTP.TLS.Clients.Username)
	case strings.Count(token, ".") == 2: // an access token has no dot
		return r.checkJWT(token)
	}
	return r.checkAccessToken(token)
}

// noCredentials also says if the client's certificate lacks the field that names its user.
func noCredentials(state *tls.ConnectionState, field string) *Error {
	if state != nil && len(state.PeerCertificates) > 0 && transport.CertificateName(state, field) == "" {
		return Coded(galgo.CodeAccessTokenMissing, "the request has no credentials, and its certificate has no %s", field).
			Advise("set http.tls.client_username to the field that names the user")
	}
	return Coded(galgo.CodeAccessTokenMissing, "the request has no credentials")
}

func (r *Request) checkAccessToken(token string) (who authn.Identity, err error) {
	var no authn.Refusal
	code := r.Try(func() galgo.Code {
		who, no = r.Conn.Auth().Bearer(r.Context(), token)
		return no.Code
	})
	switch {
	case no.End != 0 && token == auth.CertificateToken:
		return who, Coded(galgo.CodeUnauthenticated, "the request has no client certificate whose %s names an active user other than root; it names %.255q", r.Server.Config.HTTP.TLS.Clients.Username, r.Conn.Certificate).
			Advise("send each request with such a certificate, and without a login")
	case no.End == schema.EndUserInactive:
		return who, Coded(galgo.CodeUserInactive, "the user of the access token is inactive").Advise("ask an administrator to activate the user: galgo user status")
	case no.End != 0:
		return who, Coded(cmp.Or(no.Cause, galgo.CodeInvalidPersonalAccessToken), "the access token is unknown, deleted or expired")
	}
	return who, r.Refusal(code)
}

func (r *Request) checkPassword(login *authn.Password) (who authn.Identity, err error) {
	if login.Password == auth.WellKnown {
		if refusal := r.asError(r.checkNoForeignPage()); refusal != nil {
			refusal.Reason = "the well-known password is refused: " + refusal.Reason
			return who, refusal.Advise("set a password with galgo user password, or " + refusal.Next)
		}
	}
	var no authn.Refusal
	code := r.Try(func() galgo.Code {
		who, no = r.Conn.Auth().Authenticate(r.Context(), authn.Credentials{Password: login})
		return no.Code
	})
	if no.End != 0 {
		return who, Coded(galgo.CodeInvalidCredentials, "no active user has this name and password")
	}
	return who, r.Refusal(code)
}

// checkNoForeignPage rejects requests from web pages that are not allowed, and requests that cannot be told apart from
// such requests: reads under an unknown host name. On a loopback address, programs have no reason to use such a name,
// so there it checks the host for every method.
func (r *Request) checkNoForeignPage() error {
	guard := r.Server.guard
	err := guard.Check(r.Request)
	if err == nil && (isRead(r.Request) || r.Server.loopback) {
		return guard.CheckHost(r.Request)
	}
	return err
}

// Login is the result of a successful login.
type Login struct {
	User    uint32
	Token   string
	Expires time.Time
}

// SignIn checks a password or an access token, and returns a token that every node accepts.
func (r *Request) SignIn(by authn.Credentials, client Client) (_ Login, err error) {
	r.Client = Client{fmt.Sprintf("%.*s", clientTextMax, client.Version), fmt.Sprintf("%.*s", clientTextMax, client.Context)}
	r.Conn.Certificate = "" // A login can be renewed for ever, and would outlive the certificate.
	if by.Password != nil {
		r.Who, err = r.checkPassword(by.Password)
	} else if err = r.catchUp(); err == nil {
		r.Who, err = r.checkAccessToken(*by.Token)
	}
	if err != nil {
		return Login{}, err
	}
	login, ok := r.Conn.Auth().NewClaims(&r.Who, rand.Text())
	if !ok {
		return Login{}, loginEnded()
	}
	return r.sign(&login)
}

// Renew exchanges a valid token for one that expires later. Both belong to the same login, and a
// logout ends both.
func (r *Request) Renew(token string) (Login, error) {
	if err := r.catchUp(); err != nil {
		return Login{}, err
	}
	if _, err := r.checkJWT(token); err != nil {
		return Login{}, err
	}
	if r.token == nil || !r.Conn.Auth().Renewable(&r.token.verified) {
		return Login{}, Coded(galgo.CodeInvalidAccessToken, "the token comes from an external issuer, or from a login whose access token is deleted or expired")
	}
	checkedAt := r.Server.Broker.AppliedOp()
	if _, err := r.checkJWT(token); err != nil { // The new token says that the login was valid at that op.
		return Login{}, err
	}
	login := r.token.verified
	login.Op = max(login.Op, checkedAt) // this login may have changed the password since it began
	return r.sign(&login)
}

// DeleteToken deletes an access token. That ends the logins made with it, except the caller's.
func (r *Request) DeleteToken(req schema.DeleteTokenRequest) error {
	own, _ := r.Conn.View().TokenAt(r.Who.Actor.User, r.Who.TokenOp())
	_, err := r.Change(schema.OperationDeleteToken, req)
	if err == nil && r.token != nil && own != nil && own.Name == req.Name && own.SparesItsDeleter() {
		// The token is deleted even if this fails. The client then has to sign in again.
		r.Conn.Begin()
		r.Conn.Retry(r.Context(), func() galgo.Code { return r.Conn.Auth().ExemptFromTokenDeletion(r.Context(), &r.token.verified) })
	}
	return err
}

// ChangePassword replaces the password of a user. That ends the user's logins, except the caller's.
func (r *Request) ChangePassword(user galgo.Identifier, current, next string) error {
	var op uint64
	_, err := r.ChangeBy(func(s *broker.Session, once broker.RequestID) metadata.Response {
		result := r.Conn.ChangePassword(r.Context(), s, once, user, current, next)
		op = result.Op
		return result
	})
	if err == nil && r.token != nil {
		// The password has changed even if this fails. The client then has to sign in again.
		r.Conn.Begin()
		r.Conn.Retry(r.Context(), func() galgo.Code { return r.Conn.Auth().ExemptFromPasswordChange(r.Context(), &r.token.verified, op) })
	}
	return err
}

// SignOut ends the login to which the request's token belongs. Other credentials stay valid.
func (r *Request) SignOut() error {
	if r.token == nil {
		return nil
	}
	// Request.Try is not used: it would reject a retry after an earlier try has already ended the login.
	return r.Refusal(r.Conn.Retry(r.Context(), func() galgo.Code {
		t := r.Server.tokens
		return r.Conn.Auth().Revoke(r.Context(), &r.token.verified, time.Now().Add(t.lifetime()+t.ClockSkew))
	}))
}
