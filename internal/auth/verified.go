package auth

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"
)

// provenFor is how long a password that has fitted its hash is recognised without another computation. Using it does
// not prolong that.
const provenFor = time.Minute

// proven remembers which passwords have fitted their hashes lately. After a failover all clients sign in at once, mostly
// as the same few users, and each computation takes some 40 ms.
//
// It keeps a MAC under a key that never leaves the process. A changed password has another hash, so nothing has to be
// withdrawn. There is one entry for a hash, and no more than were computed within provenFor.
type proven struct {
	key [32]byte

	mu   sync.Mutex
	macs map[string][]byte // by hash
}

func newProven() *proven {
	p := &proven{macs: map[string][]byte{}}
	rand.Read(p.key[:]) // never fails
	return p
}

// mac covers the hash, so that equal passwords of two users look different.
func (p *proven) mac(hash string, password []byte) []byte {
	m := hmac.New(sha256.New, p.key[:])
	m.Write([]byte(hash))
	m.Write(password)
	return m.Sum(nil)
}

func (p *proven) has(hash string, password []byte) bool {
	mac := p.mac(hash, password)
	p.mu.Lock()
	defer p.mu.Unlock()
	return hmac.Equal(p.macs[hash], mac)
}

func (p *proven) add(hash string, password []byte) {
	mac := p.mac(hash, password)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.macs[hash] != nil {
		return
	}
	p.macs[hash] = mac
	time.AfterFunc(provenFor, func() { p.forget(hash) })
}

func (p *proven) forget(hash string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.macs[hash])
	delete(p.macs, hash)
}
