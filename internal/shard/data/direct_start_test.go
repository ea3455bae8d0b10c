package data

import (
	"math/rand/v2"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/testutil/testenv"
)

func smallBulk(c *Config) { c.DirectFrom = 1000 }

func startWithBulk(t *testing.T, d *memdisk.Disk, s shard.GroupSpec) (*Shard, *manual, error) {
	exec := &manual{}
	c := dataConfig(t, d, exec)
	smallBulk(&c)
	data, err := Open(c, []shard.GroupSpec{s}, 1<<20)
	return data, exec, err
}

// Direct writes fill the disk while the log hardly grows. A start still needs a spare log file.
func TestStartOnADiskThatDirectWritesHaveFilled(t *testing.T) {
	d := memdisk.New(memdisk.Options{Capacity: 600 << 10})
	data, exec := newData(t, d, smallBulk)
	s := spec(1)
	s.MessagesToSave = 1
	for data.Create(s); len(data.segments.paused) == 0; {
		stored(t, data, exec, 1, 7<<10)
	}
	if _, _, err := startWithBulk(t, d.Kill(), s); err != nil {
		t.Error(err)
	}
}

func TestStartWithAFullLogAndUnmarkedDirectWrites(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	data, exec := newData(t, d, smallBulk)
	s := spec(1)
	s.Sync, s.MessagesToSave = false, 1
	data.Create(s)
	stored(t, data, exec, 1, 2000)
	full := memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Times: memdisk.Forever}
	d.Inject(full)
	for response := new(galgo.CodeOK); *response == galgo.CodeOK; drive(data, exec) {
		response = data.store(1, 2000)
	}
	for range replica.SyncAfterTicks {
		data.Tick()
		drive(data, exec)
	}
	if err := data.Close(); err != nil {
		t.Fatal(err)
	}
	d = d.Kill()
	d.Inject(full)
	if _, _, err := startWithBulk(t, d, s); err != nil {
		t.Error(err)
	}
}

func TestSmallBatchBeforeADirectWriteLeavesNoHole(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	data, exec := newData(t, d, smallBulk)
	data.Create(spec(1))
	stored(t, data, exec, 1, 2000)
	if err := checkpointed(t, data, exec); err != nil {
		t.Fatal(err)
	}
	stored(t, data, exec, 1, 10)
	stored(t, data, exec, 1, 2000)
	r, err := segment.Inspect(d, segment.Dir(1)+"/00000000000000000000.log", nil, nil)
	if err != nil || r.Problem != nil || r.Records != 3 {
		t.Errorf("%d sound records, want 3: %v, %v", r.Records, r.Problem, err)
	}
}

// Each crash is followed by a start in which a sync fails, and by another crash; the topic changes its
// durability between them. It fails if a start removes segments without emptying them first.
func TestStartsThatFailLeaveASoundDirectory(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 1))
		d := memdisk.New(memdisk.Options{})
		crash := func() {
			if rng.IntN(2) == 0 {
				d = d.Kill()
			} else {
				d = d.PowerLoss(rng)
			}
		}
		data, exec := newData(t, d, smallBulk)
		s := spec(1)
		s.MessagesToSave, s.SegmentSize, s.Preallocate, s.Sync = uint32(1+rng.IntN(3)), 8<<10, seed%3 == 0, seed%4 == 0
		data.Create(s)
		durable := uint64(0)
		for range 4 {
			for range rng.IntN(10) {
				stored(t, data, exec, 1, []int{10, 2000, 3000}[rng.IntN(3)])
				if rng.IntN(6) == 0 && checkpointed(t, data, exec) == nil || s.Sync {
					durable = data.groups.byID[1].machine.NextOffset()
				}
			}
			crash()
			s.Sync = rng.IntN(4) == 0
			d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, KeepCache: true, At: 1 + rng.IntN(6), Match: func(n string) bool { return strings.HasPrefix(n, "groups") }})
			_, _, _ = startWithBulk(t, d, s) // fails if it comes to that sync
			crash()
			var err error
			if data, exec, err = startWithBulk(t, d, s); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			m := data.groups.byID[1].machine
			if n, err := readableBatches(t, m); err != nil || n < durable || n != m.NextOffset() {
				t.Fatalf("seed %d: %d of %d messages can be read, %d were durable: %v", seed, n, m.NextOffset(), durable, err)
			}
		}
	}
}

func readableBatches(t *testing.T, m *partition.Machine) (n uint64, err error) {
	for r := m.Store().Reader(func(err error) { t.Error(err) }); ; n++ {
		if b, _, err := r.Next(); b == nil {
			return n, err
		}
	}
}
