package httpapi

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"galgo"
)

// HTTP has no request numbers, and clients repeat writes. A write is recognised in two ways:
//
//   - by its Idempotency-Key. The key names the write in the replicated state too, so that any node recognises it.
//   - by its bytes and credentials, at the node that had it, if its client was not told the outcome. Two equal writes that
//     were both answered are two writes: a guess that they are one could lose a message.
const (
	idempotencyHeader = "Idempotency-Key"
	idempotencyKeyMax = 255

	keyedLife  = 24 * time.Hour
	untoldLife = time.Minute
	// shelfWeightMax bounds each of the two kinds, in writes and the partitions that they went to.
	shelfWeightMax = 1 << 16
	// openRounds is how often the broker's patience is spent on a write whose outcome is open.
	openRounds = 3
)

type digest [16]byte

func digestOf(format string, args ...any) digest {
	sum := sha256.Sum256(fmt.Appendf(nil, format, args...))
	return digest(sum[:])
}

// attempt is what is known of a write, over all the requests that carry it. One of them has it at a time.
type attempt struct {
	name  digest // by which a repeat finds it
	sum   digest // of the request
	user  uint32
	keyed bool
	open  bool // a try may have taken effect

	send   sending
	change changing
	polled polledRange

	// Of the request that has it: its context, and what is closed when it ends.
	carrier context.Context
	ended   chan struct{}

	answer []byte // see Remember

	expires time.Time
}

func (a *attempt) weight() int { return 1 + len(a.send.parts) + len(a.answer)/answerWeight }

// hadEffect reports whether a repeat could do something twice.
func (a *attempt) hadEffect() bool {
	return a.open || a.change.session != nil || a.polled.count > 0 || a.send.storedAny() || a.answer != nil
}

// attempts are the writes that this node recognises when they come again.
type attempts struct {
	mu            sync.Mutex
	keyed, untold shelf
	running       map[digest][]*attempt // those that a request has
}

// claim returns the earlier attempt that a repeats, or a itself. While the request that it repeats still runs, it returns
// what to wait for. It returns neither if another request runs under its key.
func (t *attempts) claim(ctx context.Context, a *attempt) (_ *attempt, taken <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, other := range t.running[a.name] {
		switch {
		case other.sum != a.sum:
			return nil, nil
		case a.keyed || other.carrier.Err() != nil:
			return nil, other.ended
		}
	}
	from := &t.untold
	if a.keyed {
		from = &t.keyed
	}
	from.trim()
	if earlier := from.take(a.name); earlier != nil {
		a = earlier
	}
	a.carrier, a.ended = ctx, make(chan struct{})
	if t.running == nil {
		t.running = map[digest][]*attempt{}
	}
	t.running[a.name] = append(t.running[a.name], a)
	return a, nil
}

// settle ends a claim, and reports whether the attempt is kept.
func (t *attempts) settle(a *attempt, told bool) (kept bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(a.ended)
	a.carrier, a.ended = nil, nil
	if t.running[a.name] = slices.DeleteFunc(t.running[a.name], func(other *attempt) bool { return other == a }); len(t.running[a.name]) == 0 {
		delete(t.running, a.name)
	}
	switch {
	case !a.hadEffect() || told && !a.keyed:
		return false
	case a.keyed:
		t.keyed.put(a, keyedLife)
	default:
		t.untold.put(a, untoldLife)
	}
	return true
}

// beginAttempt finds out whether the request repeats a write. The route has read the body by now.
func (r *Request) beginAttempt() (*attempt, error) {
	if r.attempt != nil {
		panic("httpapi: a second write in one request")
	}
	a := &attempt{user: r.Who.Actor.User, sum: digestOf("%s %s %q %x", r.Method, r.URL.RequestURI(), r.Header.Get("Content-Type"), r.body.sum)}
	switch key := strings.Trim(r.Header.Get(idempotencyHeader), `"`); {
	case len(key) > idempotencyKeyMax:
		return nil, Invalid(idempotencyHeader, "the %s has %d bytes, want at most %d", idempotencyHeader, len(key), idempotencyKeyMax)
	case key != "":
		a.keyed, a.name = true, digestOf("%d %d %s", r.Who.Actor.User, r.Who.Actor.Born, key)
	default:
		a.name = digestOf("%x %s", a.sum, r.Header.Get("Authorization"))
	}
	for {
		var taken <-chan struct{}
		if r.attempt, taken = r.Server.attempts.claim(r.Context(), a); taken == nil {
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
	e := Refuse(http.StatusUnprocessableEntity, "the %s was used for another request; nothing was done", idempotencyHeader)
	e.Field = idempotencyHeader
	return e.Advise("give each write a key of its own, such as a UUID")
}

// stillOpen replaces the refusal of a try after an earlier one may have taken effect. Clients take a 4xx for "nothing was done".
func (r *Request) stillOpen(refusal error) *Error {
	e := r.refusal(galgo.CodeTransientNotCommitted, "")
	e.Reason += "; its repeat was refused: " + r.asError(refusal).Reason
	return e.Advise("look whether it has taken effect before you send it again")
}

// acknowledge is called before a success is written, and reports whether it may be. A write without a key is either acknowledged
// or kept for its repeat. If it were both, the client's next equal write would be acknowledged and not run.
func (r *Request) acknowledge() bool {
	switch a := r.attempt; {
	case a == nil || a.keyed || !a.hadEffect():
	case r.Context().Err() != nil: // a client that has closed only its half would read the answer
		r.endAttempt(false)
		return false
	case a.polled.count == 0: // the status tells it all; the messages of a poll have yet to arrive
		r.endAttempt(true)
	}
	return true
}

// endAttempt keeps the attempt for a repeat, or frees what it holds.
func (r *Request) endAttempt(told bool) {
	a := r.attempt
	if r.attempt = nil; a == nil || r.Server.attempts.settle(a, told) {
		return
	}
	if a.change.session != nil {
		r.Conn.Forget(a.change.session)
	}
	if a.send.sender != nil {
		r.Server.senders.put(a.send.sender)
	}
}

// key names a change in the client table.
func (a *attempt) key() string {
	if a.keyed {
		return string(a.name[:])
	}
	if a.change.key == "" {
		a.change.key = rand.Text()
	}
	return a.change.key
}

// persist runs a write that the node recognises when it is run again. It never says that nothing was done if any try, also of
// an earlier request, may have done something.
func (r *Request) persist(write func() galgo.Code) galgo.Code {
	a := r.attempt
	for range openRounds {
		r.Conn.Begin()
		code := r.Conn.Insist(r.Context(), func() galgo.Code {
			code := write()
			a.open = a.open || code == galgo.CodeTransientNotCommitted
			return code
		})
		if !code.Retriable() || !a.hadEffect() {
			return code
		}
		if r.Context().Err() != nil {
			break
		}
	}
	return galgo.CodeTransientNotCommitted
}
