package issuer

import (
	"cmp"
	"context"
	"crypto"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

const (
	// keySetRefresh is how long a key still works after the issuer has withdrawn it.
	keySetRefresh = 5 * time.Minute
	// keySetPause separates retries, reads of a file, and the fetches that tokens cause: anybody can send one with an unknown key.
	keySetPause = 10 * time.Second
	// keySetTTL is how long keys outlast an outage of their issuer. Whoever can cut the issuer off must not keep a stolen key
	// valid for ever.
	keySetTTL = 24 * time.Hour
)

// keyCache has the public keys of one issuer.
type keyCache struct {
	set atomic.Pointer[keySet]

	fetching sync.Mutex
	demanded time.Time // when a token last caused a fetch
	warned   time.Time
}

// keySet is the result of the last successful fetch.
type keySet struct {
	keys    []jose.JSONWebKey
	expires time.Time
	failure error // of the last fetch
}

func (c *keyCache) current() keySet {
	if set := c.set.Load(); set != nil {
		return *set
	}
	return keySet{}
}

func (s keySet) usable() bool { return time.Now().Before(s.expires) }

// signerOf returns the key that has signed a token, or nil. It tries all keys that an id does not rule out. Both tokens and
// keys may lack one.
func (s keySet) signerOf(token *jwt.JSONWebToken) publicKey {
	id := token.Headers[0].KeyID
	for _, k := range s.keys {
		if key, ok := k.Key.(publicKey); ok && s.usable() && (k.KeyID == id || k.KeyID == "" || id == "") && token.Claims(key) == nil {
			return key
		}
	}
	return nil
}

func (s keySet) hasKeyID(id string) bool {
	return id != "" && slices.ContainsFunc(s.keys, func(k jose.JSONWebKey) bool { return k.KeyID == id })
}

// publicKey is implemented by all public keys of the standard library.
type publicKey interface{ Equal(crypto.PublicKey) bool }

func (s *Set) checkSignature(i *issuer, token *jwt.JSONWebToken) (publicKey, *Refusal) {
	if key := i.current().signerOf(token); key != nil {
		return key, nil
	}
	set, fetched := s.demandKeys(i)
	switch key := set.signerOf(token); {
	case key != nil:
		return key, nil
	case set.failure != nil: // The token may have a new key, and clients do not retry a final refusal.
		return nil, &Refusal{Reason: fmt.Sprintf("the keys of the issuer %q cannot be fetched", i.Issuer), Temporary: true}
	case !fetched && !set.hasKeyID(token.Headers[0].KeyID): // An issuer may sign with a new key at once.
		return nil, &Refusal{Reason: fmt.Sprintf("the token was not signed by a known key, and the keys of the issuer %q are fetched again within %v", i.Issuer, keySetPause), Temporary: true}
	}
	return nil, refuse("was not signed by its issuer")
}

// IsWithdrawn reports whether the key of the token is no longer trusted. It is false for a nil token, and cheap enough for
// each request.
func (t *Token) IsWithdrawn() bool {
	if t == nil {
		return false
	}
	set := t.issuer.set.Load()
	if t.foundIn.Load() != set {
		if !slices.ContainsFunc(set.keys, func(k jose.JSONWebKey) bool { return t.key.Equal(k.Key) }) {
			return true
		}
		t.foundIn.Store(set)
	}
	return !set.usable()
}

// demandKeys fetches the keys, unless a token has caused that within keySetPause, and returns the newest ones.
func (s *Set) demandKeys(i *issuer) (_ keySet, fetched bool) {
	i.fetching.Lock()
	defer i.fetching.Unlock()
	fetched = time.Since(i.demanded) >= keySetPause
	if fetched {
		i.demanded = time.Now()
		s.updateKeysLocked(s.stopping, i)
	}
	return i.current(), fetched
}

// RefreshKeys keeps the keys of all issuers current until ctx ends.
func (s *Set) RefreshKeys(ctx context.Context) {
	var all sync.WaitGroup
	for _, i := range s.issuers {
		all.Go(func() { s.refreshKeysOf(ctx, i) })
	}
	all.Wait()
}

func (s *Set) refreshKeysOf(ctx context.Context, i *issuer) {
	var due time.Time
	for ctx.Err() == nil {
		if i.JWKSFile != "" || i.current().failure != nil || !time.Now().Before(due) {
			due = time.Now().Add(keySetRefresh)
			i.fetching.Lock()
			s.updateKeysLocked(ctx, i)
			i.fetching.Unlock()
		}
		select {
		case <-ctx.Done():
		case <-time.After(keySetPause):
		}
	}
}

func (s *Set) updateKeysLocked(ctx context.Context, i *issuer) {
	set := i.current()
	keys, err := loadKeys(ctx, s.Client, &i.TrustedIssuer)
	switch {
	case err == nil:
		if set.failure != nil {
			s.log.Info("the keys of a trusted issuer can be fetched again", "issuer", i.Issuer)
		}
		set.keys, set.expires = keys, time.Now().Add(keySetTTL)
		if i.JWKSFile != "" { // Whoever empties or removes the file means to withdraw its keys.
			set.expires = time.Now().Add(keySetRefresh)
		}
	case ctx.Err() == nil && time.Since(i.warned) >= keySetRefresh:
		i.warned = time.Now()
		s.log.Warn("the keys of a trusted issuer cannot be fetched: check the issuer, the network and http.jwt.trusted_issuers",
			"issuer", i.Issuer, "url", cmp.Or(i.JWKSURL, i.JWKSFile), "effect", set.outlook(), "err", err)
	}
	set.failure = err
	i.set.Store(&set)
}

// outlook says what becomes of tokens if no fetch succeeds.
func (s keySet) outlook() string {
	if s.usable() {
		return "its known keys work until " + s.expires.UTC().Format(time.RFC3339)
	}
	return "its tokens are refused"
}

// Failures describes each issuer whose keys could not be fetched at the last attempt.
func (s *Set) Failures() (all []string) {
	for _, i := range s.issuers {
		if set := i.current(); set.failure != nil {
			all = append(all, fmt.Sprintf("%q (%s): %v", i.Issuer, set.outlook(), set.failure))
		}
	}
	return all
}
