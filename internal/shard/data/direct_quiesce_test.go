package data

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
)

func steadySpec() shard.GroupSpec {
	s := spec(1)
	s.MessagesToSave, s.SegmentSize = 1, 8<<10
	return s
}

func retainOneSegment(d *Shard, exec *manual) {
	d.Retain(func(vsr.GroupID) partition.Retention { return partition.Retention{Bytes: 12 << 10} })
	drive(d, exec)
}

func passTicks(d *Shard, exec *manual, n int) {
	for range n {
		d.Tick()
		drive(d, exec)
	}
}

// excess is how many more bytes the logs of group 1 have than its messages.
func excess(data *Shard, d *memdisk.Disk) int {
	n := -int(data.PartitionStats(1).Snapshot().SizeBytes)
	for _, name := range d.Names() {
		if strings.HasSuffix(name, ".log") {
			n += len(d.Bytes(name))
		}
	}
	return n
}

// steadyShard has a partition that retention has gone through some times. created counts its new logs.
func steadyShard(t *testing.T, s shard.GroupSpec, rounds int) (data *Shard, exec *manual, d *memdisk.Disk, created int) {
	d = memdisk.New(memdisk.Options{OnCall: func(c memdisk.Call) {
		if c.Op == memdisk.OpCreate && strings.HasSuffix(c.Name, ".log") {
			created++
		}
	}})
	data, exec = newData(t, d, smallBulk)
	data.Create(s)
	for i := range rounds {
		for range 9 {
			stored(t, data, exec, 1, 2000-i)
		}
		retainOneSegment(data, exec)
		if err := checkpointed(t, data, exec); err != nil {
			t.Fatal(err)
		}
	}
	return data, exec, d, created
}

func TestSteadyPartitionMakesNoFiles(t *testing.T) {
	_, _, _, early := steadyShard(t, steadySpec(), 5)
	data, exec, d, late := steadyShard(t, steadySpec(), 21)
	if late != early || excess(data, d) == 0 {
		t.Errorf("%d logs were made in 5 rounds and %d in 21; %d bytes are spare", early, late, excess(data, d))
	}
	if passTicks(data, exec, quiesceTicks+1); excess(data, d) != 0 || data.Ticking() {
		t.Errorf("at rest %d bytes of dropped messages are left; ticking: %v", excess(data, d), data.Ticking())
	}
}

func TestMemoryTopicKeepsNoSpares(t *testing.T) {
	s := steadySpec()
	s.Sync = false
	if data, _, d, _ := steadyShard(t, s, 5); excess(data, d) != 0 {
		t.Errorf("%d bytes of dropped messages are left", excess(data, d))
	}
}

// Offsets restart after a purge, so the records in a reused file could be mistaken for new ones.
func TestNoFileIsReusedOverAPurge(t *testing.T) {
	data, exec, d, _ := steadyShard(t, steadySpec(), 5)
	data.Purge(1, 1, func() {})
	drive(data, exec)
	stored(t, data, exec, 1, 2000)
	stored(t, data, exec, 1, 2000)
	if err := checkpointed(t, data, exec); err != nil || excess(data, d) != 0 {
		t.Errorf("%d bytes of purged messages are left: %v", excess(data, d), err)
	}
}

// The test mixes sends, retention, checkpoints and idle times, runs the I/O queues at random
// speeds, and crashes at random moments. It fails if a partition quiesces during a direct write, or
// starts one while its file is being cut.
func TestReusedFilesOutliveCrashes(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 2))
		_, _, d, _ := steadyShard(t, steadySpec(), 1)
		acknowledged := uint64(9)
		for range 4 {
			if rng.IntN(3) == 0 {
				d = d.Kill()
			} else {
				d = d.PowerLoss(rng)
			}
			exec := &anyQueue{}
			c := dataConfig(t, d, exec)
			c.DirectFrom, c.TailBytes = 1000, -1
			data, err := Open(c, []shard.GroupSpec{steadySpec()}, 1<<20)
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			for step := range 600 {
				if m := data.groups.byID[1].machine; step%20 == 0 {
					if n, err := readableBatches(t, m); err != nil || m.NextOffset() < acknowledged || n != m.Stats().Snapshot().Messages {
						t.Fatalf("seed %d: %d messages up to offset %d, %d were acknowledged: %v", seed, n, m.NextOffset(), acknowledged, err)
					}
				}
				steadyStep(data, exec, rng, &acknowledged)
			}
		}
	}
}

func steadyStep(data *Shard, exec *anyQueue, rng *rand.Rand, acknowledged *uint64) {
	switch n := rng.IntN(100); {
	case n < 12:
		data.Send(partition.SendRequest{Group: 1, Batch: record(rng.IntN(3000))}, func(r partition.SendReply) {
			if r.Code == galgo.CodeOK {
				*acknowledged = r.Base + 1
			}
		})
	case n < 16:
		data.Retain(func(vsr.GroupID) partition.Retention { return partition.Retention{Bytes: 12 << 10} })
	case n < 19:
		data.Checkpoint(func(error) {})
	case n < 21:
		for range quiesceTicks {
			data.Tick()
		}
	default:
		exec.runOne(rng)
	}
	data.Turn()
}

// anyQueue keeps the order within each I/O queue, but not between them.
type anyQueue [sched.Queues]manual

func (a *anyQueue) Go(l sched.Queue, job func() error, done func(error)) { a[l].Go(l, job, done) }

func (a *anyQueue) runOne(rng *rand.Rand) {
	for _, l := range rng.Perm(sched.Queues) {
		if len(a[l].jobs) > 0 {
			a[l].run(0)
			return
		}
	}
}

func TestCheckpointSyncsWhatQuiescingHasCut(t *testing.T) {
	data, exec, _, _ := steadyShard(t, steadySpec(), 5)
	passTicks(data, exec, quiesceTicks+1)
	cut := int(data.Usage().Unsynced)
	if err := checkpointed(t, data, exec); err != nil || cut != 1 || int(data.Usage().Unsynced) != 0 {
		t.Errorf("%d groups unsynced after the rest, %d after the checkpoint; want 1 and 0: %v", cut, int(data.Usage().Unsynced), err)
	}
}

func TestLargeDeletionFreesSpaceAndEndsPolls(t *testing.T) {
	data, exec, d, _ := steadyShard(t, steadySpec(), 0)
	for range 200 {
		stored(t, data, exec, 1, 2000)
	}
	data.groups.byID[1].machine.Store().Evict(0)
	var plan partition.Plan
	data.Poll(1, partition.PollRequest{Strategy: galgo.FromFirst(), Count: 1}, &plan)
	retainOneSegment(data, exec)
	if err := checkpointed(t, data, exec); err != nil || excess(data, d) > 8*4*len(record(2000)) {
		t.Errorf("%d bytes are left, more than 8 segments: %v", excess(data, d), err)
	}
	if err := plan.Read(new(partition.Reply)); !errors.Is(err, partition.ErrStale) {
		t.Errorf("a poll of a segment that is a spare by now: %v, want a stale plan", err)
	}
}

// A job that only cuts a file must not exempt the next messages of a memory topic from waiting for
// the log.
func TestAWriteWithoutANewOpAnchorsNothing(t *testing.T) {
	s := steadySpec()
	s.Sync = false
	data, exec, _, _ := steadyShard(t, s, 1)
	g := data.groups.byID[1]
	data.segments.runAnchored(g, func() error { return nil }, func(error) {})
	if drive(data, exec); g.anchored {
		t.Error("the group is anchored without an op above its checkpoint")
	}
	if stored(t, data, exec, 1, 10); !g.anchored {
		t.Error("the group is not anchored after the write of a message")
	}
}
