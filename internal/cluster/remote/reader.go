package remote

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/backend"
	"galgo/internal/partition"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const (
	// retryTimeout is how long a read is retried while members refuse it. A local read waits as long for its replica.
	retryTimeout = time.Second
	// The pause after all members have refused a read doubles from pauseMin to pauseMax.
	pauseMin = 2 * time.Millisecond
	pauseMax = 250 * time.Millisecond
)

// Reader implements backend.Remote.
type Reader struct {
	o       Options
	server  *Server // for a replica that begins to serve on this node while a read is under way
	stopped atomic.Bool

	mu       sync.Mutex // No callback runs while it is held.
	copies   map[uint64]*partitionCopy
	links    [membership.NodesMax]link
	watching int // copies that have a watch at another node
}

// purpose decides when a read ends.
type purpose uint8

const (
	forClient   purpose = iota // when it is served, after retryTimeout, or when no member responds
	forRefresh                 // when it is served, or all members have been asked
	forLeader                  // when a member names the primary, or all have been asked
	forDeletion                // when it is served
)

// read is a backend.Read over all its attempts. One goroutine has it at a time.
type read struct {
	backend.Read
	purpose purpose
	done    func(backend.ReadResult)

	progress backend.Progress // that the current attempt proves
	granted  int              // its part of a link's window
	until    time.Time
	pause    time.Duration
	// A round asks each member once.
	asked     membership.NodeSet
	responded bool
}

// Stop ends all retries.
func (r *Reader) Stop() { r.stopped.Store(true) }

// Read implements backend.Remote.
func (r *Reader) Read(what backend.Read, done func(backend.ReadResult)) {
	r.start(&read{Read: what, done: done})
}

// AwaitDeletions implements backend.Remote.
func (r *Reader) AwaitDeletions(what backend.Read, done func()) {
	r.start(&read{Read: what, purpose: forDeletion, done: func(backend.ReadResult) {
		if _, exists := r.o.Local.Progress(what.Group); !exists || !r.stopped.Load() {
			done()
		}
	}})
}

func (r *Reader) start(q *read) {
	q.until = r.o.Clock.Now().Add(retryTimeout)
	r.attempt(q)
}

// attempt sends a read to the next member. After the last one it ends the read, or begins another round.
func (r *Reader) attempt(q *read) {
	progress, exists := r.o.Local.Progress(q.Group)
	if !exists || r.stopped.Load() {
		q.done(backend.ReadResult{})
		return
	}
	q.progress, q.After = progress, progress
	r.mu.Lock()
	c := r.copyOf(q.Group)
	if c.proven.Generation == progress.Generation && c.proven.Deleted == progress.Deleted {
		// The op covers that truncation. The member's own test would fail again whenever a consumer frees more segments.
		q.After.Deleted = partition.Bound{}
	}
	primary := c.primary
	r.mu.Unlock()
	switch to, ok := r.choose(q, primary); {
	case ok:
		q.asked = q.asked.With(to)
		r.send(to, q)
	case q.purpose == forDeletion || q.purpose == forClient && q.responded && r.o.Clock.Now().Before(q.until):
		q.asked, q.responded, q.pause = membership.NodeSet{}, false, min(max(2*q.pause, pauseMin), pauseMax)
		r.o.Clock.AfterFunc(q.pause, func() { r.attempt(q) })
	default:
		q.done(backend.ReadResult{})
	}
}

// choose returns a node that has not been asked in this round. The primary comes first, because it is never behind. It may
// be missing from the members, whose list may be outdated. Nodes that do not respond to probes come last.
func (r *Reader) choose(q *read, primary partition.Primary) (_ membership.NodeID, ok bool) {
	local := r.o.Local
	if !q.asked.Has(r.o.Self) && local.Serves(q.Group) {
		return r.o.Self, true
	}
	if r.o.Connectivity.Isolated() {
		return 0, false
	}
	left := membership.Everyone.Minus(q.asked).Without(r.o.Self)
	if primary.Known && left.Has(primary.Node) && r.o.Connectivity.Responsive(primary.Node) {
		return primary.Node, true
	}
	members := local.MembersOf(local.View(), q.Group)
	for _, responsive := range [...]bool{true, false} {
		for node := range members.Ranking(vsr.GroupID(q.Group)) {
			if left.Has(node) && r.o.Connectivity.Responsive(node) == responsive && (responsive || !q.responded) {
				return node, true
			}
		}
	}
	return 0, false
}

// finish takes the result of an attempt, which is nil without a response.
func (r *Reader) finish(q *read, from membership.NodeID, result *backend.ReadResult) {
	q.responded = q.responded || result != nil
	result = cmp.Or(result, &backend.ReadResult{})
	r.learn(q, from, result)
	if result.Outcome == backend.ReadServed && q.purpose != forLeader || q.purpose == forLeader && r.namesPrimary(from, result) {
		q.done(*result)
	} else {
		r.attempt(q)
	}
}

// namesPrimary reports whether a result says which node is the primary. Only this node knows whether it is.
func (r *Reader) namesPrimary(from membership.NodeID, result *backend.ReadResult) bool {
	p := result.Stats.Primary
	return p.Known && (p.Node != r.o.Self || from == r.o.Self)
}
