// Package issuer checks the tokens of the identity providers in http.jwt.trusted_issuers, for HTTP and for Kafka's
// OAUTHBEARER, and finds the user that a token acts as.
package issuer

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/config"
	"galgo/internal/metadata"
)

// Algorithms are those with which an issuer may sign.
var Algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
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
	warnOfSharedNames(s.issuers, log)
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
	key      publicKey
	foundIn  atomic.Pointer[keySet] // the last set that was seen to have the key
}

// claims stay encoded until they are needed, because anybody can send a large token.
type claims map[string]json.RawMessage

func (c claims) hasAudience(i *issuer) bool {
	var audience jwt.Audience
	return json.Unmarshal(c[cmp.Or(i.AudienceClaim, "aud")], &audience) == nil && audience.Contains(i.Audience)
}

// Verify checks a token. It may wait for the keys of its issuer.
func (s *Set) Verify(text string) (*Token, *Refusal) {
	var standard jwt.Claims
	var all claims
	token, err := jwt.ParseSigned(text, Algorithms)
	if err != nil || token.UnsafeClaimsWithoutVerification(&standard, &all) != nil {
		return nil, refuse("is not a JWT with an accepted algorithm")
	}
	at := slices.IndexFunc(s.issuers, func(i *issuer) bool { return i.Issuer == standard.Issuer && all.hasAudience(i) })
	if at < 0 {
		no := refuse("has an issuer or an audience that is not among http.jwt.trusted_issuers")
		if len(standard.Audience) == 0 {
			no.advise("for tokens without aud, set audience_claim")
		}
		return nil, no
	}
	i := s.issuers[at]
	no := CheckTimes(&standard, s.clockSkew) // This comes first, so that a stale client causes no fetch of keys.
	if no != nil {
		return nil, no
	}
	key, no := s.checkSignature(i, token)
	if no != nil {
		return nil, no
	}
	username, no := i.usernameIn(all)
	if no != nil {
		return nil, no
	}
	return &Token{Deadline: standard.Expiry.Time().Add(s.clockSkew), issuer: i, username: username, key: key}, nil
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
func (s *Set) Identify(ctx context.Context, a authn.Authenticator, t *Token) (authn.Identity, *Refusal) {
	i := t.issuer
	if t.username != "" {
		if !a.Provision(ctx, t.username) {
			return authn.Identity{}, &Refusal{Reason: "the user of the token cannot be looked up or created now", Temporary: true}
		}
		who, ok := a.Trust(galgo.NamedID(t.username))
		if !ok || who.Actor.User == metadata.RootUser {
			return authn.Identity{}, refuse("maps to user %q, who does not exist, is inactive or is root", t.username).advise("run galgo user create --no-password, or give the name an ACL if ACLs are enforced, or correct username or username_claim")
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
