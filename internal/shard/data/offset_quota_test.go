package data

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testenv"
	"galgo/internal/vsr"
)

type quotaLimits struct {
	raisedLimits
	on bool
}

func (l quotaLimits) Rule(vsr.GroupID) partition.Retention {
	return partition.Retention{Now: 1 << 60, OffsetQuotas: l.on}
}

func TestOffsetsAreChargedAndExpireOnlyAtLevel5(t *testing.T) {
	testenv.Long(t)
	const tried, quota = 34_000, (partition.ConsumersMax - partition.OffsetsUncharged) / 2
	for on, want := range map[bool][2]uint64{false: {0, tried}, true: {quota, partition.OffsetsUncharged + quota - 4096}} {
		limits := quotaLimits{on: on}
		d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { c.Limits = limits })
		d.Create(spec(1))
		stored(t, d, exec, 1, 10)
		stored(t, d, exec, 1, 10)
		for key := range uint32(tried) {
			d.StoreOffset(partition.OffsetRequest{Group: 1, Kind: galgo.ConsumerSingle, Key: key, Born: 7}, nil, func(partition.OffsetReply) {})
			drive(d, exec)
		}
		stats := d.groups.byID[1].machine.Stats()
		charged := stats.Snapshot().OffsetsOfUser
		d.Retain(limits.Rule)
		drive(d, exec)
		if got := [2]uint64{charged, stats.Snapshot().Offsets}; got != want {
			t.Errorf("with quotas %t, the charged offsets and those after a pass are %d, want %d", on, got, want)
		}
		if err := checkpointed(t, d, exec); err != nil {
			t.Fatal(err)
		}
	}
}
