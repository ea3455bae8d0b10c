package kafka

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/protocol/issuer"
)

// loginTime is how long a connection may hold its slot without authenticating.
const loginTime = time.Minute

// step is the state of the SASL exchange.
type step uint8

const (
	stepNone      step = iota
	stepToken          // SaslAuthenticate is expected
	stepBareToken      // the same, as a frame without a header
)

// login is the authentication state of a connection. It is not replicated, because a client has
// several connections and never signs out.
type login struct {
	sentRequest bool // a valid request has arrived
	step        step
	mechanism   string   // of the exchange
	next        saslStep // serves the next SaslAuthenticate, unless step is stepNone
	overdue     *time.Timer
	claims      authn.Claims
	verified    verifiedLogin
	issued      *issuer.Token   // nil unless the token is from a trusted issuer
	deadline    time.Time       // unless zero, the login ends then, and the client may re-authenticate before (KIP-368)
	throttled   time.Duration   // how long it outlasts the deadline; see noteThrottled
	session     *broker.Session // nil until the user is known
	name        string          // of the user, as the client has given it
	reported    bool            // its refusal is logged
}

// refusedLogin is the reason to close a connection whose credentials are wrong or have ended.
type refusedLogin struct{ error }

// reportLogin logs a refusal once. It names only a user who exists, because any other name may be a password.
func (c *connection) reportLogin(r *request, reason string) {
	attrs := []slog.Attr{slog.String("reason", reason), slog.String("client_id", fmt.Sprintf("%.100s", r.clientID))}
	if u, known := r.conn.View().User(galgo.NamedID(c.login.name)); known {
		attrs = append(attrs, slog.String("user", u.Name))
	}
	if !c.login.reported {
		c.conn.Warn("Kafka client refused: its login has failed or ended", attrs...)
	}
	c.login.reported = true
}

// throttledGraceMax bounds how long a login outlasts its token, because the requests that were sent in time, and the next
// login behind them, have waited for a quota.
const throttledGraceMax = 5 * time.Minute

// backlogTime is the time to serve the requests that have queued up by the deadline, apart from their waits for a quota.
const backlogTime = 5 * time.Second

// noteThrottled counts a wait for a quota that has ended now. Waits before the deadline delay the next login only by the
// backlog that they leave, so together they count for at most backlogTime.
func (l *login) noteThrottled(wait time.Duration, now time.Time) {
	late := min(wait, max(now.Sub(l.deadline), 0))
	if late < wait {
		l.throttled = min(l.throttled+wait-late, backlogTime)
	}
	l.throttled += late
}

// gate authenticates a request. If the request must not be served, gate returns the handler that
// rejects it.
func (c *connection) gate(r *request) (refuse func(*request) kmsg.Response) {
	switch kmsg.Key(r.api.key) {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		if !c.needsSASL() {
			c.login.overdue.Stop()
		}
		return nil
	}
	if c.login.session == nil {
		if refuse := c.signInWithoutSASL(r); refuse != nil {
			return refuse
		}
	}
	who, err := c.login.verify(r)
	if err != nil {
		return closing(err)
	}
	r.who, r.session = who, c.login.session
	return nil
}

// verifiedLogin is the identity that claims have had at a PermissionsOp of the metadata.
type verifiedLogin struct {
	claims authn.Claims
	at     uint64
	who    authn.Identity
}

// identify is Authenticator.Verify. The result for a login that does not expire holds until the metadata changes.
func (l *login) identify(r *request) (authn.Identity, galgo.Code) {
	at := r.conn.View().PermissionsOp()
	if last := &l.verified; last.at == at && at > 0 && last.claims == l.claims {
		return last.who, galgo.CodeOK
	}
	who, code := r.conn.Auth().Verify(r.ctx, &l.claims)
	if code == galgo.CodeOK && who.ExpiresAt == 0 {
		l.verified = verifiedLogin{l.claims, at, who}
	}
	return who, code
}

// verify says why a login has ended, or returns its identity.
func (l *login) verify(r *request) (authn.Identity, error) {
	who, code := l.identify(r)
	switch {
	case code != galgo.CodeOK && !r.conn.Auth().Renewable(&l.claims):
		return who, errors.New("the connection's access token has expired or was deleted")
	case code != galgo.CodeOK:
		return who, errors.New("the connection's user was deleted, made inactive or given another password")
	case l.issued.IsWithdrawn():
		return who, errors.New("the issuer of the connection's token no longer lists the key that has signed it")
	case !l.deadline.IsZero() && time.Now().After(l.deadline.Add(min(l.throttled, throttledGraceMax))):
		return who, errors.New("the connection's token has expired, and the client has not signed in again")
	}
	return who, nil
}

func fetchWhileSignedIn(r *request, q *kmsg.FetchRequest) kmsg.Response {
	return whileSignedIn(r, &q.MaxWaitMillis, func() kmsg.Response { return fetchAnyTopic(r, q) })
}

// whileSignedIn withholds the response if the login was withdrawn during the wait, whose length the client chooses.
// The wait ends before the login expires, so that the client can sign in again.
func whileSignedIn(r *request, waitMillis *int32, fetch func() kmsg.Response) kmsg.Response {
	l, before := &r.link.login, r.conn.View().PermissionsOp()
	if !l.deadline.IsZero() {
		*waitMillis = int32(min(int64(*waitMillis), max(0, time.Until(l.deadline).Milliseconds())))
	}
	response := fetch()
	code := galgo.CodeOK
	if r.conn.View().PermissionsOp() != before {
		_, code = r.conn.Auth().Verify(r.ctx, &l.claims)
	}
	if code != galgo.CodeOK || l.issued.IsWithdrawn() {
		return closing(errors.New("the login has ended while a fetch was waiting"))(r)
	}
	return response
}

func (c *connection) needsSASL() bool {
	_, certified := c.conn.Auth().Certified()
	return c.server.cfg.Kafka.AnonymousUser == "" && !certified
}

// signInWithoutSASL signs in the user of the certificate, or else kafka.anonymous_user. It returns what gate does.
func (c *connection) signInWithoutSASL(r *request) (refuse func(*request) kmsg.Response) {
	if c.login.step != stepNone {
		return refuseUnauthenticated
	}
	if c.conn.Certificate != "" {
		who, no := r.conn.Auth().Bearer(r.ctx, auth.CertificateToken)
		if no.Code != galgo.CodeOK {
			return saslResult{no: no}.respond
		}
		if !no.Refused() && c.signIn(r, &who) {
			return nil
		}
		// The anonymous user may have more rights than the one who was just deactivated.
		if u, known := r.conn.View().User(galgo.NamedID(c.conn.Certificate)); known && u.ID != metadata.RootUser {
			return closing(fmt.Errorf("the user %q of the certificate is inactive", u.Name))
		}
	}
	name := c.server.cfg.Kafka.AnonymousUser
	if name == "" {
		return refuseUnauthenticated
	}
	r.refresh()
	if who, ok := r.conn.Auth().Trust(galgo.NamedID(name)); !ok || !c.signIn(r, &who) {
		return closing(fmt.Errorf("kafka.anonymous_user is %q, and this node knows no active user of that name", name))
	}
	return nil
}

func closing(why error) func(*request) kmsg.Response {
	return func(r *request) kmsg.Response {
		r.outcome = galgo.CodeUnauthenticated
		r.hangUp(refusedLogin{why})
		return nil
	}
}

// signIn reports false if the credentials have changed since they were checked. A client that
// re-authenticates keeps its session, because its producers continue.
func (c *connection) signIn(r *request, who *authn.Identity) (ok bool) {
	c.login.claims, ok = r.conn.Auth().NewClaims(who, "")
	if !ok {
		return false
	}
	c.login.step = stepNone
	if c.login.session == nil {
		c.login.session = c.conn.BindSessionless(who, r.clientID)
		c.conn.ClaimSlot(who)
		c.login.overdue.Stop()
	}
	return true
}

func saslHandshake(r *request, q *kmsg.SASLHandshakeRequest) kmsg.Response {
	offered := slices.Sorted(maps.Keys(r.server.mechanisms))
	response := &kmsg.SASLHandshakeResponse{SupportedMechanisms: offered}
	switch l, first := &r.link.login, r.server.mechanisms[q.Mechanism]; {
	case l.session != nil && (l.deadline.IsZero() || q.Version == 0) || l.step != stepNone:
		response.ErrorCode = kerr.IllegalSaslState.Code
		r.hangUp(errors.New("a connection signs in once, before its other requests"))
	case first == nil:
		response.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		r.hangUp(fmt.Errorf("the mechanism %.20q is not offered: set sasl.mechanism in the client to one of %s; SCRAM needs kafka.scram", q.Mechanism, strings.Join(offered, ", ")))
	case q.Version == 0:
		l.step, l.next, l.mechanism = stepBareToken, first, q.Mechanism
	default:
		l.step, l.next, l.mechanism = stepToken, first, q.Mechanism
	}
	return response
}

func saslAuthenticate(r *request, q *kmsg.SASLAuthenticateRequest) kmsg.Response {
	if r.link.login.step == stepNone {
		return refuseLogin(r, kerr.IllegalSaslState, "SaslHandshake has to come first")
	}
	return r.link.login.next(r, string(q.SASLAuthBytes))
}

// challenge continues an exchange.
func challenge(r *request, message string, next saslStep) kmsg.Response {
	r.link.login.next = next
	return &kmsg.SASLAuthenticateResponse{SASLAuthBytes: []byte(message)}
}

// saslResult is the end of an exchange.
type saslResult struct {
	who     authn.Identity
	no      authn.Refusal
	issued  *issuer.Token
	success string // the last message of the mechanism
	wrong   string // explains a refusal of the credentials
}

func (s saslResult) respond(r *request) kmsg.Response {
	l := &r.link.login
	switch {
	case s.no.Code != galgo.CodeOK: // clients treat every SASL error as fatal, but reconnect after a close
		r.outcome = s.no.Code
		r.hangUp(errors.New("the login cannot be checked now: too many logins are in progress, or this node has no quorum"))
		return nil
	case s.no.Cause == galgo.CodePersonalAccessTokenExpired:
		return refuseLogin(r, kerr.SaslAuthenticationFailed, "the access token has expired: give the client a new one")
	case !s.no.Refused() && l.session != nil && l.session.Actor != s.who.Actor:
		return refuseLogin(r, kerr.SaslAuthenticationFailed, "a connection that signs in again must keep its user")
	case s.no.Refused() || !r.link.signIn(r, &s.who):
		return refuseLogin(r, kerr.SaslAuthenticationFailed, s.wrong)
	}
	response := &kmsg.SASLAuthenticateResponse{SASLAuthBytes: []byte(s.success)}
	l.issued, l.deadline, l.throttled = s.issued, time.Time{}, 0
	if s.issued != nil {
		l.deadline = s.issued.Deadline
	}
	if at := l.claims.TokenExpiresAt; at != 0 {
		l.deadline = time.UnixMicro(int64(min(at, math.MaxInt64)))
	}
	if !l.deadline.IsZero() {
		response.SessionLifetimeMillis = max(1, time.Until(l.deadline).Milliseconds()) // 0 would mean no expiry
	}
	return response
}

func refuseLogin(r *request, e *kerr.Error, text string) kmsg.Response {
	r.outcome = galgo.CodeInvalidCredentials
	r.hangUp(refusedLogin{errors.New(text)})
	if r.bare {
		return nil
	}
	return &kmsg.SASLAuthenticateResponse{ErrorCode: e.Code, ErrorMessage: &text}
}
