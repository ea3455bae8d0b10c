package issuer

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
)

const (
	keySetMax   = 1 << 20
	keySetTime  = 5 * time.Second  // for a fetch
	keySetPause = 10 * time.Second // between fetches: anybody can send a token that names an unknown key
	keySetTTL   = 10 * time.Minute // after this time, a key that the issuer has withdrawn is rejected
)

// keyCache has the public keys of one issuer.
type keyCache struct {
	set atomic.Pointer[keySet]

	fetching sync.Mutex
	lastTry  time.Time
}

type keySet struct {
	keys    []jose.JSONWebKey
	fetched time.Time
}

func (s *Set) checkSignature(i *issuer, token *jwt.JSONWebToken) *Refusal {
	if i.set.Load().verifies(token) {
		return nil
	}
	switch set := s.updateKeys(i); {
	case !set.isRecent():
		return &Refusal{Reason: fmt.Sprintf("the keys of the issuer %q cannot be fetched", i.Issuer), Temporary: true}
	case !set.verifies(token):
		return refuse("was not signed by its issuer")
	}
	return nil
}

func (s *keySet) isRecent() bool { return s != nil && time.Since(s.fetched) < keySetTTL }

func (s *keySet) verifies(token *jwt.JSONWebToken) bool {
	return s.isRecent() && slices.ContainsFunc(s.keys, func(k jose.JSONWebKey) bool {
		return k.KeyID == token.Headers[0].KeyID && token.Claims(k.Key) == nil
	})
}

// updateKeys fetches the keys, unless a fetch was tried within keySetPause, and returns the newest key set.
func (s *Set) updateKeys(i *issuer) *keySet {
	i.fetching.Lock()
	defer i.fetching.Unlock()
	if time.Since(i.lastTry) >= keySetPause {
		i.lastTry = time.Now()
		if set, err := fetchKeys(s.stopping, &s.Client, i.JWKSURL); err != nil {
			s.log.Warn("the keys of a trusted issuer cannot be fetched; its tokens are refused unless a cached key verifies them: check the URL and the network", "issuer", i.Issuer, "url", i.JWKSURL, "err", err)
		} else {
			i.set.Store(set)
		}
	}
	return i.set.Load()
}

// newKeyClient returns a client that follows no redirect, which could lead to plain HTTP.
func newKeyClient() http.Client {
	return http.Client{Timeout: keySetTime, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

func fetchKeys(ctx context.Context, client *http.Client, address string) (*keySet, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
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
