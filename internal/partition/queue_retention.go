package partition

import (
	"cmp"
	"math"

	"galgo/internal/partition/queue"
)

// DeclaredQueues are the queues that the metadata has for the topic of a partition.
type DeclaredQueues interface {
	IDs(yield func(uint32) bool)
	// Lapses reports whether a queue stops holding back retention when it is idle, like a consumer group.
	Lapses(id uint32) bool
	// Creator returns the user who has created a queue.
	Creator(id uint32) uint32
}

// Only a scan tells whether a message has a time of delivery, so retention waits for the scans of all queues. A queue that cannot
// scan must not fill the disk: the wait ends if the scans pass no segment in scanWaitMax µs, or if a partition above its size
// limit grows by scanWaitBytes.
const (
	scanWaitMax   = 10 * 60 * 1e6
	scanWaitBytes = 64 << 20
)

// scanWait says since which uptime something waits for the scans below an offset. It is local to the replica.
type scanWait struct{ below, since uint64 }

// retentionWait is the wait of retention for scans.
type retentionWait struct {
	scanWait
	scanned uint64 // at the uptime since
	bytes   uint64 // the least that the partition has had during this wait and those right before it
}

// rewind is the lowest offset at which the ops up to op start a queue or make it seek.
type rewind struct{ op, offset uint64 }

// NoteQueueOp records that the op of a queue was appended to the replicated log with a number.
func (f *Frontier) NoteQueueOp(number uint64, op *queue.Op) {
	for i := range op.Steps {
		if s := &op.Steps[i]; s.Action == queue.Start || s.Action == queue.Seek {
			if f.rewind.op == 0 || s.From < f.rewind.offset {
				f.rewind.offset = s.From
			}
			f.rewind.op = number
		}
	}
}

// queueRetention has the rules by which the queues of a partition restrict its retention.
type queueRetention struct {
	*Machine
	rule *Retention
}

// upcoming returns the lowest offset at which a queue may be about to begin, or queue.End.
func (q queueRetention) upcoming() uint64 {
	if q.LacksQueue(q.rule.Queues) {
		return q.log.first()
	}
	if q.frontier.rewind.op > 0 {
		return max(q.frontier.rewind.offset, q.log.first())
	}
	return queue.End
}

// LacksQueue reports whether a queue has yet to start in this partition. declared may be nil.
func (m *Machine) LacksQueue(declared DeclaredQueues) bool {
	return declared != nil && lacksAny(&m.Queues, declared)
}

// lacksAny allocates for its loop, which partitions without queues must not pay.
func lacksAny(started *queue.Table, declared DeclaredQueues) bool {
	for id := range declared.IDs {
		if !started.Has(id) {
			return true
		}
	}
	return false
}

// held returns the offset from which backlogs hold back retention as the unread messages of consumers do.
func (q queueRetention) held() uint64 {
	held := q.upcoming()
	for id, p := range q.Queues.Progresses {
		if p.Begun < held && !q.hasLapsed(id, p) {
			held = p.Begun
		}
	}
	return held
}

func (q queueRetention) hasLapsed(id uint32, p queue.Progress) bool {
	return q.rule.Queues != nil && q.log.isNeglected(p.Begun, p.UsedAt, q.rule.Now) && q.rule.Queues.Lapses(id)
}

// scanned returns the offset below which all queues have scanned.
func (q queueRetention) scanned() uint64 {
	scanned := q.upcoming()
	for _, p := range q.Queues.Progresses {
		scanned = min(scanned, p.Scanned)
	}
	return scanned
}

// afterScans lowers the end of a truncation to what need not wait for scans.
func (q queueRetention) afterScans(below uint64) uint64 {
	below = min(below, q.Queues.ExpirableBelow())
	r, allowed := q.rule, q.scanned()
	if allowed >= below {
		return below
	}
	if r.Uptime >= q.scanWait.since+scanWaitMax {
		allowed = max(allowed, q.scanWait.below)
	}
	if q.log.store.Len() > 0 && r.Bytes > 0 && r.Bytes < math.MaxUint64-scanWaitBytes {
		excess := max(q.scanWait.bytes, r.Bytes) - r.Bytes // A limit that has just been lowered is no reason to hurry.
		allowed = max(allowed, q.farBeyond(r.Bytes+excess, r.Keep+excess-min(excess, q.log.store.At(0).Size)))
	}
	return min(below, allowed)
}

// farBeyond returns the end of the segments that exceed a size limit by scanWaitBytes.
func (q queueRetention) farBeyond(bytes, keep uint64) uint64 {
	return q.log.endOf(q.log.oversized(Retention{Bytes: bytes + scanWaitBytes, Keep: keep + scanWaitBytes}), math.MaxUint64)
}

// truncation returns the offset below which an OpTruncate should be proposed, or 0 if it would change nothing.
func (q queueRetention) truncation(below uint64) uint64 {
	if below = q.afterScans(below); q.Queues.ExpiredBelow() < below || q.unpinned(below) > 0 {
		return below
	}
	return 0
}

// unpinned returns the end of the segments below an offset that precede all pinned messages, or 0.
func (q queueRetention) unpinned(below uint64) uint64 {
	_, pinned := q.Queues.Floors()
	return q.log.before(below, pinned)
}

// AwaitScans begins or ends the waits for scans, and reports whether retention must go on when the queues have changed.
func (m *Machine) AwaitScans(r Retention) bool {
	scanned := queueRetention{m, &r}.scanned()
	m.compactionWait.update(scanned, m.SealedBelow(), r.Uptime)
	if scanned == queue.End {
		m.scanWait = retentionWait{}
		return false
	}
	below, _ := m.released(&r)
	w, store := &m.scanWait, m.log.store
	w.bytes = min(cmp.Or(w.bytes, store.Bytes()), store.Bytes())
	switch {
	case scanned >= below:
		*w = retentionWait{}
	case scanned >= w.below:
		w.scanWait, w.scanned = scanWait{below, r.Uptime}, scanned
	case scanned > w.scanned && (w.scanned < m.log.first() || store.Find(scanned) > store.Find(w.scanned)):
		w.since, w.scanned = r.Uptime, scanned
	}
	return m.scanWait.below > 0 || m.Queues.ExpirableBelow() < below
}
