package feed

import (
	"slices"
	"sync/atomic"

	"galgo/internal/metadata"
)

// Capacity is how many records a node keeps. Members and sessions are activity, and all other groups are resources.
type Capacity struct{ Resources, Activity int }

const (
	activity = Groups(1<<(Members-1) | 1<<(Sessions-1))
	// budgetBytes bounds the records of resources, and again those of activity.
	budgetBytes = 128 << 20
	// identitiesMax is the number of recent ops for which the checksum of a cursor can be verified.
	identitiesMax = 1 << 16
)

// Log applies ops to a state machine and keeps their records. Snapshot is safe for concurrent use; the other methods
// belong to the goroutine that owns the state machine.
type Log struct {
	capacity  Capacity
	machine   *metadata.Machine
	history   history
	published atomic.Pointer[Snapshot]
}

// history is what a log holds. Its slices only grow at the end and shrink at the start, so a copy of it never changes.
type history struct {
	queues     [Sessions + 1]queue // by group
	head       uint64              // the last op
	identities [][16]byte          // of the most recent ops, up to head
}

// queue holds the records of one group, oldest first.
type queue struct {
	records []*Record
	bytes   int
	// dropped is the size of the evicted records that the array of the slice may still refer to.
	dropped int
	// The queue has every record after floor, and so every record of a time above floorTime.
	floor     Position
	floorTime uint64
}

// NewLog returns a log that can be used after Restart.
func NewLog(c Capacity) *Log { return &Log{capacity: c} }

// Restart drops all records, and continues with a state machine that is new or was loaded from a snapshot. identity and
// timestamp are those of its last op.
func (l *Log) Restart(m *metadata.Machine, identity [16]byte, timestamp uint64) {
	head := m.View().Op()
	l.machine, l.history = m, history{head: head, identities: [][16]byte{identity}}
	for g := range AllGroups.all() {
		l.history.queues[g] = queue{floor: endOf(head, identity), floorTime: timestamp}
	}
	l.Publish()
}

// Apply applies the next op to the state machine, and adds its records. identity is the hash of its prepare.
func (l *Log) Apply(identity [16]byte, in metadata.Input) metadata.Output {
	out, diff := l.machine.ApplyWithDiff(in)
	h := &l.history
	h.head = in.Op
	h.identities = append(h.identities[max(0, len(h.identities)+1-identitiesMax):], identity)

	in.Operation = metadata.OperationOf(in.Operation, in.Body)
	d := deriver{Diff: diff, in: &in}
	actor, hasActor := d.actor()
	at := Position{Op: in.Op, Checksum: identity}
	d.emit = func(kind Kind, s subject) {
		l.add(&Record{Position: at, Timestamp: in.Timestamp, Actor: actor, HasActor: hasActor, Kind: kind, subject: s})
		at.Ordinal++
	}
	d.derive()
	return out
}

// add stores a record, and evicts others until its budget is kept. The group that uses most of the budget loses its oldest
// record, so a client that creates tokens or consumer groups in a loop cannot push out the changes of streams and users.
func (l *Log) add(r *Record) {
	group := r.Kind.Group()
	q := &l.history.queues[group]
	q.records, q.bytes = append(q.records, r), q.bytes+r.subject.size()

	budget, countMax := activity, l.capacity.Activity
	if !activity.has(group) {
		budget, countMax = ^activity, l.capacity.Resources
	}
	l.shrink(budget, countMax, func(q *queue) int { return len(q.records) })
	l.shrink(budget, budgetBytes, func(q *queue) int { return q.bytes })
}

func (l *Log) shrink(budget Groups, limit int, usage func(*queue) int) {
	for {
		var largest *queue
		total := 0
		for g := range budget.all() {
			q := &l.history.queues[g]
			total += usage(q)
			if largest == nil || usage(q) > usage(largest) {
				largest = q
			}
		}
		if total <= limit {
			return
		}
		largest.evict()
	}
}

func (q *queue) evict() {
	r := q.records[0]
	size := r.subject.size()
	q.records, q.floor, q.floorTime = q.records[1:], r.Position, r.Timestamp
	q.bytes, q.dropped = q.bytes-size, q.dropped+size
	if q.dropped > q.bytes/8 { // Snapshots may read the array, so its evicted entries cannot be cleared.
		q.records, q.dropped = slices.Clone(q.records), 0
	}
}

// Publish makes the applied ops visible in Snapshot.
func (l *Log) Publish() { l.published.Store(&Snapshot{l.history, l.machine.View()}) }

// Snapshot returns the records and the state as of the last Publish.
func (l *Log) Snapshot() *Snapshot { return l.published.Load() }
