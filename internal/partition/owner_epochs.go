package partition

import (
	"cmp"
	"slices"

	"galgo"
)

// ownerEpochsMax bounds the consumer groups whose claims are kept. A topic may have
// fewer groups than that.
const ownerEpochsMax = 1 << 16

// ownerEpoch records the last claim of this partition in a consumer group. Members take
// partitions over from each other; each change makes a new generation of the group, and
// since is the generation from which on the claiming member owns the partition. Offsets
// of earlier owners are refused, however late they come and whichever replica leads.
type ownerEpoch struct {
	key   uint32 // of the group
	epoch uint64 // generation of the group
}

// ownerEpochs has one tenure for each group that has claimed the partition, sorted by key.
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

// set records a claim that is newer than the last one. If the table is full, a new
// group gets no tenure, and offsets of its earlier owners are not refused.
func (t *ownerEpochs) set(key uint32, epoch uint64) {
	i, ok := t.find(key)
	switch {
	case ok:
		t.sorted[i].epoch = epoch
	case len(t.sorted) < ownerEpochsMax:
		t.sorted = slices.Insert(t.sorted, i, ownerEpoch{key, epoch})
	}
}

// forget drops the tenure of a deleted group.
func (t *ownerEpochs) forget(key uint32) (known bool) {
	i, known := t.find(key)
	if known {
		t.sorted = slices.Delete(t.sorted, i, i+1)
	}
	return known
}

// fence records that a member owns the partition since a generation of its group. Every
// store and deletion of a group's offset claims as well. The code is CodeResourceNotFound
// if a later owner has claimed the partition before. Single consumers need no claim.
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

// KnownGroups returns the keys of the consumer groups that have a stored offset or a
// claim here, ascending.
func (m *Machine) KnownGroups() (keys []uint32) {
	for _, s := range m.consumers.sorted {
		if s.kind == galgo.ConsumerGroup {
			keys = append(keys, s.key)
		}
	}
	for _, t := range m.ownerEpochs.sorted {
		keys = append(keys, t.key)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// KnowsGroup reports whether a consumer group has a stored offset or a claim here.
func (m *Machine) KnowsGroup(key uint32) bool {
	_, stored := m.consumers.find(galgo.ConsumerGroup, key)
	_, claimed := m.ownerEpochs.find(key)
	return stored || claimed
}
