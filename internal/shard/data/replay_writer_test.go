package data

import (
	"testing"

	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/space"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
)

// A start must not need the memory of all batches since the checkpoint, or a node in a small container might never start again.
func TestStartWritesSegmentsWhileItReplays(t *testing.T) {
	testenv.Long(t)
	const size, batches, tails = 1 << 20, 24, 2 << 20
	for name, c := range map[string]struct {
		groups, directFrom int
		unsyncedMax        int
		free               uint64
		bounded            bool
	}{
		"through the log":                      {1, 0, 0, 1 << 40, true},
		"direct writes behind the first batch": {1, 1000, 0, 1 << 40, true},
		"small partitions":                     {12, 0, 0, 1 << 40, true},
		"more partitions than open files":      {12, 0, 1, 1 << 40, true},
		"a disk that is nearly full":           {1, 0, 0, 32 << 20, false},
	} {
		t.Run(name, func(t *testing.T) {
			configure := func(cfg *Config) {
				cfg.DirectFrom, cfg.WALFileSize, cfg.TailsBytes = c.directFrom, 32<<20, tails
				cfg.Space = space.New(space.Options{Free: func() (free, total uint64, _ error) { return c.free, 1 << 40, nil }})
			}
			d := memdisk.New(memdisk.Options{})
			data, exec := newData(t, d, configure)
			var specs []shard.GroupSpec
			for id := range vsr.GroupID(c.groups) {
				s := spec(id + 1)
				s.SegmentSize = 10 * size
				specs = append(specs, s)
				data.Create(s)
				for range batches / c.groups {
					stored(t, data, exec, s.ID, size)
				}
			}
			for range 2 {
				d = d.PowerLoss(nil)
				cfg := dataConfig(t, d, &manual{})
				configure(&cfg)
				cfg.UnsyncedMax = c.unsyncedMax
				data, err := Open(cfg, specs, 1<<20)
				if err != nil {
					t.Fatal(err)
				}
				resident := int64(0)
				for _, s := range specs {
					wantMessages(t, data, s.ID, uint64(batches/c.groups))
					bytes, _, _ := data.groups.byID[s.ID].machine.Store().Usage().Load()
					resident += int64(bytes)
				}
				if open := data.segments.unsynced.Load(); c.unsyncedMax > 0 && open > int64(unsyncedFactor*c.unsyncedMax) {
					t.Errorf("%d segments have unsynced writes after the replay", open)
				}
				if bounded := resident <= tails; bounded != c.bounded || data.groups.byID[1].saved.head.Op > 0 {
					t.Fatalf("%d bytes are in memory after the replay from op %d; want a bound: %v", resident, data.groups.byID[1].saved.head.Op, c.bounded)
				}
			}
		})
	}
}

// A start truncates the segments to the checkpoint, so writing them again takes no new space.
func TestStartOnAFullDiskWritesSegmentsIfItHasAReserve(t *testing.T) {
	const size, batches, tails = 16 << 10, 10, 32 << 10
	d, free := memdisk.New(memdisk.Options{}), uint64(1<<30)
	configure := func(c *Config) {
		c.Shards, c.TailsBytes = 4, tails
		c.Space = space.New(space.Options{Disk: d, LogFile: c.WALFileSize, Free: func() (uint64, uint64, error) { return free, 16 << 20, nil }})
	}
	data, exec := newData(t, d, configure)
	data.cfg.Space.Tend()
	data.Create(spec(1))
	for range batches {
		stored(t, data, exec, 1, size)
	}
	d, free = d.Kill(), size*batches
	cfg := dataConfig(t, d, &manual{})
	configure(&cfg)
	data, err := Open(cfg, []shard.GroupSpec{spec(1)}, 1)
	if err != nil {
		t.Fatal(err)
	}
	if wantMessages(t, data, 1, batches); data.memory.all.bytes > tails {
		t.Errorf("%d bytes are in memory after the replay", data.memory.all.bytes)
	}
}
