package broker

import (
	"context"
	"iter"
	"maps"
	"sync"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/position"
)

// PartitionLag is where a consumer group stands in a partition.
type PartitionLag struct {
	Known         bool // else this node could not read the partition, and the rest is zero
	position.Spot      // the first message that the group has not read
	Stored        uint64
	HasStored     bool
	// NoCommit says that a group of Kafka clients has no commit here. Only its clients know where they will begin, so
	// the lag is not Known.
	NoCommit bool
}

// Lag is how far a consumer group is behind.
type Lag struct {
	Known      bool // in all partitions but those with NoCommit, and in at least one
	NoCommit   int  // partitions
	Messages   uint64
	Oldest     uint64         // when the oldest of them was stored, µs; 0 without any
	Partitions []PartitionLag // by id
}

// Uncommitted reports whether the group has no commit in any partition.
func (l *Lag) Uncommitted() bool { return l.NoCommit > 0 && l.NoCommit == len(l.Partitions) }

// lagsKeptMax bounds what a LagMeter remembers, in partitions of groups.
const lagsKeptMax = 1 << 17

// LagMeter measures lag. It remembers what it found, so a partition in which nothing has happened costs no question to its
// shard, and a group that has not moved costs no read from the disk. Any goroutine may use it.
type LagMeter struct {
	broker *Broker

	mu       sync.Mutex
	kept     map[lagKey]keptLag
	revision uint64 // of the metadata when deleted groups were last dropped
}

type lagKey struct {
	partition uint64 // its consensus group
	group     uint32
}

type keptLag struct {
	PartitionLag
	applied, generation uint64
}

// movedIn reports a commit that the log of the partition does not show.
func (k *keptLag) movedIn(g *metadata.ConsumerGroup, p *metadata.Partition) bool {
	if !g.KeepsOffsets() {
		return false
	}
	offset, stored := lastRead(g, p)
	return offset != k.Stored || stored != k.HasStored
}

// NewLagMeter returns a meter that remembers nothing yet.
func (b *Broker) NewLagMeter() *LagMeter { return &LagMeter{broker: b, kept: map[lagKey]keptLag{}} }

// Of measures a group that the query has found. What is not measured when ctx ends is not known.
func (m *LagMeter) Of(ctx context.Context, q *Query, e Entry) Lag {
	return m.measure(ctx, q.conn, q.view, e)
}

// All measures every group that is not abandoned, by path. It checks no right. What is not measured when ctx ends is not known.
func (m *LagMeter) All(ctx context.Context) iter.Seq2[Entry, Lag] {
	return func(yield func(Entry, Lag) bool) {
		c, view, l := m.broker.Visit(0, ""), m.broker.backend.View(), Listing{Of: LevelGroup}
		l.walk(view, func(e Entry) bool { return Abandoned(e.Group) || yield(e, m.measure(ctx, c, view, e)) })
	}
}

// Abandoned reports whether Kafka would have forgotten a group by now. Its lag is no reason for an alarm.
func Abandoned(g *metadata.ConsumerGroup) bool { return g.Abandoned(uint64(time.Now().UnixMicro())) }

// lacksCommit reports whether it is unknown where a group begins in a partition. stored says whether the partition
// itself has an offset of the group.
func lacksCommit(g *metadata.ConsumerGroup, p *metadata.Partition, stored bool) bool {
	if g.KeepsOffsets() {
		o, committed := g.Subscription.Offset(p.ID)
		stored = committed && o.Next >= 0
	}
	return g.ChoosesStart() && !stored
}

// UncommittedPartitions lists the partitions in which it is unknown where a group begins, unless it has stored an
// offset there by another protocol than Kafka's.
func (q *Query) UncommittedPartitions(stream, topic, group galgo.Identifier) ([]uint32, galgo.Code) {
	t, code := q.shownTopic(stream, topic)
	if code != galgo.CodeOK {
		return nil, code
	}
	g, ok := q.view.ConsumerGroup(t, group)
	if !ok {
		return nil, galgo.CodeConsumerGroupIDNotFound
	}
	ids := []uint32{}
	for p := range q.view.Partitions(t) {
		if lacksCommit(g, p, false) {
			ids = append(ids, p.ID)
		}
	}
	return ids, galgo.CodeOK
}

func (m *LagMeter) measure(ctx context.Context, c *Conn, view *metadata.View, e Entry) Lag {
	m.prune(view)
	sum := Lag{Known: true, Partitions: make([]PartitionLag, 0, e.Topic.Partitions)}
	for p := range view.Partitions(e.Topic) {
		one := PartitionLag{Known: true}
		if !e.Group.KeepsOffsets() || !lacksCommit(e.Group, p, false) {
			one = m.measurePartition(ctx, c, p, e.Group)
		}
		if one.Known && lacksCommit(e.Group, p, one.HasStored) {
			sum.Partitions = append(sum.Partitions, PartitionLag{NoCommit: true})
			sum.NoCommit++
			continue
		}
		sum.Partitions = append(sum.Partitions, one)
		sum.Known, sum.Messages = sum.Known && one.Known, sum.Messages+one.Unread()
		if one.Time > 0 && (sum.Oldest == 0 || one.Time < sum.Oldest) {
			sum.Oldest = one.Time
		}
	}
	sum.Known = sum.Known && !sum.Uncommitted()
	return sum
}

func (m *LagMeter) measurePartition(ctx context.Context, c *Conn, p *metadata.Partition, g *metadata.ConsumerGroup) PartitionLag {
	key := lagKey{p.Group, g.ID}
	f, _ := m.broker.backend.Stats(p.Group) // first: what is read below is as new or newer
	m.mu.Lock()
	was, remembered := m.kept[key]
	m.mu.Unlock()
	if remembered && was.applied == f.Applied && !f.Behind && !was.movedIn(g, p) {
		return was.PartitionLag
	}
	if ctx.Err() != nil {
		return PartitionLag{}
	}
	lag, e, code := c.standing(ctx, p, g.ID)
	switch {
	case code != galgo.CodeOK, lag.Unread() == 0:
	case was.Time > 0 && was.Offset == lag.Offset && was.generation == e.generation:
		lag.Time = was.Time
	default:
		lag.Spot, e, code = c.peek(ctx, p, galgo.FromOffset(lag.Offset), true)
	}
	if code != galgo.CodeOK {
		return PartitionLag{}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if remembered || len(m.kept) < lagsKeptMax {
		m.kept[key] = keptLag{lag, f.Applied, e.generation}
	}
	return lag
}

func (m *LagMeter) prune(view *metadata.View) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if view.Revision() <= m.revision {
		return
	}
	m.revision = view.Revision()
	maps.DeleteFunc(m.kept, func(k lagKey, _ keptLag) bool {
		p, exists := view.PartitionOf(k.partition)
		if exists {
			_, exists = view.ConsumerGroupAt(p.Stream, p.Topic, k.group)
		}
		return !exists
	})
}

// standing finds where a consumer group goes on, without the time.
func (c *Conn) standing(ctx context.Context, p *metadata.Partition, group uint32) (PartitionLag, extent, galgo.Code) {
	o, code := c.askOffset(ctx, func(done func(partition.OffsetReply)) {
		c.broker.backend.Offset(p.Group, galgo.ConsumerGroup, group, done)
	})
	if code != galgo.CodeOK {
		return PartitionLag{}, extent{}, galgo.CodeTransientNotAccepted
	}
	spot, e, code := c.peek(ctx, p, position.After(o.Stored, o.Found), false)
	return PartitionLag{Known: true, Spot: spot, Stored: o.Stored, HasStored: o.Found}, e, code
}

func (c *Conn) askOffset(ctx context.Context, ask func(done func(partition.OffsetReply))) (partition.OffsetReply, galgo.Code) {
	reply, ok := Ask(ctx, c, ask, nil)
	if !ok {
		return reply, galgo.CodeTransientNotCommitted
	}
	return reply, reply.Code
}
