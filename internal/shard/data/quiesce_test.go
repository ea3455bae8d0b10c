package data

import (
	"maps"
	"testing"

	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// The timing of an idleCluster, in ticks. A tick takes 1 µs.
const (
	idleHeartbeat = 5
	idleElection  = 30
	idleCompare   = 2000
)

// idleCluster is three replicas of a shard with quiesced groups, on a network without delay.
type idleCluster struct {
	t       *testing.T
	shards  [3]*Shard
	execs   [3]*manual
	nets    [3]*sent
	now     int64
	stopped [3]bool
	slow    [3]bool // it gets every fourth tick
	lost    func(*vsr.Message) bool
	frames  map[vsr.MessageKind]int // during the last call of run
}

func newIdleCluster(t *testing.T, groups vsr.GroupID) *idleCluster {
	c := createdCluster(t, groups)
	c.run(2 * idleElection)
	c.wantQuiesced()
	return c
}

// createdCluster returns a cluster that has had no turn since its groups were created.
func createdCluster(t *testing.T, groups vsr.GroupID, changes ...func(*Config)) *idleCluster {
	c := &idleCluster{t: t}
	for i := range c.shards {
		c.nets[i] = &sent{}
		c.shards[i], c.execs[i] = newData(t, memdisk.New(memdisk.Options{}), func(cfg *Config) {
			cfg.Shards, cfg.WALFileSize = 1, 1<<20
			cfg.Replication = replica.Replication{
				Founders: 3, Node: membership.NodeID(i), Peers: peersOf(membership.NodeID(i), 3), Boot: 1, Network: c.nets[i], CompareTicks: idleCompare, HeartbeatLimit: 2 * idleHeartbeat,
				Timing:  vsr.Timing{HeartbeatTicks: idleHeartbeat, ElectionTicks: idleElection, CommitTicks: 1},
				Pauses:  sched.PauseLimits{Clocks: func() (int64, int64) { return c.now, c.now }, Lag: idleElection / 3, Tick: idleElection / 6},
				Refused: func(from membership.NodeID, err error) { t.Errorf("a message of replica %d is refused: %v", from, err) },
			}
			for _, change := range changes {
				change(cfg)
			}
		})
		for id := range groups {
			c.shards[i].Create(clusterSpec(id + 1))
		}
	}
	return c
}

func (c *idleCluster) run(ticks int) {
	c.frames = map[vsr.MessageKind]int{}
	for range ticks {
		c.now++
		for i, d := range c.shards {
			if !c.stopped[i] && (!c.slow[i] || c.now%4 == 0) {
				d.Tick()
			}
		}
		for c.exchange() {
		}
	}
}

// exchange gives each running replica a turn and delivers its messages. It reports whether there were any.
func (c *idleCluster) exchange() (some bool) {
	for i, d := range c.shards {
		if c.stopped[i] {
			continue
		}
		drive(d, c.execs[i])
		messages := c.nets[i].messages
		c.nets[i].messages = nil
		for _, m := range messages {
			c.frames[m.Kind]++
			if some = true; !c.stopped[m.To] && (c.lost == nil || !c.lost(&m)) {
				c.shards[m.To].Deliver(membership.Frame{Message: m})
			}
			if m.Prepare != nil {
				m.Prepare.Memory.Release()
			}
		}
	}
	return some
}

// wantQuiesced checks that all groups are readable on the running replicas without their own heartbeats.
func (c *idleCluster) wantQuiesced() {
	c.t.Helper()
	if c.run(2 * idleElection); c.frames[vsr.MessageCommit] > 0 {
		c.t.Fatalf("idle groups have sent %v", c.frames)
	}
	for i, d := range c.shards {
		for _, s := range d.AppendStatuses(nil) {
			if !s.Readable && !c.stopped[i] {
				c.t.Fatalf("group %d is not readable on replica %d", s.Group, i)
			}
		}
	}
}

func (c *idleCluster) elections() (n uint64) {
	for _, d := range c.shards {
		n += d.host.Events().ElectionsWon
	}
	return n
}

func (c *idleCluster) awake(replica int) (n int) {
	for _, g := range c.shards[replica].groups.sorted {
		if !g.replica.Stopped() {
			n++
		}
	}
	return n
}

// The primary of a new group writes its view before anything else. That write once woke the group, which woke its backups.
func TestNewGroupsWakeInTurn(t *testing.T) {
	testenv.Long(t)
	c := createdCluster(t, 4*resumedMax)
	for range 2 * idleElection {
		if c.run(1); c.awake(0) > 2*resumedMax {
			t.Fatalf("%d groups are awake at tick %d", c.awake(0), c.now)
		}
	}
	c.wantQuiesced()
}

// Two overloaded nodes have all their groups awake. Their messages must not wake as many on the third.
func TestMessagesWakeABoundedNumberOfGroups(t *testing.T) {
	const groups, limit = 300, 10
	c := newIdleCluster(t, 3)
	c.shards[0].resumer.limit = limit
	for _, d := range c.shards {
		for id := range vsr.GroupID(groups) {
			d.Create(clusterSpec(id + 4))
		}
	}
	for range 2 * idleHeartbeat {
		if c.run(1); len(c.shards[0].resumer.resumed) > 4*limit {
			t.Fatalf("%d groups have resumed at tick %d", len(c.shards[0].resumer.resumed), c.now)
		}
	}
	if c.awake(0) > 8*limit {
		t.Fatalf("%d groups are awake", c.awake(0))
	}
	c.run(8 * idleElection)
	c.wantQuiesced()
}

// The groups of a failed node wake over several ticks, but one with a request goes first. They quiesce again without
// that node.
func TestQuiescedGroupsFailOver(t *testing.T) {
	testenv.Long(t)
	const led = 2*resumedMax + 10
	c := newIdleCluster(t, 3*led)
	c.stopped[0] = true
	c.shards[1].LinkDown(0)
	c.shards[2].LinkDown(0)
	c.shards[1].Primary(3 * led)
	c.run(1)
	if n := c.elections(); n != resumedMax {
		t.Errorf("%d elections in the first tick, want %d", n, resumedMax)
	}
	if s, _ := c.shards[1].Status(3 * led); s.Leader == 0 {
		t.Error("the last group has a request, but no new primary yet")
	}
	c.run(2 * idleElection)
	c.wantQuiesced()
	if n := c.elections(); n != led {
		t.Errorf("%d elections, want %d", n, led)
	}
}

// A pause below the election timeout causes no election, although the groups wake in turn and that node is slow.
func TestQuiescedGroupsOutlastAShortPause(t *testing.T) {
	c := newIdleCluster(t, 3*resumedMax)
	c.stopped[0] = true
	c.run(idleElection * 2 / 3)
	c.stopped[0] = false
	c.run(1)
	if c.shards[0].AppendStatuses(nil); len(c.shards[0].groups.active) > 0 {
		t.Errorf("a query of the status wakes %d groups", len(c.shards[0].groups.active))
	}
	c.slow[0] = true
	c.run(3 * idleElection)
	c.slow[0] = false
	if c.wantQuiesced(); c.elections() > 0 || c.shards[0].pauses.Count() != 1 {
		t.Errorf("%d elections after %d pauses, want none after one", c.elections(), c.shards[0].pauses.Count())
	}
}

// Without a quorum, most groups stay asleep and only stop serving reads. All of them recover when the quorum is back.
func TestGroupsWithoutAQuorumDoNotAllWake(t *testing.T) {
	testenv.Long(t)
	c := newIdleCluster(t, 2*resumedMax)
	c.lost = func(*vsr.Message) bool { return true }
	c.run(5 * idleElection)
	awake := 0
	for _, g := range c.shards[0].groups.sorted {
		if c.shards[0].status(g).Readable {
			t.Fatalf("group %d is readable", g.spec.ID)
		}
		if !g.replica.Stopped() {
			awake++
		}
	}
	if awake != resumedMax {
		t.Errorf("%d groups are awake, want %d", awake, resumedMax)
	}
	c.lost = nil
	c.run(5 * idleElection)
	c.wantQuiesced()
}

// A pause also stops the groups that were awake, and they wake in turn like the others.
func TestPauseLimitsTheGroupsThatAreAwake(t *testing.T) {
	testenv.Long(t)
	c := newIdleCluster(t, 2*resumedMax)
	c.lost = func(m *vsr.Message) bool { return m.Kind == vsr.MessageShardHeartbeat }
	c.run(5 * idleElection)
	c.now += idleElection / 2
	d := c.shards[0]
	if d.Turn(); len(d.resumer.backlog) < resumedMax {
		t.Errorf("%d groups wait, want at least %d", len(d.resumer.backlog), resumedMax)
	}
	c.lost = nil
	c.run(5 * idleElection)
	c.wantQuiesced()
}

// However long the election timeout is, an idle event loop must not sleep for so long that it sees a pause.
func TestIdleTicksAreFew(t *testing.T) {
	d, _ := newData(t, memdisk.New(memdisk.Options{}), func(cfg *Config) {
		cfg.Replication = replica.Replication{Founders: 3, Peers: peersOf(0, 3), Boot: 1, Network: &sent{}, Timing: vsr.Timing{HeartbeatTicks: 6000, ElectionTicks: 60000}}
	})
	if d.Tick(); d.IdleTicks() != 12 {
		t.Errorf("%d ticks may be deferred, want 12", d.IdleTicks())
	}
}

// A backup that misses all messages of a group stops serving it, although the shard's heartbeats arrive.
func TestBackupLearnsOfAnOpThatItMisses(t *testing.T) {
	c := newIdleCluster(t, 6)
	c.lost = func(m *vsr.Message) bool { return m.To == 2 && m.Kind != vsr.MessageShardHeartbeat }
	c.shards[0].store(3, 10)
	c.run(idleElection)
	written, _ := c.shards[2].Status(3)
	if other, _ := c.shards[2].Status(6); written.Readable || !other.Readable {
		t.Errorf("the group with the op is readable: %v, another one: %v", written.Readable, other.Readable)
	}
	c.lost = nil
	c.run(10 * idleElection)
	c.wantQuiesced()
}

// Quiesced groups still compare their states, and need not wake for that.
func TestQuiescedGroupsCompareTheirStates(t *testing.T) {
	c := newIdleCluster(t, 1)
	c.shards[1].store(1, 10)
	c.run(idleCompare)
	if c.run(2 * idleCompare); c.frames[vsr.MessageRequestHash] != 2*2 || c.frames[vsr.MessageCommit] > 0 {
		t.Errorf("%v in two intervals, want two rounds and no commit message", c.frames)
	}
}

func TestSingleOpCostsFiveMessagesForEachBackup(t *testing.T) {
	c := newIdleCluster(t, 3)
	c.shards[0].store(3, 10) // It follows the raise of the partition.
	drive(c.shards[0], c.execs[0])
	c.run(1000)
	clear(c.frames)
	c.shards[0].store(3, 10)
	drive(c.shards[0], c.execs[0])
	c.run(3)
	delete(c.frames, vsr.MessageShardHeartbeat)
	want := map[vsr.MessageKind]int{vsr.MessagePrepare: 2, vsr.MessageCommit: 2, vsr.MessagePrepareOk: 2, vsr.MessageQuiesce: 2, vsr.MessageQuiesceOk: 2}
	if awake := c.awake(0) + c.awake(1) + c.awake(2); !maps.Equal(c.frames, want) || awake > 0 {
		t.Errorf("%d replicas are awake after %v, want none after %v", awake, c.frames, want)
	}
	c.wantQuiesced()
}

func TestBusyGroupDoesNotQuiesceBetweenItsOps(t *testing.T) {
	c := newIdleCluster(t, 3)
	for i := range 5 {
		c.shards[0].store(3, 10)
		if c.run(idleHeartbeat - 2); i > 0 && c.frames[vsr.MessageQuiesce] > 0 {
			t.Fatalf("op %d has caused %v", i+1, c.frames)
		}
	}
}
