package authn

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"sync"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/sys/clock"
)

const (
	wrongPasswordsMax = 1 << 12
	// wrongPasswordTTL is how long a wrong password is recognised after its last use.
	wrongPasswordTTL = 10 * time.Minute
)

// wrongPasswords recognises a password that was refused before. A client with an outdated password
// retries it forever. That is not guessing, since it learns nothing new, so it needs no hash and
// must not delay a login with the right password.
//
// It stores MACs under a key that never leaves the process.
type wrongPasswords struct {
	clock clock.Clock
	key   [32]byte

	mu      sync.Mutex
	refused recent[passwordMAC, wrongPassword]
}

type passwordMAC [sha256.Size]byte

type wrongPassword struct {
	refusal Refusal
	count   int
	last    time.Time
}

func newWrongPasswords(c clock.Clock) *wrongPasswords {
	w := &wrongPasswords{clock: c, refused: recent[passwordMAC, wrongPassword]{max: wrongPasswordsMax}}
	rand.Read(w.key[:]) // never fails: the runtime ends the process instead
	return w
}

// mac covers everything that the refusal depends on, so a change of the user needs no invalidation.
func (w *wrongPasswords) mac(view *metadata.View, given *Password) passwordMAC {
	var hash string
	var active bool
	u, known := view.User(galgo.NamedID(given.Name))
	if known {
		hash, active = u.PasswordHash, u.Active
	}
	m := hmac.New(sha256.New, w.key[:])
	fmt.Fprintf(m, "%q %q %q %t", given.Name, given.Password, hash, active)
	return passwordMAC(m.Sum(nil))
}

// recognize returns the refusal of a password that is known to be wrong, and how long to delay it.
func (w *wrongPasswords) recognize(mac passwordMAC) (_ Refusal, delay time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p, known := w.find(mac)
	if !known {
		return Refusal{}, 0
	}
	w.refused.put(mac, wrongPassword{p.refusal, p.count + 1, w.clock.Now()})
	return p.refusal, gapAfter(p.count - 1)
}

// add records a wrong password, and reports whether it is new.
func (w *wrongPasswords) add(mac passwordMAC, refusal Refusal) (isNew bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, known := w.find(mac)
	if !known {
		w.refused.put(mac, wrongPassword{refusal, 1, w.clock.Now()})
	}
	return !known
}

func (w *wrongPasswords) find(mac passwordMAC) (wrongPassword, bool) {
	p, known := w.refused.get(mac)
	return p, known && w.clock.Now().Sub(p.last) < wrongPasswordTTL
}
