package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/config"
)

const (
	keySetMax   = 1 << 20
	keySetTime  = 5 * time.Second  // for a fetch
	keySetPause = 10 * time.Second // between fetches: anybody can send a token that names an unknown key
	keySetTTL   = 10 * time.Minute // after this time, a key that the issuer has withdrawn is rejected
)

var issuerAlgorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512,
}

// issuer is an identity provider whose tokens are accepted.
type issuer struct {
	config.TrustedIssuer
	set atomic.Pointer[keySet]

	fetching sync.Mutex
	lastTry  time.Time
}

type keySet struct {
	keys    []jose.JSONWebKey
	fetched time.Time
}

func newIssuers(trusted []config.TrustedIssuer) (all []*issuer) {
	for _, t := range trusted {
		all = append(all, &issuer{TrustedIssuer: t})
	}
	return all
}

func (r *Request) verifyForeign(token *jwt.JSONWebToken, c *claims) error {
	all := r.Server.issuers
	at := slices.IndexFunc(all, func(i *issuer) bool { return i.Issuer == c.Issuer && c.Audience.Contains(i.Audience) })
	if at < 0 {
		return invalidToken("has an issuer or an audience that is not among http.jwt.trusted_issuers")
	}
	c.issuer = all[at]
	if c.issuer.set.Load().verifies(token) {
		return nil
	}
	switch set := c.issuer.update(r.Server); {
	case !set.isRecent():
		return Coded(galgo.CodeCannotFetchJWKS, "the keys of the issuer %q cannot be fetched", c.Issuer)
	case !set.verifies(token):
		return invalidToken("was not signed by its issuer")
	}
	return nil
}

func (s *keySet) isRecent() bool { return s != nil && time.Since(s.fetched) < keySetTTL }

func (s *keySet) verifies(token *jwt.JSONWebToken) bool {
	return s.isRecent() && slices.ContainsFunc(s.keys, func(k jose.JSONWebKey) bool {
		return k.KeyID == token.Headers[0].KeyID && token.Claims(k.Key) == nil
	})
}

// update fetches the keys, unless a fetch was tried within keySetPause, and returns the newest key set.
func (i *issuer) update(s *Server) *keySet {
	i.fetching.Lock()
	defer i.fetching.Unlock()
	if time.Since(i.lastTry) >= keySetPause {
		i.lastTry = time.Now()
		if set, err := fetchKeys(s.stopping, i.JWKSURL); err != nil {
			s.Log.Warn("the keys of a trusted issuer cannot be fetched; its tokens are refused unless a cached key verifies them: check the URL and the network", "issuer", i.Issuer, "url", i.JWKSURL, "err", err)
		} else {
			i.set.Store(set)
		}
	}
	return i.set.Load()
}

// keyClient follows no redirect, which could lead to plain HTTP.
var keyClient = http.Client{Timeout: keySetTime, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

func fetchKeys(ctx context.Context, address string) (*keySet, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	response, err := keyClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the issuer responded with status %s, want 200", response.Status)
	}
	var listed struct{ Keys []json.RawMessage }
	if err := json.NewDecoder(io.LimitReader(response.Body, keySetMax)).Decode(&listed); err != nil {
		return nil, fmt.Errorf("the response is not a JSON Web Key Set of at most %d bytes: %w", keySetMax, err)
	}
	set := &keySet{fetched: time.Now()}
	for _, text := range listed.Keys {
		// RFC 7517, section 5: keys of unknown types are ignored.
		if k := new(jose.JSONWebKey); k.UnmarshalJSON(text) == nil && k.IsPublic() && k.Use != "enc" {
			set.keys = append(set.keys, *k)
		}
	}
	return set, nil
}

func (i *issuer) identity(r *Request) (authn.Identity, error) {
	if i.Username != "" {
		who, ok := r.Conn.Auth().Trust(galgo.NamedID(i.Username))
		if !ok || who.Actor.User == rootID {
			return authn.Identity{}, invalidToken(fmt.Sprintf("maps to user %q, who does not exist, is inactive or is root", i.Username)).
				Advise("correct username in http.jwt.trusted_issuers")
		}
		return who, nil
	}
	who, ok := r.Conn.Auth().Trust(galgo.NumericID(uint32(i.UserID)))
	if !ok {
		return who, invalidToken(fmt.Sprintf("maps to user %d, who does not exist or is inactive", i.UserID)).Advise("correct user_id in http.jwt.trusted_issuers")
	}
	if !r.Server.issuerUsers.isFirst(i.Issuer, who.Actor) {
		return authn.Identity{}, invalidToken(fmt.Sprintf("maps to user %d, who was deleted; another user has that id now", i.UserID)).
			Advise("replace user_id by username in http.jwt.trusted_issuers")
	}
	return who, nil
}

const rootID = 0
