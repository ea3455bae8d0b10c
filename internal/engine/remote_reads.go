package engine

import (
	"math"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
)

// mustRefuseReads reports whether the caller may have looked up the group and its permission in outdated metadata, or
// the partition is being restored. It would then show a wrong end and no stored offsets.
func (l *Locator) mustRefuseReads(group uint64) bool {
	return l.engine.meta.Revalidating() || l.engine.View().IsRestoringGroup(group)
}

// read has another node serve a read.
func (l *Locator) read(r backend.Read, done func(backend.ReadResult)) {
	if l.mustRefuseReads(r.Group) {
		done(backend.ReadResult{})
		return
	}
	l.reader().Read(r, done)
}

func (l *Locator) poll(req backend.PollRequest, done func(backend.PollReply)) {
	req.SkipRemains = req.SkipRemains && l.engine.View().Level().Has(schema.ReportedLosses) // The previous release refuses the flag.
	read := backend.Read{What: backend.ReadMessages, PollRequest: req}
	if req.SkipsOlder && l.engine.View().Level().Has(schema.IndexedTimes) {
		read.What, read.Value = backend.ReadTimes, uint64(req.NotBefore)
	}
	l.read(read, func(r backend.ReadResult) {
		p, exists := l.engine.View().PartitionOf(req.Group)
		if !exists || r.Outcome != backend.ReadServed {
			done(backend.PollReply{Code: galgo.CodeTransientNotAccepted})
			return
		}
		if req.SkipsOlder && read.What != backend.ReadTimes { // The previous release has no index, so any message may have the time.
			r.Messages.Times = partition.TimeRange{From: req.Strategy.Value, To: r.Stats.HighWatermark(), Passed: math.MinInt64}
		}
		plan := req.Plan
		plan.Receive(req.Group, r.Messages)
		plan.Partition, plan.Current, plan.Generation, plan.End = p.ID, r.Stats.CurrentOffset, r.Stats.Generation, r.Stats.EndOffset
		plan.Beyond = r.Stats.Beyond
		done(backend.PollReply{Code: r.Code})
	})
}

func (l *Locator) offset(group uint64, kind galgo.ConsumerKind, key uint32, done func(partition.OffsetReply)) {
	l.read(backend.Read{What: backend.ReadOffset, PollRequest: backend.PollRequest{Group: group, Kind: kind, Key: key}}, func(r backend.ReadResult) {
		if r.Outcome != backend.ReadServed {
			done(partition.OffsetReply{Code: galgo.CodeTransientNotAccepted})
			return
		}
		done(partition.OffsetReply{Found: r.Found, Stored: r.Stored, Missed: r.Missed, Current: r.Stats.CurrentOffset, Op: r.Stats.Applied})
	})
}

func (l *Locator) consumers(group uint64, done func([]partition.Consumer, bool)) {
	read := backend.Read{What: backend.ReadConsumers, PollRequest: backend.PollRequest{Group: group}, Value: l.engine.View().Op()}
	l.read(read, func(r backend.ReadResult) { done(r.Consumers, r.Outcome == backend.ReadServed) })
}

// oldest is data.Shard.Oldest at a replica that serves the partition.
func (l *Locator) oldest(group uint64, segments int, done func(generation uint64, b partition.Bound, ok bool)) {
	if !l.IsRemote(group) {
		l.engine.onData(group, func(d *data.Shard) { done(d.Oldest(vsr.GroupID(group), segments)) }, func() { done(0, partition.Bound{}, false) })
		return
	}
	l.read(backend.Read{What: backend.ReadOldest, PollRequest: backend.PollRequest{Group: group}, Value: uint64(segments)}, func(r backend.ReadResult) {
		done(r.Stats.Generation, r.Oldest, r.Outcome == backend.ReadServed)
	})
}

// afterPurges returns the function to call once the local replica, if there is one, has applied the purges and
// truncations of a partition. It calls done, but without a replica only once the partition has committed them.
func (l *Locator) afterPurges(group uint64, done func()) func() {
	return l.afterDeletions(backend.Read{What: backend.ReadStats, PollRequest: backend.PollRequest{Group: group}}, done)
}

// afterForgetting is afterPurges for the removal of a consumer group's offsets.
func (l *Locator) afterForgetting(group uint64, key uint32, done func()) func() {
	return l.afterDeletions(backend.Read{What: backend.ReadForgotten, PollRequest: backend.PollRequest{Group: group, Key: key}}, done)
}

func (l *Locator) afterDeletions(r backend.Read, done func()) func() {
	return func() {
		if !l.mayLack() { // only now, because the level may have risen while the local replica was waited for
			done()
			return
		}
		l.whenConnected(func() {
			if l.IsRemote(r.Group) {
				l.reader().AwaitDeletions(r, done)
			} else {
				done()
			}
		})
	}
}

// catchUpPurges calls done once the partitions of which this node is no member have committed the purges and truncations
// in its metadata.
func (l *Locator) catchUpPurges(done func()) {
	var groups []uint64
	if view := l.engine.View(); l.mayLack() {
		for p := range view.AllPartitions() {
			if (p.PurgeGeneration > 0 || p.DeletedBelow > 0) && !l.isMember(view, p.Group) {
				groups = append(groups, p.Group)
			}
		}
	}
	done = countdown(len(groups)+1, done)
	for _, group := range groups {
		l.afterPurges(group, done)()
	}
	done()
}

// Serve runs a read of another node's client at the local replica, and never waits for the replica to catch up. A poll is
// only planned, in r.Plan. done runs on the event loop.
func (l *Locator) Serve(r backend.Read, done func(backend.ReadResult)) {
	l.engine.onData(r.Group, func(d *data.Shard) {
		if r.What == backend.ReadForecast {
			l.serveForecast(d, &r, done)
			return
		}
		if r.Suspect == nil || !l.Serves(r.Group) {
			done(l.serve(d, &r, false))
			return
		}
		d.Repair(vsr.GroupID(r.Group), *r.Suspect, func(repaired bool) { done(l.serve(d, &r, !repaired)) })
	}, func() { done(backend.ReadResult{}) })
}

func (l *Locator) serve(d *data.Shard, r *backend.Read, lenient bool) (result backend.ReadResult) {
	if !l.Serves(r.Group) {
		return result
	}
	id := vsr.GroupID(r.Group)
	served := data.RemoteReads{Shard: d}.HasReached(id, vsr.Op(r.After.Op), r.After.Generation, r.After.Deleted) && !l.mustRefuseReads(r.Group)
	result = backend.ReadResult{Outcome: backend.ReadBehind, Stats: l.localStats(r.Group).Snapshot()}
	switch {
	case !served:
	case r.What == backend.ReadOffset:
		o := d.Offset(id, r.Kind, r.Key)
		result.Stored, result.Found, result.Missed = o.Stored, o.Found, o.Missed
	case r.What == backend.ReadOldest:
		_, result.Oldest, served = d.Oldest(id, int(min(r.Value, segmentsAtOnce)))
	case r.What == backend.ReadForgotten:
		served = !data.RemoteReads{Shard: d}.KnowsGroup(id, r.Key)
	case r.What == backend.ReadConsumers && l.engine.View().Op() < r.Value:
		served = false
	case r.What == backend.ReadConsumers:
		result.Consumers, served = limits{l.engine}.consumers(d, r.Group)
		if !l.engine.View().Level().Has(schema.OneRetention) { // The previous release would show it as a stored offset.
			result.Consumers = slices.DeleteFunc(result.Consumers, func(c partition.Consumer) bool { return c.Offset == partition.NoOffset })
		}
	case r.What.IsPoll():
		req := partitionPoll(r.PollRequest)
		req.Lenient, req.SkipsOlder, req.NotBefore = lenient, r.What == backend.ReadTimes, int64(r.Value)
		result.Code = d.Poll(id, req, r.Plan)
		served = result.Code != galgo.CodeTransientNotAccepted
	}
	if served {
		result.Outcome = backend.ReadServed
	}
	return result
}

// WatchReplica is Engine.Watch for the local replica and its own count of arrived bytes.
func (l *Locator) WatchReplica(group, arrived uint64, wake func()) (stop func()) {
	e := l.engine
	var end func() // Only the event loop uses it.
	e.onData(group, func(d *data.Shard) { end = d.Watch(vsr.GroupID(group), arrived, wake) }, wake)
	return func() { e.onData(group, func(*data.Shard) { end() }, func() {}) }
}
