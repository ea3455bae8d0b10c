// Package issuer checks the tokens of the identity providers in http.jwt.trusted_issuers, for HTTP and for Kafka's
// OAUTHBEARER, and finds the user that a token acts as.
package issuer

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Algorithms are those with which an issuer may sign.
var Algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512,
}

// Set is the trusted issuers of a node. It is safe for concurrent use.
type Set struct {
	// Client fetches the keys of the issuers.
	Client http.Client

	log       *slog.Logger
	clockSkew time.Duration
	issuers   []*issuer
	users     firstUsers
	stopping  context.Context // ends the fetches of keys, which must outlast the request that has caused them
	stop      context.CancelFunc
}

type issuer struct {
	config.TrustedIssuer
	keyCache
}

func NewSet(cfg *config.JWT, log *slog.Logger) *Set {
	s := &Set{Client: newKeyClient(), log: log, clockSkew: cfg.ClockSkew, users: firstUsers{log: log}}
	s.stopping, s.stop = context.WithCancel(context.Background())
	for _, t := range cfg.TrustedIssuers {
		s.issuers = append(s.issuers, &issuer{TrustedIssuer: t})
	}
	return s
}

// Refusal says why a token is not accepted. It does not quote the token.
type Refusal struct {
	Reason string
	Advice string // for the operator; may be empty
	// Temporary means that the token could not be checked.
	Temporary bool
}

func refuse(format string, args ...any) *Refusal {
	return &Refusal{Reason: "the token " + fmt.Sprintf(format, args...)}
}

func (r *Refusal) advise(advice string) *Refusal {
	r.Advice = advice + " in http.jwt.trusted_issuers"
	return r
}

// Token is a token that its issuer has signed, and that has not expired.
type Token struct {
	// Deadline is when the token is no longer accepted: its expiry and the allowed clock skew.
	Deadline time.Time

	issuer   *issuer
	username string // empty if the issuer has a user_id
}

// Verify checks a token. It may wait for the keys of its issuer.
func (s *Set) Verify(text string) (Token, *Refusal) {
	var standard jwt.Claims
	var all map[string]any
	token, err := jwt.ParseSigned(text, Algorithms)
	if err != nil || token.UnsafeClaimsWithoutVerification(&standard, &all) != nil {
		return Token{}, refuse("is not a JWT with an accepted algorithm")
	}
	at := slices.IndexFunc(s.issuers, func(i *issuer) bool { return i.Issuer == standard.Issuer && standard.Audience.Contains(i.Audience) })
	if at < 0 {
		return Token{}, refuse("has an issuer or an audience that is not among http.jwt.trusted_issuers")
	}
	i := s.issuers[at]
	if no := s.checkSignature(i, token); no != nil {
		return Token{}, no
	}
	if no := CheckTimes(&standard, s.clockSkew); no != nil {
		return Token{}, no
	}
	t := Token{Deadline: standard.Expiry.Time().Add(s.clockSkew), issuer: i, username: i.Username}
	if i.UsernameClaim != "" {
		if t.username, _ = all[i.UsernameClaim].(string); schema.ValidateUsername(t.username) != nil {
			return Token{}, refuse("has no claim %q with a user name of %d to %d bytes", i.UsernameClaim, galgo.UsernameMin, galgo.UsernameMax).advise("correct username_claim")
		}
	}
	return t, nil
}

// CheckTimes refuses a token that is not valid now, or never expires.
func CheckTimes(c *jwt.Claims, clockSkew time.Duration) *Refusal {
	switch {
	case c.Expiry == nil:
		return refuse("has no expiry")
	case c.ValidateWithLeeway(jwt.Expected{}, clockSkew) != nil:
		return refuse("has expired or is not valid yet; it expires at %s", c.Expiry.Time().UTC().Format(time.RFC3339))
	}
	return nil
}

// Identify returns the user that a token acts as, which is never root.
func (s *Set) Identify(a authn.Authenticator, t Token) (authn.Identity, *Refusal) {
	i := t.issuer
	if t.username != "" {
		who, ok := a.Trust(galgo.NamedID(t.username))
		if !ok || who.Actor.User == metadata.RootUser {
			return authn.Identity{}, refuse("maps to user %q, who does not exist, is inactive or is root", t.username).advise("create the user, or correct username or username_claim")
		}
		return who, nil
	}
	who, ok := a.Trust(galgo.NumericID(uint32(i.UserID)))
	switch {
	case !ok:
		return who, refuse("maps to user %d, who does not exist or is inactive", i.UserID).advise("correct user_id")
	case !s.users.isFirst(i.Issuer, who.Actor):
		return authn.Identity{}, refuse("maps to user %d, who was deleted; another user has that id now", i.UserID).advise("replace user_id by username")
	}
	return who, nil
}
