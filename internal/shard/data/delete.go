package data

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/vsr"
)

// deleter carries out the deletions within a partition: purges, truncations, and the removal of the offsets of deleted
// consumer groups. The metadata decides them, and whichever node is the partition's primary proposes them.
type deleter struct {
	groupDeleted  func(partition vsr.GroupID, group uint32) bool // see Config
	metadataSound func() bool
	levelHas      func(schema.Capability) bool
}

// deletions is the deleter's state for one group.
type deletions struct {
	truncated       uint64 // offset below which the truncation in flight drops segments; 0 if there is none
	sweeping        bool   // deleted consumer groups may have left offsets or fences
	offsetDeletions int    // deletions of those in flight
	postponed       bool   // the last turn has left a deletion undone, because the metadata is in question
}

// mayDelete reports whether this node may propose the deletions that its metadata calls for.
func (dl *deleter) mayDelete(g *dataGroup) bool {
	if !g.replica.Core().Serving() {
		return false
	}
	g.postponed = dl.metadataSound != nil && !dl.metadataSound()
	return !g.postponed
}

// Truncate drops the segments of a partition that the bound selects, except those that a consumer
// has yet to read. It calls done once the truncation is applied on this node. The bound refers to
// the given purge generation, so a later purge makes it obsolete.
func (d *Shard) Truncate(id vsr.GroupID, generation uint64, bound partition.Bound, done func()) {
	g := d.groups.byID[id]
	if g == nil || g.gone || generation < g.spec.PurgeGeneration {
		done()
		return
	}
	g.spec.Deleted = g.spec.Deleted.Max(bound)
	d.await(g, func() bool { return g.hasDeleted(generation, bound) }, done)
}

// hasDeleted reports whether the replica has applied a purge, and a truncation after it.
func (g *dataGroup) hasDeleted(generation uint64, bound partition.Bound) bool {
	if g.machine.Generation() != generation {
		return g.machine.Generation() > generation
	}
	// A group of one never lags. Messages that it lacks were lost in a power failure and will
	// not arrive.
	lags := !g.replica.Alone() && g.machine.Before(bound)
	return !lags && g.machine.Bounded(bound, g.sync) == 0
}

// truncate queues the latest truncation from the metadata if this node is the primary and there are
// segments to drop. It ignores the limit of the queue.
func (dl *deleter) truncate(g *dataGroup, rt *retention) {
	if g.spec.Deleted == (partition.Bound{}) {
		return // the common case, which must be cheap
	}
	below, generation := g.machine.Bounded(g.spec.Deleted, g.sync), g.spec.PurgeGeneration
	if below <= g.truncated || g.machine.Generation() != generation || !dl.mayDelete(g) {
		return
	}
	g.takeOver()
	g.queueTruncation(generation, below, 0, partition.Retention{Queues: rt.limitsOf(g).Queues})
}

// queueTruncation queues the removal of the segments below an offset. If a consumer rewinds before
// the op is proposed, the segments that it needs are kept, except those below forced; see
// partition.Machine.Droppable.
func (g *dataGroup) queueTruncation(generation, below, forced uint64, r partition.Retention) {
	g.truncated = below
	over := func() { g.truncated = 0 }
	g.queue = append(g.queue, queuedRequest{
		afterPins: true, // The pins of a seek in flight may be too many for one op.
		admit: func(ts uint64) (vsr.Request, bool) {
			left := uint64(0)
			if g.machine.Frontier().Generation() == generation {
				left = g.machine.Droppable(below, forced, r)
			}
			if left == 0 {
				g.limits.recheckAt = max(g.limits.recheckAt, g.machine.Arrived()+1) // otherwise this turn would queue it again
				over()
				return vsr.Request{}, false
			}
			return vsr.Request{Operation: partition.OpTruncate, Timestamp: ts, Body: partition.AppendTruncate(nil, left-1)}, true
		},
		done:   func(*vsr.Prepare, partition.Result) { over() },
		refuse: func(galgo.Code) { over() },
	})
}

// Oldest returns a bound that covers the n oldest segments of a partition, and its purge
// generation. It returns false if the group is unknown or not readable.
func (d *Shard) Oldest(id vsr.GroupID, n int) (generation uint64, b partition.Bound, ok bool) {
	g := d.groups.byID[id]
	if g == nil || !g.readable() {
		return 0, partition.Bound{}, false
	}
	return g.machine.Generation(), g.machine.Oldest(n), true
}

// ForgetGroup removes the offsets of a deleted consumer group from a partition. It calls done once
// the removal is applied on this node.
func (d *Shard) ForgetGroup(id vsr.GroupID, key uint32, done func()) {
	g := d.groups.byID[id]
	if g == nil || g.gone {
		done()
		return
	}
	g.sweeping = true
	d.await(g, func() bool { return !g.machine.KnowsGroup(key) }, done)
}

// Sweep makes every group look for offsets of deleted consumer groups. Call it after a peer's
// snapshot has replaced the metadata, because this node has then missed the individual deletions.
func (d *Shard) Sweep() {
	for _, g := range d.groups.sorted {
		g.sweeping = true
		if g.replica.Core().IsPrimary() { // any other group gets a turn when it becomes the primary
			d.groups.activate(g)
		}
	}
}

// sweepOffsets queues the removal of the offsets and fences of deleted consumer groups if this node
// is the primary. A crash, a view change or a commit that raced with the deletion can leave them
// behind. Consumer group ids are never reused, so removing them is always safe.
func (dl *deleter) sweepOffsets(g *dataGroup) {
	if !g.sweeping || g.offsetDeletions > 0 || !dl.mayDelete(g) {
		return
	}
	g.sweeping = false
	for _, key := range g.machine.KnownGroups() {
		if dl.consumerGroupDeleted(g, key) {
			g.takeOver()
			g.queueOffsetDeletion(key)
		}
	}
}

func (dl *deleter) consumerGroupDeleted(g *dataGroup, key uint32) bool {
	return dl.groupDeleted != nil && dl.groupDeleted(g.spec.ID, key)
}

func (g *dataGroup) queueOffsetDeletion(key uint32) {
	g.offsetDeletions++
	over := func() {
		g.offsetDeletions = max(0, g.offsetDeletions-1)
		g.sweeping = true // the next sweep retries a refused deletion
	}
	body := partition.DeleteOffset{Kind: galgo.ConsumerGroup, Key: key, OwnerEpoch: partition.GroupDeleted}.Append(nil)
	g.queue = append(g.queue, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			return vsr.Request{Operation: partition.OpDeleteOffset, Timestamp: ts, Body: body}, true
		},
		done:   func(*vsr.Prepare, partition.Result) { over() },
		refuse: func(galgo.Code) { over() },
	})
}

// noteWritten schedules a sweep if an applied op concerns a consumer group that has been deleted.
// That includes a refused op, which can still leave a fence.
func (dl *deleter) noteWritten(g *dataGroup, p *vsr.Prepare) {
	if key, ok := groupOf(p); ok && dl.consumerGroupDeleted(g, key) {
		g.sweeping = true
	}
}

// groupOf returns the consumer group for which an op may store an offset or a fence, or its queue.
func groupOf(p *vsr.Prepare) (key uint32, ok bool) {
	switch p.Operation {
	case partition.OpStoreOffset:
		s, err := partition.DecodeStoreOffset(p.Body)
		return s.Key, err == nil && s.Kind == galgo.ConsumerGroup
	case partition.OpDeleteOffset:
		o, err := partition.DecodeDeleteOffset(p.Body)
		return o.Key, err == nil && o.Kind == galgo.ConsumerGroup
	case partition.OpQueue:
		return queue.IDOf(p.Body), true
	case partition.OpFence:
		c, err := partition.DecodeFence(p.Body)
		return c.Key, err == nil
	}
	return 0, false
}

// Purge deletes all messages of a partition. It calls done once the purge is applied on this node,
// or immediately if the purge of that generation was applied earlier.
func (d *Shard) Purge(id vsr.GroupID, generation uint64, done func()) {
	g := d.groups.byID[id]
	if g == nil || g.gone {
		done()
		return
	}
	if generation > g.spec.PurgeGeneration { // even if the purge op has been applied already, because truncate relies on the spec
		g.spec.PurgeGeneration, g.spec.Deleted = generation, partition.Bound{}
	}
	d.await(g, func() bool { return g.machine.Generation() >= generation }, done)
	d.deleter.purge(g)
}

// purge queues the latest purge from the metadata if this node is the primary. The purge follows
// the requests that are already queued, and ignores the limit of the queue. This also catches up on
// a purge that a crash kept out of the WAL.
func (dl *deleter) purge(g *dataGroup) {
	generation := g.spec.PurgeGeneration
	if generation <= g.machine.Generation() || generation <= g.purged || !dl.mayDelete(g) {
		return
	}
	g.takeOver()
	g.purged = generation
	if generation <= g.machine.Frontier().Generation() {
		return
	}
	undone := func(galgo.Code) { g.purged = 0 }
	g.queue = append(g.queue, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			g.machine.Frontier().NotePurge(generation)
			purge := partition.Purge{Generation: generation, Recorded: dl.levelHas(schema.ReportedLosses)}
			return vsr.Request{Operation: partition.OpPurgeMessages, Timestamp: ts, Body: purge.Append(nil)}, true
		},
		refuse: undone, kind: barrierRequest,
	})
}

// waitingCall is a callback that waits until a deletion has been applied on this node.
type waitingCall struct {
	happened func() bool
	done     func()
	refuse   func(galgo.Code) // set for a client's request, which refuseQueue fails
}

// await calls done once applied returns true, or the node reads the partition from other nodes. The replica may then be
// hours behind, so the caller asks those.
func (d *Shard) await(g *dataGroup, applied func() bool, done func()) {
	happened := func() bool { return applied() || d.cfg.IsRemote != nil && d.cfg.IsRemote(uint64(g.spec.ID)) }
	if happened() {
		done()
		return
	}
	g.waiting = append(g.waiting, waitingCall{happened: happened, done: done})
	d.groups.activate(g)
}

// runWaiting runs the callbacks whose condition holds. With all, it runs every callback.
func (g *dataGroup) runWaiting(all bool) {
	if len(g.waiting) == 0 {
		return
	}
	var done []func()
	kept := g.waiting[:0]
	for _, w := range g.waiting {
		if all || w.happened() {
			done = append(done, w.done)
		} else {
			kept = append(kept, w)
		}
	}
	clear(g.waiting[len(kept):])
	g.waiting = kept
	for _, f := range done {
		f()
	}
}
