package httpapi

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha512"
	"crypto/subtle"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/issuer"
)

// longestExpiry is the lifetime of a token that should never expire.
const longestExpiry = 1e9 * time.Second

// tokens holds the keys for login tokens.
type tokens struct {
	*config.JWT
	algorithm jose.SignatureAlgorithm
	// Every key in keys verifies tokens, and the first one signs them. The list is empty in a cluster without any
	// configured secret, whose nodes derive a key for each user from the replicated metadata. That is the last resort,
	// because anyone who can read a data directory can then forge tokens.
	keys [][]byte
	// secrets, if set, takes the place of keys. See Server.FollowSecrets.
	secrets func() [2]string
}

func (t *tokens) lifetime() time.Duration {
	return time.Duration(min(t.Expiry, config.Expiry(longestExpiry.Microseconds()))) * time.Microsecond
}

func newTokens(c *config.Config) *tokens {
	t := &tokens{JWT: &c.HTTP.JWT, algorithm: jose.SignatureAlgorithm(c.HTTP.JWT.Algorithm), keys: c.HTTP.JWT.Keys()}
	switch shared := c.Cluster.Auth; {
	case len(t.keys) > 0:
	case !c.Cluster.Enabled:
		t.keys = deriveKeys(rand.Text())
	case shared.Enabled:
		t.keys = deriveKeys(shared.SharedSecret, shared.PreviousSharedSecret)
	}
	return t
}

func deriveKeys(secrets ...string) (keys [][]byte) {
	for _, secret := range secrets {
		if secret != "" {
			mac := hmac.New(sha512.New, []byte(secret))
			mac.Write([]byte("galgo http token 1"))
			keys = append(keys, mac.Sum(nil))
		}
	}
	return keys
}

func (r *Request) keysOf(user uint32) [][]byte {
	if secrets := r.Server.tokens.followedSecrets(); secrets[0] != "" {
		return deriveKeys(secrets[:]...)
	}
	if keys := r.Server.tokens.keys; len(keys) > 0 {
		return keys
	}
	return deriveKeys(r.Conn.Auth().UserSecret(user))
}

// claims are the content of a token. sub is the user id, and jti the login id.
type claims struct {
	jwt.Claims
	Login struct {
		Born           uint64 `json:"born"`
		Op             uint64 `json:"op"`
		TokenOp        uint64 `json:"token_op,omitempty"`
		TokenExpiresAt uint64 `json:"token_expires_at,omitempty"`
		Cluster        string `json:"cluster,omitempty"` // its id
		Witness        string `json:"witness,omitempty"` // only from an earlier release, which may have forgotten the logout
		Nonce          string `json:"nonce,omitempty"`   // makes each token of a login differ from the others
		Client
	} `json:"galgo"`

	text     string
	verified authn.Claims
	secrets  [2]string // with which it was verified
}

// isOf tells the tokens of clusters apart that have the same secrets, such as one for the rehearsal of a restore.
func (c *claims) isOf(view *metadata.View) bool {
	return c.Login.Cluster == view.ClusterID().String() && c.Login.Witness == ""
}

func (r *Request) sign(login *authn.Claims) (Login, error) {
	t, now := r.Server.tokens, time.Now()
	c := claims{Claims: jwt.Claims{
		ID: login.ID, Subject: strconv.FormatUint(uint64(login.Actor.User), 10), Issuer: t.Issuer, Audience: jwt.Audience{t.Audience},
		IssuedAt: jwt.NewNumericDate(now), NotBefore: jwt.NewNumericDate(now.Add(t.NotBefore)), Expiry: jwt.NewNumericDate(now.Add(t.lifetime())),
	}}
	c.Login.Born, c.Login.Op, c.Login.TokenOp, c.Login.Client = login.Actor.Born, login.Op, login.TokenOp, r.Client
	c.Login.Nonce, c.Login.TokenExpiresAt = rand.Text()[:12], login.TokenExpiresAt
	c.Login.Cluster = r.Conn.View().ClusterID().String()
	keys := r.keysOf(login.Actor.User)
	if len(keys) == 0 {
		return Login{}, loginEnded()
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: t.algorithm, Key: keys[0]}, new(jose.SignerOptions).WithType("JWT"))
	if err != nil {
		return Login{}, err
	}
	text, err := jwt.Signed(signer).Claims(c).Serialize()
	return Login{login.Actor.User, text, c.Expiry.Time()}, err
}

// tokenCache is the context key of a connection's last verified login token. Parsing a token costs
// as much as the rest of a short request.
type tokenCache struct{}

func withTokenCache(ctx context.Context) context.Context {
	return context.WithValue(ctx, tokenCache{}, new(atomic.Pointer[claims]))
}

func (r *Request) checkJWT(text string) (who authn.Identity, err error) {
	c, err := r.signedClaims(text)
	if err != nil {
		return who, err
	}
	if c == nil {
		return r.checkIssuerToken(text)
	}
	if no := issuer.CheckTimes(&c.Claims, r.Server.tokens.ClockSkew); no != nil {
		return who, tokenRefusal(no)
	}
	if !c.isOf(r.Conn.View()) {
		return who, invalidToken("is from another cluster, or from before the upgrade of this one").Advise("sign in at this cluster")
	}
	r.token, r.Client = c, c.Login.Client
	code := r.Try(func() (code galgo.Code) {
		who, code = r.Conn.Auth().Verify(r.Context(), &c.verified)
		return code
	})
	if code == galgo.CodeUnauthenticated {
		return who, loginEnded()
	}
	return who, r.Refusal(code)
}

func (r *Request) checkIssuerToken(text string) (who authn.Identity, _ error) {
	token, no := r.Server.issuers.Verify(text)
	if no == nil {
		who, no = r.Server.issuers.Identify(r.Context(), r.Conn.Auth(), token)
	}
	if no != nil {
		return who, tokenRefusal(no)
	}
	who.ExpiresAt = uint64(token.Deadline.UnixMicro())
	return who, nil
}

func tokenRefusal(no *issuer.Refusal) *Error {
	if no.Temporary {
		return Coded(galgo.CodeCannotFetchJWKS, "%s", no.Reason)
	}
	e := Coded(galgo.CodeInvalidAccessToken, "%s", no.Reason)
	return e.Advise(cmp.Or(no.Advice, e.Next))
}

func invalidToken(why string) *Error { return Coded(galgo.CodeInvalidAccessToken, "the token %s", why) }

// signedClaims checks what does not change with time: signature, issuer and audience. It returns nil for a token with
// the algorithm of a trusted issuer.
func (r *Request) signedClaims(text string) (*claims, error) {
	cache, ok := r.Context().Value(tokenCache{}).(*atomic.Pointer[claims])
	if !ok {
		cache = new(atomic.Pointer[claims])
	}
	secrets := r.Server.tokens.followedSecrets()
	// A proxy sends the requests of several users over one connection, so the comparison must take
	// constant time.
	if c := cache.Load(); c != nil && c.secrets == secrets && subtle.ConstantTimeCompare([]byte(c.text), []byte(text)) == 1 {
		return c, nil
	}
	own := r.Server.tokens.algorithm
	c := &claims{text: text, secrets: secrets}
	token, err := jwt.ParseSigned(text, append(slices.Clip(issuer.Algorithms), own))
	if err != nil || token.UnsafeClaimsWithoutVerification(c) != nil {
		return nil, invalidToken("is not a JWT with an accepted algorithm")
	}
	if token.Headers[0].Algorithm != string(own) {
		return nil, nil
	}
	if err := r.verifyOwn(token, c); err != nil {
		return nil, err
	}
	cache.Store(c)
	return c, nil
}

func (r *Request) verifyOwn(token *jwt.JSONWebToken, c *claims) error {
	t := r.Server.tokens
	user, err := strconv.ParseUint(c.Subject, 10, 32)
	digest := sha512.Sum512_256([]byte(c.text))
	c.verified = authn.Claims{
		ID: c.ID, Actor: schema.Actor{User: uint32(user), Born: c.Login.Born}, Op: c.Login.Op, TokenOp: c.Login.TokenOp, Digest: string(digest[:]),
		TokenExpiresAt: c.Login.TokenExpiresAt,
	}
	switch {
	case err != nil || c.ID == "":
		return invalidToken("is not a login token")
	case c.Issuer != t.Issuer && !slices.Contains(t.ValidIssuers, c.Issuer),
		!c.Audience.Contains(t.Audience) && !slices.ContainsFunc(t.ValidAudiences, c.Audience.Contains):
		return invalidToken("has an issuer or audience that http.jwt does not accept")
	case len(t.keys) == 0 && r.Server.Broker.AppliedOp() < c.Login.Op && !r.Conn.Refresh(r.Context()):
		return busy() // this node may not know the key yet
	case slices.ContainsFunc(r.keysOf(uint32(user)), func(key []byte) bool { return token.Claims(key) == nil }):
	case len(t.keys) == 0 && r.Conn.Auth().IsExempt(r.Context(), &c.verified):
		// The key has changed with the password. The digest proves that exactly this token was
		// verified before.
	default:
		return invalidToken("was not signed by this server; without http.jwt.encoding_secret a restart of a single node ends its tokens")
	}
	return nil
}
