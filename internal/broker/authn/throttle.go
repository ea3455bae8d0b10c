package authn

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker/limits"
	"galgo/internal/sys/clock"
)

// The first failures cause no delay, since people mistype. After that, attempts are spaced by a gap
// that doubles with each failure. One failure is forgotten for every throttleForgive without a new
// one.
const (
	throttleFree     = 5 // also the number of concurrent attempts in a scope
	throttleGapMin   = 50 * time.Millisecond
	throttleGapMax   = 2 * time.Second
	throttleForgive  = 10 * time.Second
	throttleWaitMax  = 10 * time.Second // an attempt that would wait longer gets a retriable error
	throttleRefusals = throttleFree + 8 // the most failures that a scope counts
	throttleScopes   = 1 << 14
	throttleSample   = 8
	// throttleMemory is how long a refused login counts against its address and its user name.
	throttleMemory = throttleRefusals * throttleForgive
	// untrustedMax bounds the untrusted logins at the hasher, which keeps its queue short for
	// trusted ones.
	untrustedMax = 16
	trustedMax   = 1 << 14

	// SCRAM does not show that a wrong password is the same as before, so programs with an outdated one count as guesses.
	// Its attempts are therefore spaced more closely than others, and each refusal is delayed by some whole gaps. Then those
	// programs wait for their refusals, and not in the queue in front of one that has the new password.
	scramAttemptsPerGap = 16
	scramRefusalGaps    = 2

	limitLoginAttempts = "login_attempts"
)

// throttle slows down the guessing of passwords, over all connections and protocols. Responses do not reveal that a
// login was throttled.
//
// A login is a user name at an address. Each login is slowed down by its own refusals. To slow down a guesser who has
// many names or many addresses, an address is also slowed down by the number of different names that were refused
// there, and a name by the number of different addresses. These two delays do not apply to a trusted login: one that
// has succeeded before and has no refusals now.
type throttle struct {
	off       bool
	clock     clock.Clock
	limits    *limits.Registry
	untrusted chan struct{} // a semaphore of untrustedMax; see newTokens

	mu      sync.Mutex
	scopes  map[scope]*attempts
	trusted recent[login, struct{}]
}

type login struct {
	source netip.Addr
	name   string
}

// scope is a set of attempts that use one queue: those of one login, or, with one field left zero,
// those of an address or of a name. In the latter two, logins that have failed before queue
// separately, so that an attacker's retries do not delay a first attempt.
type scope struct {
	login
	retries bool
}

// attempts is the state of a scope.
type attempts struct {
	refused int                 // failures of one login that still count
	failed  map[login]time.Time // of an address or a name: when each login was last refused
	since   time.Time           // when a refusal was last counted
	next    time.Time           // the earliest start of the next attempt
	tokens  chan struct{}       // a semaphore for the attempts in progress
	present int                 // attempts in progress or waiting
}

func newThrottle(off bool, c clock.Clock, limits *limits.Registry) *throttle {
	return &throttle{
		off: off, clock: c, limits: limits, untrusted: newTokens(untrustedMax),
		scopes: map[scope]*attempts{}, trusted: recent[login, struct{}]{max: trustedMax},
	}
}

// newLogin copies the name, which may be part of a request that has the password too. It is never empty.
func newLogin(s netip.Addr, name string) login {
	return login{s, ":" + name[:min(len(name), galgo.NameMax)]}
}

// commonScopes are the scopes of the address and of the name.
func (l login) commonScopes(retries bool) []scope {
	return []scope{{login{source: l.source}, retries}, {login{name: l.name}, retries}}
}

// turn is the reservation of one attempt in one scope.
type turn struct {
	scope    scope
	attempts *attempts
	perGap   int       // how many attempts of its kind may start in one gap
	at, next time.Time // when it began, and what it set attempts.next to
}

// enter waits until an attempt may start. The caller must call leave with its result. enter returns
// false if the wait would be too long, or if ctx ends first. perGap is 1 or scramAttemptsPerGap.
func (t *throttle) enter(ctx context.Context, l login, perGap int) (leave func(refused bool), ok bool) {
	if t.off || !l.source.IsValid() {
		return func(bool) {}, true
	}
	deadline := t.clock.Now().Add(throttleWaitMax)
	var turns []turn
	take := func(s scope) bool {
		next, ok := t.takeTurn(ctx, s, perGap, deadline)
		if ok {
			turns = append(turns, next)
		}
		return ok
	}
	ok, isUntrusted := take(scope{login: l}), false
	if ok {
		var retries bool
		isUntrusted, retries = t.classify(l)
		if isUntrusted {
			common := l.commonScopes(retries)
			ok = take(common[0]) && take(common[1]) && t.takeToken(ctx, t.untrusted, deadline)
		}
	}
	if !ok {
		t.end(turns, false)
		if ctx.Err() == nil {
			t.limits.Refused(limitLoginAttempts, slog.String("address", l.source.String()))
		}
		return nil, false
	}
	return func(refused bool) {
		if isUntrusted {
			t.untrusted <- struct{}{}
		}
		if refused {
			t.refuse(l, t.clock.Now())
		}
		t.end(turns, refused)
	}, true
}

// classify reports whether the scopes of its address and name apply to a login, and whether it has
// failed before.
func (t *throttle) classify(l login) (isUntrusted, retries bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, trusted := t.trusted.get(l)
	retries = t.scopes[scope{login: l}].refused > 0
	return !trusted || retries, retries
}

// gapOf returns the time between two attempts of a login that its own failures cause.
func (t *throttle) gapOf(l login) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a, ok := t.scopes[scope{login: l}]; ok {
		return gapAfter(a.refusals())
	}
	return 0
}

// trust marks a login as trusted, after it has given the right password.
func (t *throttle) trust(l login) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.trusted.put(l, struct{}{})
}

func (t *throttle) takeTurn(ctx context.Context, s scope, perGap int, deadline time.Time) (turn, bool) {
	mine := turn{scope: s, attempts: t.arrive(s, t.clock.Now()), perGap: perGap}
	if !t.takeToken(ctx, mine.attempts.tokens, deadline) {
		t.depart(s, mine.attempts)
		return turn{}, false
	}
	if !t.reserve(&mine, t.clock.Now(), deadline) || !t.pause(ctx, mine.at.Sub(t.clock.Now())) {
		mine.attempts.tokens <- struct{}{}
		t.depart(s, mine.attempts)
		return turn{}, false
	}
	return mine, true
}

// newTokens returns a semaphore: receiving from it acquires a token, and sending releases one.
func newTokens(n int) chan struct{} {
	tokens := make(chan struct{}, n)
	for range n {
		tokens <- struct{}{}
	}
	return tokens
}

// takeToken waits for a token.
func (t *throttle) takeToken(ctx context.Context, tokens chan struct{}, deadline time.Time) bool {
	select {
	case <-tokens:
		return true
	default:
	}
	defer t.limits.Wait(limitLoginAttempts)()
	return t.clock.Wait(ctx, tokens, deadline)
}

// pause waits, and returns false if the context ends first.
func (t *throttle) pause(ctx context.Context, d time.Duration) bool {
	if d <= 0 || t.off {
		return true
	}
	defer t.limits.Wait(limitLoginAttempts)()
	return clock.Sleep(ctx, t.clock, d)
}

// end releases the reservations. After a success the next attempt need not wait, unless it has
// already reserved its time.
func (t *throttle) end(turns []turn, refused bool) {
	for _, mine := range turns {
		t.mu.Lock()
		if !refused && mine.attempts.next.Equal(mine.next) {
			mine.attempts.next = mine.at
		}
		t.mu.Unlock()
		mine.attempts.tokens <- struct{}{}
		t.depart(mine.scope, mine.attempts)
	}
}

func (t *throttle) arrive(s scope, now time.Time) *attempts {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.attemptsOf(s, now)
	a.present++
	return a
}

// attemptsOf is called with the lock held.
func (t *throttle) attemptsOf(s scope, now time.Time) *attempts {
	a, known := t.scopes[s]
	if !known {
		if len(t.scopes) >= throttleScopes {
			t.forgetOne()
		}
		a = &attempts{since: now, tokens: newTokens(throttleFree)}
		t.scopes[s] = a
	}
	return a
}

// depart drops a scope that has no attempts and no failures left.
func (t *throttle) depart(s scope, a *attempts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a.present--
	if a.present == 0 && a.refusals() == 0 && !t.clock.Now().Before(a.next) {
		delete(t.scopes, s)
	}
}

// reserve sets the start time of an attempt. It returns false if that would be after the deadline.
func (t *throttle) reserve(mine *turn, now, deadline time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := mine.attempts
	a.forgive(now)
	mine.at = now
	if a.next.After(now) {
		mine.at = a.next
	}
	if mine.at.After(deadline) {
		return false
	}
	mine.next = mine.at.Add(gapAfter(a.refusals()) / time.Duration(mine.perGap))
	a.next = mine.next
	return true
}

// refuse counts an attempt that was refused.
func (t *throttle) refuse(l login, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := t.attemptsOf(scope{login: l}, now)
	own.forgive(now)
	own.refused, own.since = min(own.refused+1, throttleRefusals), now
	for _, s := range append(l.commonScopes(false), l.commonScopes(true)...) {
		t.attemptsOf(s, now).noteFailure(l, now)
	}
}

// forgetOne evicts the least recently failed scope from a random sample, which an attacker cannot
// influence. A scope with an attempt in progress stays. It is called with the lock held.
func (t *throttle) forgetOne() {
	var quiet scope
	var since time.Time
	left := throttleSample
	for s, a := range t.scopes {
		if a.present == 0 && (since.IsZero() || a.since.Before(since)) {
			quiet, since = s, a.since
		}
		left--
		if left <= 0 && !since.IsZero() {
			break
		}
	}
	delete(t.scopes, quiet)
}

func (a *attempts) refusals() int { return a.refused + len(a.failed) }

// noteFailure records a failed login, and keeps only the most recent ones.
func (a *attempts) noteFailure(l login, now time.Time) {
	if a.failed == nil {
		a.failed = map[login]time.Time{}
	}
	a.failed[l], a.since = now, now
	if len(a.failed) <= throttleRefusals {
		return
	}
	oldest := l
	for other, at := range a.failed {
		if at.Before(a.failed[oldest]) {
			oldest = other
		}
	}
	delete(a.failed, oldest)
}

func (a *attempts) forgive(now time.Time) {
	maps.DeleteFunc(a.failed, func(_ login, at time.Time) bool { return now.Sub(at) >= throttleMemory })
	n := int(now.Sub(a.since) / throttleForgive)
	if n <= 0 || a.refused == 0 {
		return
	}
	a.refused = max(0, a.refused-n)
	a.since = a.since.Add(time.Duration(n) * throttleForgive)
}

// gapAfter returns the time between two attempts after a number of failures.
func gapAfter(refusals int) time.Duration {
	if refusals < throttleFree {
		return 0
	}
	return min(throttleGapMin<<(min(refusals, throttleRefusals)-throttleFree), throttleGapMax)
}
