package httpapi

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker/limits"
	"galgo/internal/config"
)

// HTTP has no request numbers, and clients retry writes. A retry is recognised in two ways:
//
//   - By its Idempotency-Key. The key also identifies the write in the replicated state, so every node recognises it.
//   - By its bytes and credentials, but only at the same node, and only if the client did not get the first response.
//     Two equal requests that both got a response are two writes: treating them as one could lose a message.
const (
	idempotencyHeader = "Idempotency-Key"
	idempotencyKeyMax = 255

	unacknowledgedTTL = time.Minute
	// cacheWeightMax limits a cache. That of the keys may instead have one for each budgetPerWeight bytes of
	// system.memory_budget, if that is more.
	cacheWeightMax  = 1 << 16
	budgetPerWeight = 4 << 10
	limitKeys       = "http_idempotency_keys"
	// retryRounds limits the broker's retry periods that are spent on a write with an unknown
	// outcome.
	retryRounds = 3
)

type digest [16]byte

func digestOf(format string, args ...any) digest {
	sum := sha256.Sum256(fmt.Appendf(nil, format, args...))
	return digest(sum[:])
}

// attempt is the state of one write across all its retries. One request at a time owns it.
type attempt struct {
	name           digest // the key under which a retry finds the attempt
	sum            digest // of the request
	user           uint32
	keyed          bool
	outcomeUnknown bool // a try may have taken effect

	send   sending
	change changing
	polled polledRange

	// The context of the owning request, and a channel that is closed when that request ends.
	owner context.Context
	ended chan struct{}

	response []byte // see RunOnce

	expires time.Time
}

func (a *attempt) weight() int {
	const mapEntry = 64
	bytes := len(a.response)
	if a.send.keys != nil {
		for key, partitions := range a.send.keys.Holders {
			bytes += mapEntry + len(key) + 4*len(partitions)
		}
	}
	return 1 + len(a.send.parts) + bytes/responseWeight
}

// hadEffect reports whether an unrecognised retry could apply something twice.
func (a *attempt) hadEffect() bool {
	return a.outcomeUnknown || a.change.session != nil || a.polled.count > 0 || a.send.storedAny() || a.response != nil
}

// attempts holds the writes whose retries this node recognises.
type attempts struct {
	mu                    sync.Mutex
	keyed, unacknowledged attemptCache
	running               map[digest][]*attempt // owned by a request in progress
	keyedTTL              time.Duration
	limits                *limits.Registry
}

func newAttempts(c *config.Config, registry *limits.Registry) *attempts {
	t := &attempts{keyedTTL: c.HTTP.IdempotencyTTL, limits: registry}
	t.unacknowledged.weightMax, t.keyed.weightMax = cacheWeightMax, max(cacheWeightMax, int(c.System.MemoryBudget/budgetPerWeight))
	registry.Watch(func() []limits.Limit {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.keyed.expire()
		return []limits.Limit{{Name: limitKeys, Used: uint64(t.keyed.weight), Max: uint64(t.keyed.weightMax)}}
	})
	return t
}

// acquire returns the earlier attempt that a retries, or else a itself. If the original request is
// still running, it returns a channel to wait on. It returns neither if a different request is
// running under the same key.
func (t *attempts) acquire(ctx context.Context, a *attempt) (_ *attempt, taken <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, other := range t.running[a.name] {
		switch {
		case other.sum != a.sum:
			return nil, nil
		case a.keyed || other.owner.Err() != nil:
			return nil, other.ended
		}
	}
	from := &t.unacknowledged
	if a.keyed {
		from = &t.keyed
	}
	from.expire()
	if earlier := from.take(a.name); earlier != nil {
		a = earlier
	}
	a.owner, a.ended = ctx, make(chan struct{})
	if t.running == nil {
		t.running = map[digest][]*attempt{}
	}
	t.running[a.name] = append(t.running[a.name], a)
	return a, nil
}

// release ends a request's ownership, and reports whether the attempt is cached for a retry.
func (t *attempts) release(a *attempt, acknowledged bool) (kept bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(a.ended)
	a.owner, a.ended = nil, nil
	t.running[a.name] = slices.DeleteFunc(t.running[a.name], func(other *attempt) bool { return other == a })
	if len(t.running[a.name]) == 0 {
		delete(t.running, a.name)
	}
	switch {
	case !a.hadEffect() || acknowledged && !a.keyed:
		return false
	case a.keyed:
		if t.keyed.put(a, t.keyedTTL) {
			t.limits.Refused(limitKeys, slog.String("effect", "the node forgets keys before http.idempotency_ttl, so a late retry can be stored twice"))
		}
	default:
		t.unacknowledged.put(a, unacknowledgedTTL)
	}
	return true
}

// beginAttempt determines whether the request retries a write. The route must have read the body.
func (r *Request) beginAttempt() (*attempt, error) {
	if r.attempt != nil {
		panic("httpapi: bug: a route started a second write in one request")
	}
	a := &attempt{user: r.Who.Actor.User, sum: digestOf("%s %s %q %x", r.Method, r.URL.RequestURI(), r.Header.Get("Content-Type"), r.body.sum)}
	switch key := strings.Trim(r.Header.Get(idempotencyHeader), `"`); {
	case len(key) > idempotencyKeyMax:
		return nil, Invalid(idempotencyHeader, "the %s has %d bytes, want at most %d", idempotencyHeader, len(key), idempotencyKeyMax)
	case key != "":
		a.keyed, a.name = true, digestOf("%d %d %s", r.Who.Actor.User, r.Who.Actor.Born, key)
	default:
		a.name = digestOf("%x %v %s", a.sum, r.Who.Actor, r.Header.Get("Authorization")) // Clients with certificates all have the same header.
	}
	for {
		var taken <-chan struct{}
		r.attempt, taken = r.Server.attempts.acquire(r.Context(), a)
		if taken == nil {
			break
		}
		select {
		case <-taken:
		case <-r.Context().Done():
			return nil, r.Refusal(galgo.CodeTransientNotCommitted)
		}
	}
	if r.attempt == nil || r.attempt.sum != a.sum {
		return nil, keyReused()
	}
	return r.attempt, nil
}

func keyReused() *Error {
	e := Refuse(http.StatusUnprocessableEntity, "the %s was used for another request"+nothingDone, idempotencyHeader)
	e.Field = idempotencyHeader
	return e.Advise("give each write a key of its own, such as a UUID")
}

// outcomeUnknown replaces the error of a retry when an earlier try may have taken effect. Clients
// take a 4xx to mean that nothing was done.
func (r *Request) outcomeUnknown(refusal error) *Error {
	e := r.refusal(galgo.CodeTransientNotCommitted, "")
	e.Reason += "; its retry was refused: " + r.asError(refusal).Reason
	return e.Advise("check whether it has taken effect before you retry")
}

// acknowledge is called before a successful response is written, and reports whether the response may be written. A
// write without a key is either acknowledged or cached for its retry. If it were both, the client's next identical
// write would be acknowledged without running.
func (r *Request) acknowledge() bool {
	switch a := r.attempt; {
	case a == nil || a.keyed || !a.hadEffect():
	case r.Context().Err() != nil: // a client that has only half-closed would still read the response
		r.endAttempt(false)
		return false
	case a.polled.count == 0: // the status is the whole result, unlike the messages of a poll, which may still be lost
		r.endAttempt(true)
	}
	return true
}

// endAttempt caches the attempt for a retry, or frees its resources.
func (r *Request) endAttempt(acknowledged bool) {
	a := r.attempt
	r.attempt = nil
	if a == nil || r.Server.attempts.release(a, acknowledged) {
		return
	}
	if a.change.session != nil {
		r.Conn.Forget(a.change.session)
	}
	if a.send.sender != nil {
		r.Server.senders.put(a.send.sender)
	}
}

// key identifies a change in the client table.
func (a *attempt) key() string {
	if a.keyed {
		return string(a.name[:])
	}
	if a.change.key == "" {
		a.change.key = rand.Text()
	}
	return a.change.key
}

// retryWrite runs a write that the node deduplicates, and retries it while the code is retriable.
// It never reports "not accepted" if any try, even one of an earlier request, may have taken
// effect.
func (r *Request) retryWrite(write func() galgo.Code) galgo.Code {
	a := r.attempt
	retries, giveUp := context.WithCancel(r.Context())
	defer giveUp()
	for range retryRounds {
		r.Conn.Begin()
		var code galgo.Code
		r.Conn.Retry(retries, func() galgo.Code {
			code = write()
			a.outcomeUnknown = a.outcomeUnknown || code == galgo.CodeTransientNotCommitted
			if r.whyFull != "" { // The disk would outlast the retries, while the body holds memory.
				giveUp()
			}
			return code
		})
		if !code.Retriable() || !a.hadEffect() {
			return code
		}
		if retries.Err() != nil {
			break
		}
	}
	return galgo.CodeTransientNotCommitted
}
