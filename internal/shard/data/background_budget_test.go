package data

import (
	"testing"
	"time"

	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// busyRate is half of what a busyBudget has spent, and so its rate after a slow write.
const busyRate = 10 << 20

// busyBudget has no limit yet. It is its own clock.
type busyBudget struct {
	*sched.Budget
	now time.Duration
}

func newBusyBudget() *busyBudget {
	b := new(busyBudget)
	b.Budget = sched.NewBudget(b)
	b.Spend(2 * busyRate)
	return b
}

func (b *busyBudget) Now() uint64 { return uint64(b.now.Microseconds()) }

func (b *busyBudget) rate() uint64 {
	rate, _ := b.Overloaded()
	return rate
}

// shard returns a shard with this budget, whose two groups have a segment each.
func (b *busyBudget) shard(t *testing.T) (*Shard, *holding) {
	exec := new(holding)
	d, _ := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { c.Background, c.Executor, c.DirectFrom = b.Budget, exec, bulk })
	for id := range vsr.GroupID(2) {
		d.Create(spec(id + 1))
		stored(t, d, &exec.now, id+1, 10)
	}
	if err := checkpointed(t, d, &exec.now); err != nil {
		t.Fatal(err)
	}
	return d, exec
}

func TestSlowWriteLimitsBackgroundWork(t *testing.T) {
	for size, hangs := range map[int]func(sched.Queue) bool{10: func(q sched.Queue) bool { return q == sched.QueueLog }, bulk: isDirectWrite} {
		b := newBusyBudget()
		d, exec := b.shard(t)
		exec.holds = hangs
		d.store(1, size)
		ticks := 0
		for ; b.rate() == 0 && ticks <= sched.SlowWriteTicks; ticks++ {
			drive(d, &exec.now)
			d.Tick()
		}
		if ticks != sched.SlowWriteTicks {
			t.Errorf("a write of %d bytes has taken %d ticks, and the rate is %d", size, ticks, b.rate())
		}
	}
}

func TestSendsRaiseTheLimitOfBackgroundWork(t *testing.T) {
	b := newBusyBudget()
	b.NoteSlowWrite()
	b.NoteProduced(busyRate)
	d, _ := b.shard(t)
	d.Tick()
	d.Tick()
	b.now += time.Second
	if got, want := b.rate()-busyRate, uint64(2*len(record(10))); got != want {
		t.Errorf("the rate has risen by %d, want %d", got, want)
	}
}

func TestScrubAwaitsTheBudget(t *testing.T) {
	b := newBusyBudget()
	b.NoteSlowWrite()
	b.Spend(busyRate)
	d, exec := b.shard(t)
	for _, want := range []bool{false, true} {
		d.Scrub(shard.ScrubStep{Elapsed: time.Minute, Period: time.Minute})
		if drive(d, &exec.now); d.scrub.bytes == 0 || d.scrub.ended > 0 != want {
			t.Fatalf("after %v the scrub has read %d bytes; want the end of its round: %t", b.now, d.scrub.bytes, want)
		}
		b.now += time.Minute
	}
}

func TestPassAwaitsNoBudgetOnANearlyFullDisk(t *testing.T) {
	s := newCompactedShard(t)
	s.cfg.Background, s.cfg.Space = spentBudget(), spaceAtLevel(t, space.Low)
	if s.retain(); s.Stats().Cleaner.Passes == 0 {
		t.Error("the pass waits")
	}
}

func TestReadsForPeersUseTheBudget(t *testing.T) {
	const size = 1000
	for _, kind := range []vsr.MessageKind{vsr.MessageRequestPrepares, vsr.MessageRequestChunk, vsr.MessageRequestCopy} {
		b, c := newBusyBudget(), createdCluster(t, 1)
		d, exec := newData(t, memdisk.New(memdisk.Options{}), func(cfg *Config) {
			cfg.Shards, cfg.Replication = 1, c.shards[1].cfg.Replication
			cfg.Background = b.Budget
		})
		ask := func(m vsr.Message) {
			m.Group, m.Boot = 1, 1
			d.Deliver(membership.NewFrame(0, 1, m))
			c.run(idleElection)
		}
		c.shards[1], c.execs[1] = d, exec
		d.Create(clusterSpec(1))
		c.run(idleHeartbeat)
		d.store(1, size)
		c.run(idleHeartbeat)

		request, core := vsr.Message{Kind: kind, Rest: new(vsr.Rest)}, d.groups.byID[1].replica.Core()
		if kind == vsr.MessageRequestPrepares {
			request.Refs = []vsr.Ref{{Op: core.Head(), Identity: core.HeadIdentity()}}
		} else if err := checkpointed(t, d, exec); err != nil {
			t.Fatal(err)
		}
		if kind == vsr.MessageRequestChunk {
			c.lost = func(m *vsr.Message) bool {
				if m.Kind == vsr.MessageOffer {
					request.Offer, request.Length = m.Offer, size
				}
				return false
			}
			ask(vsr.Message{Kind: vsr.MessageRequestOffer})
		}
		ask(request)
		if b.NoteSlowWrite(); b.rate() < busyRate+size/2 {
			t.Errorf("%v for %d bytes counts as %d", kind, size, 2*(b.rate()-busyRate))
		}
	}
}
