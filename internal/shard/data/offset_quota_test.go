package data

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
)

func TestOffsetsAreChargedToTheirUser(t *testing.T) {
	kinds := []galgo.ConsumerKind{galgo.ConsumerSingle, galgo.ConsumerGroup, galgo.ConsumerExternal}
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	for key := range uint32(partition.OffsetsUncharged + 3) {
		d.StoreOffset(partition.WriteHeader{Group: 1, Born: 7}, partition.StoreOffset{Kind: kinds[key%3], Key: key}, nil, func(partition.OffsetReply) {})
		drive(d, exec)
	}
	if got := d.groups.byID[1].machine.Stats().Snapshot(); got.OffsetsOfUser != 3 {
		t.Errorf("%d of %d offsets are charged, want 3", got.OffsetsOfUser, got.Offsets)
	}
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
}
