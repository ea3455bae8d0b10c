package groups

import (
	"maps"
	"sync"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Fences records the owner epochs with which one session has fenced partitions. The zero value is ready to use, and it is
// safe for concurrent use by the connections that serve the session on one node.
//
// Ownership is decided in the metadata log, but offsets are written to the log of the partition, and nothing orders the
// two logs. So a commit of the previous owner could arrive after the new owner has read the offset. To prevent that, a
// member writes a fence to the partition before its first poll, and the partition then refuses offsets with an older
// epoch.
//
// The member's own commits carry the epoch of its fence, not its current one. If it has lost the partition and got it
// back without noticing, its commits are refused too, because the owner in between may have committed further.
type Fences struct {
	mu     sync.Mutex
	epochs map[membership]map[uint64]uint64 // by the consensus group of the partition
	pruned int                              // len(epochs) after the last prune
}

type membership struct {
	group  ID
	member galgo.ClientID
}

// Needed returns the member's owner epoch of a partition, and whether the member still has to write a fence with it.
func (f *Fences) Needed(g *metadata.ConsumerGroup, member galgo.ClientID, p *metadata.Partition) (epoch uint64, needed bool) {
	if !g.MayPoll(member, p.ID) {
		return 0, false
	}
	epoch, _ = g.OwnerEpoch(member, p.ID)
	f.mu.Lock()
	defer f.mu.Unlock()
	fenced, ok := f.epochs[membership{idOf(g), member}][p.Group]
	return epoch, !ok || fenced != epoch
}

// Record remembers a fence that is committed.
func (f *Fences) Record(view *metadata.View, g *metadata.ConsumerGroup, member galgo.ClientID, p *metadata.Partition, epoch uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.epochs == nil {
		f.epochs = map[membership]map[uint64]uint64{}
	}
	key := membership{idOf(g), member}
	if f.epochs[key] == nil {
		f.prune(view)
		f.epochs[key] = map[uint64]uint64{}
	}
	f.epochs[key][p.Group] = epoch
}

// Epoch returns the owner epoch for the member's commits: the epoch of its fence, or its current epoch if it has not
// polled.
func (f *Fences) Epoch(g *metadata.ConsumerGroup, member galgo.ClientID, p *metadata.Partition) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if fenced, ok := f.epochs[membership{idOf(g), member}][p.Group]; ok {
		return fenced
	}
	epoch, _ := g.OwnerEpoch(member, p.ID)
	return epoch
}

// Forget drops the fences of a member that has left a group.
func (f *Fences) Forget(view *metadata.View, left schema.GroupRequest, member galgo.ClientID) {
	t, err := view.Topic(left.Stream, left.Topic)
	if err != nil {
		return
	}
	if g, ok := view.ConsumerGroup(t, left.Group); ok {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.epochs, membership{idOf(g), member})
	}
}

// prune drops the memberships that have ended, each time the number of entries has doubled.
func (f *Fences) prune(view *metadata.View) {
	if len(f.epochs) < 2*f.pruned+8 {
		return
	}
	maps.DeleteFunc(f.epochs, func(k membership, _ map[uint64]uint64) bool {
		g, ok := view.ConsumerGroupAt(k.group.Stream, k.group.Topic, k.group.Group)
		if ok {
			_, ok = g.Member(k.member)
		}
		return !ok
	})
	f.pruned = len(f.epochs)
}
