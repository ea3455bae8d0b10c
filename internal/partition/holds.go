package partition

import (
	"math"

	"galgo"
	"galgo/internal/partition/queue"
)

// This file is the one answer to "which messages must stay?". Each holder needs the messages from some offset on, and binds some
// of the ways in which messages go. Whatever removes messages asks holds.from, and so does the status. A new kind of holder needs a
// row in binds and a case in holds.of.

// removal is a way in which messages leave a partition, or a step of one.
type removal uint16

const (
	byLimit      removal = 1 << iota // A limit of age or size selects segments.
	byHeldLimit                      // It is a limit that waits for readers.
	byProposal                       // That is checked again when the truncation enters the log, behind other ops.
	byExpiry                         // The queues give up their backlog, for a truncation or for thinning.
	byTruncation                     // The primary asks all replicas to drop segments.
	byDrop                           // A replica drops them, when it applies that.
	byRequest                        // Somebody deletes the oldest segments. This waits even for idle readers.
	byThinning
	byCompaction
	byNewPass  // Compaction is planned.
	byEviction // The cold tier frees the disk, and is not short of space.
)

// holder is a reason to keep messages.
type holder uint8

const (
	storedOffsets   holder = iota // have not processed them; the partition stores their offsets
	declaredGroups                // the same for groups whose offsets the metadata stores, or that have none here
	rewinds                       // the same for offsets that are in the log, but not applied
	backlogs                      // a queue has yet to hand them out
	beginningQueues               // a queue is about to start or to seek there
	unexpiredJobs                 // a queue has yet to give them up
	pinnedJobs                    // they are leased, delayed, retried or dead
	retentionScans                // a queue has not looked for their times of delivery; yields after a while
	compactionScans               // the same, with the wait of compaction
	openTransactions
	mirrorSource  // the source of a mirror has them; yields where it has thinned
	sourceRemains // the source of a mirror has some of them
	takeoverPoint // a promotion may hide them, so they must not replace older messages
	holderCount
)

var binds = [holderCount]removal{
	storedOffsets:    byHeldLimit | byProposal | byRequest,
	declaredGroups:   byHeldLimit | byProposal,
	rewinds:          byProposal,
	backlogs:         byHeldLimit | byProposal | byRequest | byEviction,
	beginningQueues:  byHeldLimit | byProposal,
	unexpiredJobs:    byThinning,
	pinnedJobs:       byDrop | byRequest, // A rewrite spares them one by one.
	retentionScans:   byExpiry,
	compactionScans:  byCompaction,
	openTransactions: byThinning | byCompaction,
	mirrorSource:     byLimit,
	sourceRemains:    byTruncation,
	takeoverPoint:    byNewPass,
}

// waitsForIdle are the removals to which a holder does not yield when it has been idle for offsetExpiry.
const waitsForIdle = byRequest | byEviction

// hold is what one consumer, queue or other holder needs.
type hold struct {
	from uint64 // queue.End if it needs nothing
	idle bool

	// These name a consumer or a queue.
	kind   galgo.ConsumerKind
	key    uint32
	offset uint64 // stored by a consumer
}

// holds are those of a partition under the rules of its topic. byDrop, byRequest and byEviction need no rule.
type holds struct {
	*Machine
	rule *Retention
}

// from returns the lowest offset that a removal must leave, or queue.End.
func (h holds) from(by removal) uint64 {
	lowest := uint64(queue.End)
	for who := range holderCount {
		if binds[who]&by == 0 {
			continue
		}
		h.of(who, func(x hold) {
			if !x.idle || by&waitsForIdle != 0 {
				lowest = min(lowest, x.from)
			}
		})
	}
	return lowest
}

// lower returns the end of those segments below an offset that a removal may take whole, or 0.
func (h holds) lower(below uint64, by removal) uint64 { return h.log.before(below, h.from(by)) }

// of visits the holds of one kind.
func (h holds) of(who holder, visit func(hold)) {
	switch who {
	case storedOffsets:
		for _, s := range h.consumers.sorted {
			visit(h.ofConsumer(s))
		}
	case declaredGroups:
		h.ofGroups(visit)
	case rewinds:
		for _, offset := range h.frontier.stores {
			visit(hold{from: h.after(offset)})
		}
	case backlogs:
		for id, p := range h.Queues.Progresses {
			visit(hold{from: p.Begun, idle: h.hasLapsed(id, p), kind: galgo.ConsumerGroup, key: id})
		}
	case beginningQueues:
		visit(hold{from: h.upcoming()})
	case unexpiredJobs:
		visit(hold{from: h.Queues.ExpiredBelow()})
	case pinnedJobs:
		visit(hold{from: h.Queues.FirstPinned()})
	case retentionScans:
		visit(hold{from: min(h.unscannedForRetention(), h.Queues.ExpirableBelow())})
	case compactionScans:
		visit(hold{from: h.unscannedForCompaction()})
	case openTransactions:
		visit(hold{from: h.Transactions.stable()})
	case mirrorSource:
		if h.rule.Mirrored {
			visit(hold{from: max(h.log.sourceFirst.Load(), h.remains().thinnedBelow())})
		}
	case sourceRemains: // The op cannot spare them, because only the primary knows them.
		if h.rule.Mirrored {
			visit(hold{from: max(h.log.sourceFirst.Load(), h.log.deletedBelow)})
		}
	case takeoverPoint:
		if h.keepsPoint() {
			visit(hold{from: h.rule.Point.Stable})
		}
	}
}

// ofConsumer returns the hold of a stored offset. A consumer is idle if it has left messages unread for offsetExpiry without
// storing its offset. Time during which it had nothing to read does not count.
func (h holds) ofConsumer(s storedOffset) hold {
	x := hold{from: h.after(s.offset), kind: s.kind, key: s.key, offset: s.offset}
	if s.kind == galgo.ConsumerExternal { // It never holds back anything.
		x.from, x.idle = queue.End, true
	} else if h.rule != nil && h.rule.expires(s) {
		x.idle = h.log.isNeglected(x.from, s.stored, h.rule.Now)
	}
	return x
}

// ofGroups visits the groups for which the partition stores no offset. One that has none anywhere needs all messages.
func (h holds) ofGroups(visit func(hold)) {
	if h.rule.Groups == nil {
		return
	}
	for g := range h.rule.Groups.All {
		x := hold{from: h.Transactions.aborted.Skip(g.Next), idle: g.Idle, kind: galgo.ConsumerGroup, key: g.ID, offset: g.Next - 1} // 0 wraps to NoOffset.
		if !g.Coordinated {
			if _, stored := h.consumers.get(galgo.ConsumerGroup, g.ID); stored {
				continue
			}
			x.idle = h.rule.GroupsExpire && h.log.isNeglected(x.from, max(g.BegunAt, 1), h.rule.Now)
		}
		visit(x)
	}
}

// after returns the first offset that a consumer needs, given the last that it has processed.
func (h holds) after(processed uint64) uint64 {
	if processed == math.MaxUint64 {
		return queue.End
	}
	return h.Transactions.aborted.Skip(processed + 1) // It never gets aborted messages.
}

func (h holds) hasLapsed(id uint32, p queue.Progress) bool {
	r := h.rule
	return r != nil && r.Queues != nil && h.log.isNeglected(p.Begun, p.UsedAt, r.Now) && r.Queues.Lapses(id)
}
