package metadata

import (
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// The counters jump by these steps in a recovery (F7). That of groups is smaller, because Partition.Incarnation has 40 bits for them.
const (
	counterJump = 1 << 32
	groupJump   = 1 << 28
)

// Recovery is the change of the metadata after a lost majority. It is no operation: one process applies it, and all
// survivors get the result as a snapshot. See "Recovery from a lost majority" in docs/internals/recovery.md.
type Recovery struct {
	Attempt   uint32 // from 1
	Timestamp uint64
	Lost      membership.NodeSet
	// Forced has the new epochs, including that of the metadata.
	Forced []ForcedGroup
	// Emptied has the partitions that get a new group, with one member.
	Emptied []EmptiedGroup
	// Known has what the copies of partitions know.
	Known []KnownGroup
	// LostOps says that the metadata itself has lost its quorum, and so perhaps its last ops.
	LostOps bool
	// NewSeries starts a new series of backups, so that the old one, which may have what is lost, no longer expires.
	NewSeries bool
}

// ForcedGroup is a group that goes on from one copy. NextOffset is its end, or 0 if it has yet to be purged.
type ForcedGroup struct {
	Group      uint64
	Epoch      vsr.Epoch
	Members    membership.List
	NextOffset uint64
}

// EmptiedGroup is a group that has no copy, and the node of its successor.
type EmptiedGroup struct {
	Group uint64
	Node  membership.NodeID
}

// KnownGroup has the highest counters of the metadata that the log of a partition mentions.
type KnownGroup struct{ Group, PurgeGeneration, NextConsumerGroup uint64 }

// Recover applies a recovery to a state at schema.Level4. Its groups and nodes must exist. It returns the highest offset
// that it has lowered in each forced group.
func (m *Machine) Recover(r *Recovery) (lowered map[uint64]uint64) {
	s, jump := &m.s, uint64(r.Attempt)*counterJump
	m.view, m.permissionsOp = nil, 0
	lastOpAt := s.timestamp
	s.applied, s.timestamp, s.revision = s.applied+jump, r.Timestamp, s.revision+jump
	s.topology.BeginRecovery(jump)
	s.catalog.nextGroup += uint64(r.Attempt) * groupJump
	s.raiseGenerations(jump)
	s.transactions.FenceAll(s)
	s.recoverMirrors()
	for _, k := range r.Known {
		s.catchUp(k)
	}
	if r.LostOps {
		s.raiseOffsetEpochs(lastOpAt)
		s.passLostSchemaIDs(lastOpAt)
	}
	lowered = map[uint64]uint64{}
	for _, f := range r.Forced {
		s.topology.Force(f.Group, f.Epoch, f.Members)
		if p, ok := s.catalog.PartitionOf(f.Group); ok {
			lowered[f.Group] = s.fitToEnd(*p, f)
		}
	}
	for _, g := range r.Emptied {
		s.replaceEmptied(g)
	}
	s.topology.RemoveLost(r.Lost, s.applied)
	if r.NewSeries && s.backups.Created {
		s.backups.apply(BackupOp{Step: BackupInit, Series: s.backups.Series}, r.Timestamp)
	}
	return lowered
}

// raiseGenerations gives all members new owner epochs, because the partitions may have seen later ones than the metadata.
func (s *state) raiseGenerations(jump uint64) {
	cow.Each(s.catalog.topics, func(_ topicKey, t *Topic) bool {
		for _, old := range slices.Collect(s.groups.ConsumerGroups(t)) {
			g := old.copied()
			g.Generation += jump
			g.index(nil)
			cow.Set(&s.groups.records, g.key(), g)
		}
		return true
	})
}

// raiseOffsetEpochs covers the purges and the partitions of which no survivor knows.
func (s *state) raiseOffsetEpochs(lastOpAt uint64) {
	var topics []*Topic
	cow.Each(s.catalog.topics, func(_ topicKey, t *Topic) bool {
		topics = append(topics, new(*t))
		return true
	})
	for _, t := range topics {
		t.passLostEpochs(s, lastOpAt, s.timestamp)
		s.catalog.putTopic(t)
	}
}

func (s *state) catchUp(k KnownGroup) {
	old, _ := s.catalog.PartitionOf(k.Group)
	if t, _ := s.catalog.TopicOf(old); k.NextConsumerGroup > t.NextConsumerGroup {
		changed := *t
		changed.NextConsumerGroup = k.NextConsumerGroup
		s.catalog.putTopic(&changed)
	}
	if p := *old; k.PurgeGeneration > p.PurgeGeneration {
		p.OffsetEpoch += uint32(k.PurgeGeneration - p.PurgeGeneration)
		p.PurgeGeneration, p.DeletedBelow, p.DeletedUntil = k.PurgeGeneration, 0, 0
		cow.Set(&s.catalog.partitions, p.key(), &p)
		s.lowerOffsets(&p, 0)
	}
}

// fitToEnd fits the metadata to the new end of a partition.
func (s *state) fitToEnd(p Partition, f ForcedGroup) (lowered uint64) {
	if p.DeletedBelow > f.NextOffset {
		p.DeletedBelow = f.NextOffset
		cow.Set(&s.catalog.partitions, p.key(), &p)
	}
	return s.lowerOffsets(&p, f.NextOffset)
}

// lowerOffsets returns the highest offset that it has lowered, or 0.
func (s *state) lowerOffsets(p *Partition, end uint64) (highest uint64) {
	t, _ := s.catalog.TopicOf(p)
	for _, g := range slices.Collect(s.groups.ConsumerGroups(t)) {
		if g.Subscription == nil || s.isMirrored(t) && !g.isCopied() { // A mirror brings the same records back, or leaves a gap.
			continue
		}
		if o, _ := g.Subscription.Offset(p.ID); o.Next > int64(end) {
			k := g.Subscription.copied()
			k.store(schema.CommittedOffset{Partition: p.ID, Next: int64(end), Epoch: NoEpoch})
			k.Copied = g.isCopied()
			s.groups.setSubscription(g, k)
			highest = max(highest, uint64(o.Next))
		}
		if len(g.Subscribers()) > 0 { // They would commit their positions, which may be above the end too.
			s.removeSubscribers(g.Name)
		}
	}
	return highest
}

// WasEmptied reports whether a recovery has created the partition in place of one without a copy. Such a partition gets a round
// revision from those that the recovery skips, which marks it at every level without a field of its own.
func (p *Partition) WasEmptied() bool {
	return p.CreatedRevision > 0 && p.CreatedRevision%counterJump == 0
}

func (s *state) replaceEmptied(g EmptiedGroup) {
	old, _ := s.catalog.PartitionOf(g.Group)
	t, _ := s.catalog.TopicOf(old)
	p := &Partition{
		Stream: old.Stream, Topic: old.Topic, ID: old.ID,
		Group: s.catalog.nextGroup, CreatedAt: s.timestamp, CreatedRevision: s.revision - s.revision%counterJump,
		OffsetEpoch: old.nextEpoch(schema.Level4) + t.epochsToSkip(old),
	}
	if _, e := s.mirroredPartition(old.Group); e != nil { // It keeps the source's offsets (M1).
		p.OffsetEpoch = old.OffsetEpoch
	}
	s.mirrors.RemovePartition(old.Group)
	s.catalog.nextGroup++
	s.topology.RemovePartition(old.Group)
	s.catalog.removePartition(old)
	cow.Set(&s.catalog.partitions, p.key(), p)
	cow.Set(&s.catalog.byGroup, p.Group, p.key())
	s.topology.AddPartition(p.Group, []membership.NodeID{g.Node})
	s.lowerOffsets(p, 0)
}
