package auth

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
)

// Defaults of HasherOptions.
const (
	DefaultConcurrency = 2
	DefaultQueue       = 256
)

// ErrBusy means that the queue of the hasher is full. Nothing was computed, and the caller may
// retry.
var ErrBusy = errors.New("auth: too many password checks are waiting, try again")

// HasherOptions bound the work of a Hasher. The zero value is usable.
type HasherOptions struct {
	Concurrency int       // computations at a time, each with Params.MemoryKiB of memory; 0: 2
	Queue       int       // callers that may wait for their turn; 0: 256
	Params      Params    // cost of new hashes; zero: DefaultParams
	Random      io.Reader // source of salts; nil: crypto/rand
}

// Observer is notified when a caller has to wait, and when one is refused with ErrBusy.
type Observer interface {
	Waiting() (done func())
	Refused()
}

// Hasher limits the number of concurrent hash computations. Each runs on the goroutine of its
// caller.
type Hasher struct {
	params   Params
	random   io.Reader
	admitted chan struct{} // holds a token for each caller that is waiting or computing
	turns    chan struct{} // holds a token for each computation
	decoy    string        // a hash that matches no known password, with the cost of new hashes
	verified *verifiedCache
	verify   func(hash string, password []byte) (bool, error) // Verify, except in tests

	observer atomic.Pointer[Observer]
}

func (h *Hasher) Observe(o Observer) { h.observer.Store(&o) }

// NewHasher returns a Hasher. It fails if an option is out of range or the random source fails.
func NewHasher(o HasherOptions) (*Hasher, error) {
	if o.Concurrency == 0 {
		o.Concurrency = DefaultConcurrency
	}
	if o.Queue == 0 {
		o.Queue = DefaultQueue
	}
	if o.Params == (Params{}) {
		o.Params = DefaultParams()
	}
	if o.Random == nil {
		o.Random = rand.Reader
	}
	if o.Concurrency < 0 || o.Queue < 0 {
		return nil, fmt.Errorf("auth: hasher: concurrency %d and queue %d must not be negative", o.Concurrency, o.Queue)
	}
	if err := o.Params.Validate(); err != nil {
		return nil, fmt.Errorf("auth: hasher: %w", err)
	}
	h := &Hasher{
		params:   o.Params,
		random:   o.Random,
		admitted: make(chan struct{}, o.Concurrency+o.Queue),
		turns:    make(chan struct{}, o.Concurrency),
		verified: newVerifiedCache(),
		verify:   Verify,
	}
	return h, h.makeDecoy()
}

// makeDecoy builds a hash whose password nobody knows. Its key is random bytes, so building it
// costs no computation.
func (h *Hasher) makeDecoy() error {
	secret := make([]byte, SaltLen+keyLen)
	if _, err := io.ReadFull(h.random, secret); err != nil {
		return fmt.Errorf("auth: hasher: read random bytes: %w", err)
	}
	h.decoy = encoded{params: h.params, salt: secret[:SaltLen], key: secret[SaltLen:]}.String()
	return nil
}

// Hash returns the hash of a password under a fresh salt. Errors: ErrBusy, the
// context's, or the random source's.
func (h *Hasher) Hash(ctx context.Context, password []byte) (string, error) {
	var salt [SaltLen]byte
	if _, err := io.ReadFull(h.random, salt[:]); err != nil {
		return "", fmt.Errorf("auth: generate a random salt: %w", err)
	}
	if err := h.enter(ctx); err != nil {
		return "", err
	}
	defer h.leave()
	return Hash(password, salt, h.params), nil
}

// Verify reports whether password matches hash. It fails with ErrBusy, ErrFormat or the error of
// the context. A recently verified password is not hashed again, but still waits in the queue, so
// the cache does not let an attacker test guesses faster.
func (h *Hasher) Verify(ctx context.Context, hash string, password []byte) (bool, error) {
	if err := h.enter(ctx); err != nil {
		return false, err
	}
	defer h.leave()
	if h.verified.has(hash, password) {
		return true, nil
	}
	right, err := h.verifyAtFullCost(hash, password)
	if right {
		h.verified.add(hash, password)
	}
	return right, err
}

// VerifyUncached is Verify without the cache of recently verified passwords. It is for a user who is refused in any
// case, where a fast refusal would reveal that the password was right.
func (h *Hasher) VerifyUncached(ctx context.Context, hash string, password []byte) (bool, error) {
	if err := h.enter(ctx); err != nil {
		return false, err
	}
	defer h.leave()
	return h.verifyAtFullCost(hash, password)
}

// verifyAtFullCost takes the time of an argon2id hash also for a user who has only the keys of SCRAM. A faster refusal
// would reveal that the user exists.
func (h *Hasher) verifyAtFullCost(hash string, password []byte) (bool, error) {
	if !hasHash(hash) {
		_, _ = h.verify(h.decoy, password)
	}
	return h.verify(hash, password)
}

// VerifyNothing costs as much as Verify with a wrong password. It is called for users who do not
// exist, so that the response time does not reveal which users do. It returns nil, ErrBusy or the
// error of the context.
func (h *Hasher) VerifyNothing(ctx context.Context, password []byte) error {
	_, err := h.VerifyUncached(ctx, h.decoy, password)
	return err
}

// enter waits until a computation may start; leave ends it.
func (h *Hasher) enter(ctx context.Context) error {
	observer := h.observer.Load()
	select {
	case h.admitted <- struct{}{}:
	default:
		if observer != nil {
			(*observer).Refused()
		}
		return ErrBusy
	}
	if observer != nil && len(h.turns) == cap(h.turns) {
		defer (*observer).Waiting()()
	}
	select {
	case h.turns <- struct{}{}:
		return nil
	case <-ctx.Done():
		<-h.admitted
		return ctx.Err()
	}
}

func (h *Hasher) leave() {
	<-h.turns
	<-h.admitted
}
