package partition

import (
	"cmp"
	"slices"

	"galgo"
)

// ownerEpochsMax bounds the consumer groups for which a partition keeps an owner epoch. The limit
// on the groups of a topic is lower.
const ownerEpochsMax = 1 << 16

// ownerEpoch fences the former owners of the partition in one consumer group. Each change of
// assignment starts a new generation of the group, and a member's owner epoch is the generation in
// which it got the partition.
//
// Without it, this could happen: member A sends an offset commit, which is delayed; the partition
// moves to member B, which commits a higher offset; A's commit arrives and moves the offset back,
// so messages are processed twice. The epoch is replicated, so A's commit is rejected however late
// it arrives and whichever replica is the primary.
type ownerEpoch struct {
	key   uint32 // of the group
	epoch uint64 // the highest that any member has presented
}

// ownerEpochs holds the owner epoch of each consumer group that has one, sorted by key.
type ownerEpochs struct{ sorted []ownerEpoch }

func (t *ownerEpochs) find(key uint32) (int, bool) {
	return slices.BinarySearchFunc(t.sorted, key, func(t ownerEpoch, key uint32) int { return cmp.Compare(t.key, key) })
}

func (t *ownerEpochs) epoch(key uint32) uint64 {
	i, ok := t.find(key)
	if !ok {
		return 0
	}
	return t.sorted[i].epoch
}

// set records a higher owner epoch. If the table is full, a new group gets no entry, and its former
// owners are not fenced.
func (t *ownerEpochs) set(key uint32, epoch uint64) {
	i, ok := t.find(key)
	switch {
	case ok:
		t.sorted[i].epoch = epoch
	case len(t.sorted) < ownerEpochsMax:
		t.sorted = slices.Insert(t.sorted, i, ownerEpoch{key, epoch})
	}
}

// forget removes the entry of a deleted group.
func (t *ownerEpochs) forget(key uint32) (known bool) {
	i, known := t.find(key)
	if known {
		t.sorted = slices.Delete(t.sorted, i, i+1)
	}
	return known
}

// fence records the owner epoch of a group's member. Storing or deleting a group's offset fences
// too. The code is CodeResourceNotFound if a later owner has already fenced this member. Single
// consumers are never fenced.
func (t *ownerEpochs) fence(kind galgo.ConsumerKind, key uint32, epoch uint64) galgo.Code {
	if kind != galgo.ConsumerGroup {
		return galgo.CodeOK
	}
	switch last := t.epoch(key); {
	case epoch < last:
		return galgo.CodeResourceNotFound
	case epoch > last:
		t.set(key, epoch)
	}
	return galgo.CodeOK
}

// KnownGroups returns the keys of the consumer groups that have a stored offset or an owner epoch,
// in ascending order.
func (m *Machine) KnownGroups() (keys []uint32) {
	for _, s := range m.consumers.sorted {
		if s.kind == galgo.ConsumerGroup {
			keys = append(keys, s.key)
		}
	}
	for _, t := range m.ownerEpochs.sorted {
		keys = append(keys, t.key)
	}
	keys = slices.AppendSeq(keys, m.Queues.IDs)
	slices.Sort(keys)
	return slices.Compact(keys)
}

// KnowsGroup reports whether a consumer group has a stored offset or an owner epoch, or a queue has the key as its id.
func (m *Machine) KnowsGroup(key uint32) bool {
	_, stored := m.consumers.find(galgo.ConsumerGroup, key)
	_, claimed := m.ownerEpochs.find(key)
	return stored || claimed || m.Queues.Has(key)
}
