package data

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

type quotaLimits struct {
	raisedLimits
	on bool
}

func (l quotaLimits) Rule(vsr.GroupID) partition.Retention {
	return partition.Retention{OffsetQuotas: l.on}
}

func TestOffsetsAreChargedOnlyAtLevel5(t *testing.T) {
	kinds := []galgo.ConsumerKind{galgo.ConsumerSingle, galgo.ConsumerGroup, galgo.ConsumerExternal}
	for on, want := range map[bool]uint64{false: 0, true: 3} {
		limits := quotaLimits{on: on}
		d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { c.Limits = limits })
		d.Create(spec(1))
		stored(t, d, exec, 1, 10)
		for key := range uint32(partition.OffsetsUncharged + 3) {
			d.StoreOffset(partition.WriteHeader{Group: 1, Born: 7}, partition.StoreOffset{Kind: kinds[key%3], Key: key}, nil, func(partition.OffsetReply) {})
			drive(d, exec)
		}
		if got := d.groups.byID[1].machine.Stats().Snapshot(); got.OffsetsOfUser != want {
			t.Errorf("with quotas %t, %d of %d offsets are charged, want %d", on, got.OffsetsOfUser, got.Offsets, want)
		}
		if err := checkpointed(t, d, exec); err != nil {
			t.Fatal(err)
		}
	}
}
