package payload

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// Limits of lookups. Any producer chooses the ids in its values.
const (
	lookupTime = 5 * time.Second // for a schema with its references
	lookupsMax = 16              // at a time
	// Failures are remembered until the end of a period. A topic that has had failuresMax of them in it causes no
	// further lookups, so that it takes none from other topics.
	period      = 15 * time.Second
	failuresMax = 10
	outagePause = 5 * time.Second // without requests, after the registry as a whole has failed
	cacheMax    = 8 << 20         // bytes of schema text
	entryMin    = 2 << 10         // what a schema counts for at least
)

var (
	errPending      = errors.New("the schema registry has not answered yet; read again")
	errBusy         = fmt.Errorf("%d other schemas are being looked up; read again", lookupsMax)
	errManyFailures = fmt.Errorf("not looked up, because %d lookups for this topic have failed in the last %v", failuresMax, period)
)

// registry caches the schemas of a registry by subject and id, because each context has its own ids. An id
// never changes its schema, so entries do not expire.
type registry struct {
	client  *registryClient
	timeout time.Duration

	mu        sync.Mutex
	cached    map[Ref]*lookup
	size      int // of cached
	running   map[Ref]*lookup
	periodEnd time.Time
	failed    map[Ref]error  // in this period
	failures  map[string]int // in this period, by subject, so that keys do not stop the lookups for values
	outage    error
	outageEnd time.Time
}

// lookup is the search for one schema. It outlives a reader that stops waiting, so that the next one finds the schema.
type lookup struct {
	begun  time.Time
	done   chan struct{} // closed once the fields below are set
	schema schema
	size   int
	err    error
}

func newRegistry(settings Registry) (*registry, error) {
	client, err := newRegistryClient(settings)
	if err != nil {
		return nil, err
	}
	return &registry{client: client, timeout: settings.Timeout, cached: map[Ref]*lookup{}, running: map[Ref]*lookup{}}, nil
}

type beforeWaitKey struct{}

// WithBeforeWait returns a context with which decoding calls f before it waits for the registry.
func WithBeforeWait(ctx context.Context, f func()) context.Context {
	return context.WithValue(ctx, beforeWaitKey{}, f)
}

func beforeWait(ctx context.Context) {
	if f, ok := ctx.Value(beforeWaitKey{}).(func()); ok {
		f()
	}
}

func (r *registry) schema(ctx context.Context, ref Ref) (schema, error) {
	l, err := r.find(ref)
	if err != nil {
		return nil, err
	}
	select {
	case <-l.done:
		return l.schema, l.err
	default:
	}
	if r.timeout > 0 && time.Since(l.begun) >= r.timeout {
		return nil, errPending
	}
	beforeWait(ctx)
	var expired <-chan time.Time
	if r.timeout > 0 {
		expired = time.After(r.timeout - time.Since(l.begun))
	}
	select {
	case <-l.done:
		return l.schema, l.err
	case <-expired:
		return nil, errPending
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// find returns the lookup of an id, and starts it if the limits allow.
func (r *registry) find(ref Ref) (*lookup, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.cached[ref]; l != nil {
		return l, nil
	}
	now := time.Now()
	if now.After(r.periodEnd) {
		r.periodEnd, r.failed, r.failures = now.Add(period), map[Ref]error{}, map[string]int{}
	}
	switch {
	case r.running[ref] != nil:
		return r.running[ref], nil
	case r.failed[ref] != nil:
		return nil, r.failed[ref]
	case now.Before(r.outageEnd):
		return nil, r.outage
	case r.failures[ref.Subject()] >= failuresMax:
		return nil, errManyFailures
	case len(r.running) >= lookupsMax:
		return nil, errBusy
	}
	l := &lookup{begun: now, done: make(chan struct{})}
	r.running[ref] = l
	go r.run(ref, l)
	return l, nil
}

func (r *registry) run(ref Ref, l *lookup) {
	defer close(l.done)
	defer r.finish(ref, l)
	defer func() {
		if p := recover(); p != nil { // A parser's bug must not let a schema end the process.
			l.err = brief(fmt.Errorf("the parser of the schema failed: %v", p))
		}
	}()
	ctx, cancel := context.WithTimeout(context.Background(), lookupTime)
	defer cancel()
	l.schema, l.size, l.err = r.client.lookUp(ctx, ref, false)
}

func (r *registry) finish(ref Ref, l *lookup) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.running, ref)
	if outage, ok := errors.AsType[outageError](l.err); ok && !outage.partial {
		r.outage, r.outageEnd = l.err, time.Now().Add(outagePause)
		return
	}
	if l.err != nil {
		r.failed[ref] = l.err
		r.failures[ref.Subject()]++
		return
	}
	l.size = max(l.size, entryMin)
	for other, evicted := range r.cached { // in random order
		if r.size+l.size <= cacheMax {
			break
		}
		r.size -= evicted.size
		delete(r.cached, other)
	}
	r.cached[ref], r.size = l, r.size+l.size
}
