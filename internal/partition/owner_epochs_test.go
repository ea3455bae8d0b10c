package partition

import (
	"slices"
	"testing"

	"galgo"
)

func (r *rig) fence(key uint32, epoch uint64) galgo.Code {
	return r.apply(Entry{Operation: OpFence, Body: Fence{key, epoch}.Append(nil)}).Code
}

func (r *rig) storeAs(epoch, offset uint64) galgo.Code {
	return r.apply(Entry{Operation: OpStoreOffset, Body: StoreOffset{Kind: galgo.ConsumerGroup, Key: 1, Offset: offset, OwnerEpoch: epoch}.Append(nil)}).Code
}

func (r *rig) deleteAs(epoch uint64) galgo.Code {
	return r.apply(Entry{Operation: OpDeleteOffset, Body: DeleteOffset{Kind: galgo.ConsumerGroup, Key: 1, OwnerEpoch: epoch}.Append(nil)}).Code
}

// Once a member of a consumer group has presented its owner epoch, requests of earlier owners are
// refused. Otherwise the stored offset could go back after the new owner has read it, and
// messages would be processed again.
//
// It fails without any of these:
//   - stores, deletions and fences of earlier owners are refused
//   - a store and a deletion fence as well
//   - owner epochs are in the checkpoint, and Open loads them
//   - owner epochs survive purges and deleted offsets, and end when the group is deleted
func TestFormerOwnersAreFenced(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	r.send(10, 8)
	want := func(what string, code, wanted galgo.Code, offset int) {
		t.Helper()
		stored, ok := r.m.consumers.get(galgo.ConsumerGroup, 1)
		if !ok {
			stored = ^uint64(0)
		}
		if code != wanted || int(stored) != offset {
			t.Fatalf("%s: code %v, stored %d; want %v, %d", what, code, int(stored), wanted, offset)
		}
	}
	want("stored without any claim", r.storeAs(3, 2), galgo.CodeOK, 2)
	want("claimed", r.fence(1, 5), galgo.CodeOK, 2)
	want("stored by who had it before", r.storeAs(4, 7), galgo.CodeResourceNotFound, 2)
	want("deleted by who had it before", r.deleteAs(4), galgo.CodeResourceNotFound, 2)
	want("stored by who claimed it", r.storeAs(5, 6), galgo.CodeOK, 6)
	want("claimed again", r.fence(1, 5), galgo.CodeOK, 6)
	want("claimed by who had it before", r.fence(1, 4), galgo.CodeResourceNotFound, 6)
	want("stored by who has it since then", r.storeAs(6, 5), galgo.CodeOK, 5)
	want("a single consumer's is another matter", r.store(galgo.ConsumerSingle, 1, 9, false), galgo.CodeOK, 5)
	want("stored by who claimed it, after another's store", r.storeAs(5, 9), galgo.CodeResourceNotFound, 5)
	want("deleted by who has it since later", r.deleteAs(7), galgo.CodeOK, -1)
	want("deleted again", r.deleteAs(7), galgo.CodeConsumerOffsetNotFound, -1)
	want("stored late, after the deletion", r.storeAs(6, 7), galgo.CodeResourceNotFound, -1)
	r.purge(1)
	r.send(10, 8)
	want("stored late, after a purge", r.storeAs(4, 7), galgo.CodeResourceNotFound, -1)
	c, err := DecodeCheckpoint(r.m.State().Append(nil))
	if err != nil || !slices.Equal(c.ownerEpochs, []ownerEpoch{{1, 7}}) {
		t.Fatalf("a checkpoint has %+v, %v", c.ownerEpochs, err)
	}
	mustEqual(t, "after a replay", r, r.twin())
	r.must(r.save())
	r.must(r.reopen(r.cfg.Disk))
	want("stored late, after a restart", r.storeAs(4, 7), galgo.CodeResourceNotFound, -1)
	if groups := r.m.KnownGroups(); !slices.Equal(groups, []uint32{1}) || !r.m.KnowsGroup(1) {
		t.Fatalf("known groups %v", groups)
	}
	want("the group is deleted", r.deleteAs(GroupDeleted), galgo.CodeOK, -1)
	if r.m.KnowsGroup(1) || len(r.m.KnownGroups()) > 0 {
		t.Error("something of a deleted group is left")
	}
	want("and again", r.deleteAs(GroupDeleted), galgo.CodeConsumerOffsetNotFound, -1)
}

// A full table takes no further group, and still records owner epochs of the groups that it has.
func TestOwnerEpochsAreBounded(t *testing.T) {
	var all ownerEpochs
	for key := range uint32(ownerEpochsMax) {
		all.set(key, 9)
	}
	all.set(ownerEpochsMax, 9)
	all.set(7, 11)
	if len(all.sorted) != ownerEpochsMax || all.epoch(ownerEpochsMax) != 0 || all.epoch(7) != 11 {
		t.Errorf("%d tenures, of the one too many %d, of a known one %d", len(all.sorted), all.epoch(ownerEpochsMax), all.epoch(7))
	}
}

func TestSingleConsumersHaveNoOwnerEpoch(t *testing.T) {
	if _, err := DecodeStoreOffset(StoreOffset{Kind: galgo.ConsumerSingle, OwnerEpoch: 1}.Append(nil)); err == nil {
		t.Error("a store of a single consumer with a tenure")
	}
	if _, err := DecodeDeleteOffset(DeleteOffset{Kind: galgo.ConsumerSingle, OwnerEpoch: 1}.Append(nil)); err == nil {
		t.Error("a deletion of a single consumer with a tenure")
	}
}
