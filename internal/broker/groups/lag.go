package groups

import (
	"context"
	"maps"
	"slices"
	"sync"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
)

// PartitionLag is the position of a consumer group in a partition.
type PartitionLag struct {
	Known          bool // if false, this node could not read the partition, and the other fields are zero
	position.Spot       // the first message that the group has not read
	position.Count      // unread
	Stored         uint64
	HasStored      bool
	// NoCommit means that a coordinated group has no commit in this partition. Only its clients know where they will
	// start, so the lag is not Known, and only the Spot is set. Once a member has the partition, the lag is at most all
	// messages: a member that is stuck before its first commit must not look healthy.
	NoCommit bool
}

// Lag is how far a consumer group is behind.
type Lag struct {
	Known    bool // unless a partition cannot be read, or the group is Uncommitted
	NoCommit int  // number of partitions
	LeftOut  int  // those of them that have messages and no member, which makes the sum partial
	position.Count
	Oldest     uint64         // server time of the oldest unread message in µs; 0 if there is none
	Partitions []PartitionLag // by id
}

// Uncommitted reports whether the group has neither a commit nor a member in any partition.
func (l *Lag) Uncommitted() bool {
	return l.NoCommit > 0 && !slices.ContainsFunc(l.Partitions, func(p PartitionLag) bool { return p.Known || !p.NoCommit })
}

// lagCacheMax bounds the entries of a LagMeter.
const lagCacheMax = 1 << 17

// LagMeter measures lag and caches the results. An idle partition costs no request to its shard, and a group that has not
// moved costs no disk read. It is safe for concurrent use, and the zero value is ready.
type LagMeter struct {
	mu       sync.Mutex
	cache    map[partitionKey]cachedLag
	revision uint64 // of the metadata at the last prune
}

// partitionKey identifies a partition as one consumer group reads it. Neither of its two ids is ever reused.
type partitionKey struct {
	partition uint64 // its consensus group
	group     uint32
}

type cachedLag struct {
	PartitionLag
	applied uint64
	start   lagStart
}

// lagStart determines the first unread message of a group. It may follow a gap, and compaction may remove it.
type lagStart struct{ offset, generation, cleanedAt uint64 }

// movedIn reports whether the metadata has a newer commit, which the log of the partition does not show.
func (k *cachedLag) movedIn(g *metadata.ConsumerGroup, p *metadata.Partition) bool {
	if !g.KeepsOffsets() {
		return false
	}
	offset, stored := lastRead(g, p)
	return offset != k.Stored || stored != k.HasStored
}

// startIsUnknown reports whether the clients of a group choose where they start in a partition. stored says whether
// the partition's own log has an offset of the group.
func startIsUnknown(g *metadata.ConsumerGroup, p *metadata.Partition, stored bool) bool {
	if g.KeepsOffsets() {
		o, committed := g.Subscription.Offset(p.ID)
		stored = committed && o.Next >= 0
	}
	return g.ChoosesStart() && !stored
}

// UncommittedPartitions lists the partitions in which the clients of a group choose where they start, unless the
// partition's own log has an offset of the group.
func UncommittedPartitions(view *metadata.View, g *metadata.ConsumerGroup) []uint32 {
	ids := []uint32{}
	for p := range view.Partitions(view.TopicOfGroup(g)) {
		if startIsUnknown(g, p, false) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// Measure measures the lag of a group in the metadata view. It checks no permission. Partitions that are not measured
// when ctx ends are reported as unknown.
func (m *LagMeter) Measure(ctx context.Context, c *Consumer, view *metadata.View, g *metadata.ConsumerGroup) Lag {
	m.prune(view)
	t := view.TopicOfGroup(g)
	if view.IsRestoring(t) {
		return Lag{Partitions: make([]PartitionLag, t.Partitions)}
	}
	sum := Lag{Known: true, Partitions: make([]PartitionLag, 0, t.Partitions)}
	remote, assigned, mayWait := remoteOffsets{view: view}, map[uint32]bool{}, true
	for _, member := range g.Subscribers() {
		for _, id := range member.Partitions {
			assigned[id] = true
		}
	}
	for p := range view.Partitions(t) {
		one := PartitionLag{Known: true}
		if assigned[p.ID] || !g.KeepsOffsets() || !startIsUnknown(g, p, false) {
			one = m.measurePartition(ctx, c, &remote, p, g)
		}
		if one.Known && startIsUnknown(g, p, one.HasStored) {
			one.NoCommit, one.AtMost = true, one.Messages > 0
			sum.NoCommit++
		}
		if one.NoCommit && !assigned[p.ID] {
			stats, _ := c.cfg.Backend.Stats(p.Group)
			if stats.Remote && stats.Behind && mayWait && ctx.Err() == nil { // One wait asks for all partitions of the topic.
				stats, _ = c.fetcher.Stats(ctx, p.Group)
				mayWait = !stats.Behind
			}
			sum.Partitions = append(sum.Partitions, PartitionLag{NoCommit: true, Spot: position.Spot{Offset: stats.AfterRemains(), End: stats.EndOffset}})
			if stats.Unknown || stats.EndOffset > stats.AfterRemains() {
				sum.LeftOut++
			}
			continue
		}
		sum.Partitions = append(sum.Partitions, one)
		sum.Known, sum.Count = sum.Known && one.Known, sum.Plus(one.Count)
		if one.Time > 0 && (sum.Oldest == 0 || one.Time < sum.Oldest) {
			sum.Oldest = one.Time
		}
	}
	sum.Known = sum.Known && !sum.Uncommitted()
	return sum
}

func (m *LagMeter) measurePartition(ctx context.Context, c *Consumer, remote *remoteOffsets, p *metadata.Partition, g *metadata.ConsumerGroup) PartitionLag {
	key := partitionKey{p.Group, g.ID}
	stats, _ := c.cfg.Backend.Stats(p.Group) // Read first, so that the cached lag is at least as new as stats.Applied.
	m.mu.Lock()
	was, cached := m.cache[key]
	m.mu.Unlock()
	// An upper bound is measured again while there is time, because a lack of that may have been its cause.
	if cached && was.applied == stats.Applied && !stats.Behind && !was.movedIn(g, p) && (!was.AtMost || ctx.Err() != nil || !c.fetcher.MayCount()) {
		return was.PartitionLag
	}
	if ctx.Err() != nil {
		return PartitionLag{}
	}
	var lag PartitionLag
	var span fetch.Span
	var code galgo.Code
	if stats.Remote {
		lag, span, code = remote.position(ctx, c, p, g, &stats)
	} else {
		lag, span, code = c.position(ctx, p, g.ID)
	}
	start := lagStart{lag.Offset, span.Generation, stats.CleanedAt}
	timeIsCold := false
	switch {
	case code != galgo.CodeOK, lag.Unread() == 0:
	case was.Time > 0 && was.start == start:
		lag.Offset, lag.Time = was.Offset, was.Time
	default:
		var spot position.Spot
		_, timeIsCold = c.fetcher.RetryColdForReport(ctx, func() galgo.Code {
			spot, span, code = c.fetcher.Peek(ctx, p, galgo.FromOffset(lag.Offset), true)
			return code
		})
		if lag.Spot = spot; timeIsCold { // The number of messages is known without the object store.
			code = galgo.CodeOK
		}
		start.generation = span.Generation
	}
	if code != galgo.CodeOK {
		return PartitionLag{}
	}
	if cached && was.start == start && !was.AtMost && was.End <= lag.End {
		lag.Count = was.Plus(c.fetcher.Count(ctx, p, &stats, was.End, lag.End))
	} else {
		lag.Count = c.fetcher.Count(ctx, p, &stats, lag.Offset, lag.End)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cache == nil {
		m.cache = map[partitionKey]cachedLag{}
	}
	if !timeIsCold && (cached || len(m.cache) < lagCacheMax) {
		m.cache[key] = cachedLag{lag, stats.Applied, start}
	}
	return lag
}

// prune drops the entries of deleted groups and partitions.
func (m *LagMeter) prune(view *metadata.View) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if view.Revision() <= m.revision {
		return
	}
	m.revision = view.Revision()
	maps.DeleteFunc(m.cache, func(k partitionKey, _ cachedLag) bool {
		g, _ := groupAt(view, k.partition, k.group)
		return g == nil
	})
}

// position returns where a group continues in a partition, without the time of that message.
func (c *Consumer) position(ctx context.Context, p *metadata.Partition, group uint32) (PartitionLag, fetch.Span, galgo.Code) {
	o := c.readOffset(ctx, p, galgo.ConsumerGroup, group)
	if o.Code != galgo.CodeOK {
		return PartitionLag{}, fetch.Span{}, galgo.CodeTransientNotAccepted
	}
	spot, span, code := c.fetcher.Peek(ctx, p, position.After(o.Stored, o.Found), false)
	return PartitionLag{Known: true, Spot: spot, Stored: o.Stored, HasStored: o.Found}, span, code
}
