package metadata

import (
	"math"
	"slices"
	"strings"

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

// lostDiskPrefix begins the disk id of a lost node. No data directory has such an id.
const lostDiskPrefix = "lostdisk"

// IsLost reports whether a recovery has removed the disk of a node, and left the node because some groups name it.
func (n *Node) IsLost() bool { return strings.HasPrefix(string(n.Disk[:]), lostDiskPrefix) }

// LostNode finds a disk that a recovery has removed, by the name of its node.
func (nt *nodeTable) LostNode(name string) (RemovedDisk, bool) {
	for d := range cow.Values(nt.removed, 0, math.MaxUint64) {
		if d.Lost && d.Name == name {
			return d, true
		}
	}
	return RemovedDisk{}, false
}

// HasLostNodes reports whether the cluster remembers a disk that a recovery has removed.
func (nt *nodeTable) HasLostNodes() bool {
	for d := range cow.Values(nt.removed, 0, math.MaxUint64) {
		if d.Lost {
			return true
		}
	}
	return false
}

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
	s.assignments.lastMemberID += jump
	s.catalog.nextGroup += uint64(r.Attempt) * groupJump
	e := recoverer{s}
	e.raiseGenerations(jump)
	transactor(e).fenceAll()
	for _, k := range r.Known {
		e.catchUp(k)
	}
	if r.LostOps {
		e.raiseOffsetEpochs(lastOpAt)
	}
	for _, a := range slices.Collect(newView(s).Reassignments()) {
		reassigner(e).cancel(a)
	}
	lowered = map[uint64]uint64{}
	for _, f := range r.Forced {
		s.assignments.dropGroup(f.Group)
		s.assignments.setPinned(f.Group, false)
		s.assignments.addGroup(f.Group, f.Epoch, f.Members)
		if p, ok := s.catalog.PartitionOf(f.Group); ok {
			lowered[f.Group] = e.end(*p, f)
		}
	}
	for _, g := range r.Emptied {
		e.empty(g)
	}
	e.removeLost(r.Lost)
	if r.NewSeries && s.backups.Created {
		s.backups.apply(BackupOp{Step: BackupInit, Series: s.backups.Series}, r.Timestamp)
	}
	return lowered
}

type recoverer struct{ *state }

// raiseGenerations gives all members new owner epochs, because the partitions may have seen later ones than the metadata.
func (e recoverer) raiseGenerations(jump uint64) {
	cow.Each(e.catalog.topics, func(_ topicKey, t *Topic) bool {
		for _, old := range slices.Collect(e.groups.ConsumerGroups(t)) {
			g := old.copied()
			g.Generation += jump
			g.index(nil)
			cow.Set(&e.groups.records, g.key(), g)
		}
		return true
	})
}

// raiseOffsetEpochs covers the purges and the partitions of which no survivor knows.
func (e recoverer) raiseOffsetEpochs(lastOpAt uint64) {
	var topics []*Topic
	cow.Each(e.catalog.topics, func(_ topicKey, t *Topic) bool {
		topics = append(topics, new(*t))
		return true
	})
	for _, t := range topics {
		t.passLostEpochs(e.state, lastOpAt, e.timestamp)
		e.catalog.putTopic(t)
	}
}

func (e recoverer) catchUp(k KnownGroup) {
	old, _ := e.catalog.PartitionOf(k.Group)
	if t, _ := e.catalog.TopicOf(old); k.NextConsumerGroup > t.NextConsumerGroup {
		changed := *t
		changed.NextConsumerGroup = k.NextConsumerGroup
		e.catalog.putTopic(&changed)
	}
	if p := *old; k.PurgeGeneration > p.PurgeGeneration {
		p.OffsetEpoch += uint32(k.PurgeGeneration - p.PurgeGeneration)
		p.PurgeGeneration, p.DeletedBelow, p.DeletedUntil = k.PurgeGeneration, 0, 0
		cow.Set(&e.catalog.partitions, p.key(), &p)
		e.lowerOffsets(&p, 0)
	}
}

// end fits the metadata to the new end of a partition.
func (e recoverer) end(p Partition, f ForcedGroup) (lowered uint64) {
	if p.DeletedBelow > f.NextOffset {
		p.DeletedBelow = f.NextOffset
		cow.Set(&e.catalog.partitions, p.key(), &p)
	}
	return e.lowerOffsets(&p, f.NextOffset)
}

// lowerOffsets returns the highest offset that it has lowered, or 0.
func (e recoverer) lowerOffsets(p *Partition, end uint64) (highest uint64) {
	t, _ := e.catalog.TopicOf(p)
	for _, g := range slices.Collect(e.groups.ConsumerGroups(t)) {
		if g.Subscription == nil {
			continue
		}
		if o, _ := g.Subscription.Offset(p.ID); o.Next > int64(end) {
			k := g.Subscription.copied()
			k.store(CommittedOffset{Partition: p.ID, Next: int64(end), Epoch: NoEpoch})
			e.groups.setSubscription(g, k)
			highest = max(highest, uint64(o.Next))
		}
		if len(g.Subscribers()) > 0 { // They would commit their positions, which may be above the end too.
			e.removeSubscribers(g.Name)
		}
	}
	return highest
}

// WasEmptied reports whether a recovery has created the partition in place of one without a copy. Such a partition gets a round
// revision from those that the recovery skips, which marks it at every level without a field of its own.
func (p *Partition) WasEmptied() bool {
	return p.CreatedRevision > 0 && p.CreatedRevision%counterJump == 0
}

func (e recoverer) empty(g EmptiedGroup) {
	old, _ := e.catalog.PartitionOf(g.Group)
	t, _ := e.catalog.TopicOf(old)
	p := &Partition{
		Stream: old.Stream, Topic: old.Topic, ID: old.ID,
		Group: e.catalog.nextGroup, CreatedAt: e.timestamp, CreatedRevision: e.revision - e.revision%counterJump,
		OffsetEpoch: old.nextEpoch(schema.Level4) + t.epochsToSkip(old),
	}
	e.catalog.nextGroup++
	e.assignments.dropGroup(old.Group)
	e.assignments.setPinned(old.Group, false)
	e.catalog.removePartition(old)
	cow.Set(&e.catalog.partitions, p.key(), p)
	cow.Set(&e.catalog.byGroup, p.Group, p.key())
	e.assignments.addPlaced([]Change{p.change(GroupCreated)}, topicPlacement{{g.Node}})
	e.lowerOffsets(p, 0)
}

// removeLost gives each removal one of the ops that were skipped, because that is its key.
func (e recoverer) removeLost(lost membership.NodeSet) {
	op := e.applied - uint64(lost.Len())
	for id := range lost.Nodes() {
		old, _ := e.nodes.Node(id)
		op++
		e.nodes.rememberRemoved(RemovedDisk{Disk: old.Disk, Name: old.Name, Op: op, Lost: true})
		if e.assignments.ReplicasOn(id) == (ReplicaCounts{}) {
			cow.Delete(&e.nodes.byID, uint32(id))
			continue
		}
		n := Node{NodeInfo: NodeInfo{ID: id, Name: old.Name, Zone: old.Zone}, State: NodeDraining, AdmittedOp: op, FirstMemberID: e.assignments.newMemberID()}
		n.Disk = DiskID(le.AppendUint64([]byte(lostDiskPrefix), n.FirstMemberID))
		e.nodes.putNode(n)
	}
}
