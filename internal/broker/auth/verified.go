package auth

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"
)

// verifiedTTL is how long a verified password is accepted without another computation. Using it
// does not extend that time.
const verifiedTTL = time.Minute

// verifiedCache remembers recently verified passwords. After a failover all clients log in at once,
// mostly as the same few users, and each computation takes about 40 ms.
//
// It stores a MAC under a key that never leaves the process. A changed password has another hash,
// so nothing needs to be invalidated. There is one entry for each hash that was verified within
// verifiedTTL.
type verifiedCache struct {
	key [32]byte

	mu   sync.Mutex
	macs map[string][]byte // by hash
}

func newVerifiedCache() *verifiedCache {
	p := &verifiedCache{macs: map[string][]byte{}}
	rand.Read(p.key[:]) // never fails
	return p
}

// mac covers the hash, so that equal passwords of two users look different.
func (p *verifiedCache) mac(hash string, password []byte) []byte {
	m := hmac.New(sha256.New, p.key[:])
	m.Write([]byte(hash))
	m.Write(password)
	return m.Sum(nil)
}

func (p *verifiedCache) has(hash string, password []byte) bool {
	mac := p.mac(hash, password)
	p.mu.Lock()
	defer p.mu.Unlock()
	return hmac.Equal(p.macs[hash], mac)
}

func (p *verifiedCache) add(hash string, password []byte) {
	mac := p.mac(hash, password)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.macs[hash] != nil {
		return
	}
	p.macs[hash] = mac
	time.AfterFunc(verifiedTTL, func() { p.forget(hash) })
}

func (p *verifiedCache) forget(hash string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.macs[hash])
	delete(p.macs, hash)
}
