package data

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// trio is three replicas of a shard, on links that lose messages and are cut for a while.
type trio struct {
	rng     *rand.Rand
	shards  [3]*Shard
	execs   [3]*manual
	nets    [3]*sent
	cut     int // the replica that hears nothing, or 3
	created vsr.GroupID
	events  []string
}

func newTrio(t *testing.T, seed uint64) *trio {
	w := &trio{rng: rand.New(rand.NewPCG(seed, 0)), cut: 3}
	for i := range w.shards {
		w.nets[i] = &sent{}
		w.shards[i], w.execs[i] = newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
			c.Replication = replica.Replication{
				Founders: 3, Node: membership.NodeID(i), Peers: peersOf(membership.NodeID(i), 3), Boot: 1, Network: w.nets[i], Rand: rand.New(rand.NewPCG(seed, uint64(i))),
				Timing: vsr.Timing{HeartbeatTicks: 8, RetransmitTicks: 4, ElectionTicks: 30, ViewChangeTicks: 30, RepeatTicks: 6, ProbeTicks: 8, RepairTicks: 8, CommitTicks: 1},
			}
		})
	}
	w.create()
	return w
}

func (w *trio) create() {
	for range 4 {
		w.created++
		for _, d := range w.shards {
			d.Create(clusterSpec(w.created))
		}
	}
}

func (w *trio) say(format string, args ...any) {
	w.events = append(w.events, fmt.Sprintf(format, args...))
}

// step has something happen, or not, and then a tick pass.
func (w *trio) step() {
	i, id := w.rng.IntN(3), 1+vsr.GroupID(w.rng.IntN(int(w.created)))
	d := w.shards[i]
	switch w.rng.IntN(150) {
	case 0, 1, 2:
		d.Send(partition.SendRequest{Group: uint64(id), Batch: record(10)}, func(r partition.SendReply) {
			w.say("%d: a batch of group %d: %v, %d", i, id, r.Code, r.Base)
		})
	case 3, 4:
		d.NoteReported(id, 1+vsr.Op(w.rng.IntN(10)))
		d.WhenReadable(id, func(applied bool) { w.say("%d: a read of group %d: %v", i, id, applied) })
	case 5:
		w.cut = w.rng.IntN(6)
	case 6:
		d.LinkDown(membership.NodeID(w.rng.IntN(3)))
	case 7:
		to, err := d.StepDown(id)
		w.say("%d: a step down: %d, %v", i, to, err)
	case 8:
		d.Rebalance(&replica.Placement{Healthy: membership.SetOf(0, 1, 2), ViewAge: []uint64{20, 20, 20}, Steps: 1, Take: func() bool { return true }})
	case 9:
		if w.rng.IntN(6) == 0 {
			for _, d := range w.shards {
				d.Remove(id, false)
			}
			w.create()
		}
	}
	for i, d := range w.shards {
		d.Tick()
		drive(d, w.execs[i])
	}
	for i := range w.shards {
		w.carry(i)
	}
}

// carry brings what a replica has sent to the others.
func (w *trio) carry(from int) {
	messages := w.nets[from].messages
	w.nets[from].messages = nil
	for _, m := range messages {
		w.say("%d to %d: %v of group %d, view %d, op %d, beat %d", m.From, m.To, m.Kind, m.Group, m.View, m.Op, m.Beat)
		if int(m.To) != w.cut && from != w.cut && w.rng.IntN(20) > 0 {
			w.shards[m.To].Deliver(membership.Frame{Message: m})
			drive(w.shards[m.To], w.execs[m.To])
		}
	}
}

// Groups that sleep between ticks do the same as groups that every tick looks at.
//
// It fails without any of these:
//
//   - input wakes a group
//   - a group that has something to do, or readers that wait, does not sleep
func TestGroupsAreLookedAtInTime(t *testing.T) {
	alone, looked := 0, 0
	for seed := range uint64(4) {
		dozing, awake := newTrio(t, seed), newTrio(t, seed)
		for tick := range 1500 {
			for _, d := range awake.shards {
				for _, g := range d.groups.sorted {
					d.groups.wake(g)
				}
			}
			for _, d := range dozing.shards {
				for at, g := range d.groups.sorted {
					switch {
					case !g.sleeps:
						looked++
					case max(g.replica.SleepUntil(), d.host.Now()+1) < d.groups.schedule.due[at]:
						t.Fatalf("group %d is left alone until tick %d; it may sleep until tick %d", g.spec.ID, d.groups.schedule.due[at], g.replica.SleepUntil())
					default:
						alone++
					}
				}
			}
			dozing.step()
			awake.step()
			if !slices.Equal(dozing.events, awake.events) {
				t.Fatalf("seed %d, tick %d:\n%v\nlooked at with each tick:\n%v", seed, tick, dozing.events, awake.events)
			}
			dozing.events, awake.events = nil, nil
		}
	}
	t.Logf("%d left alone, %d looked at", alone, looked)
	if alone < looked/10 {
		t.Errorf("groups were left alone %d times and looked at %d times", alone, looked)
	}
}

// sleeping is a replica with so many groups, all of which sleep.
func sleeping(t *testing.T, groups vsr.GroupID) (*Shard, *manual) {
	t.Helper()
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
		c.Replication = replica.Replication{Founders: 3, Node: 2, Peers: peersOf(2, 3), Boot: 1, Network: &sent{}}
	})
	for id := range groups {
		d.Create(clusterSpec(3*id + 3)) // led by another replica
	}
	drive(d, exec)
	for range 3 {
		d.Tick()
		drive(d, exec)
	}
	for _, g := range d.groups.sorted {
		if !g.sleeps {
			t.Fatalf("group %d is awake", g.spec.ID)
		}
	}
	return d, exec
}

// The last record of a removed group is written after its removal: the completion does not
// wake the group.
func TestRemovedGroupIsNotWoken(t *testing.T) {
	d, exec := sleeping(t, 2)
	p := &vsr.Prepare{Header: vsr.Header{Group: 6, Op: 1, Timestamp: 1, Operation: partition.OpPurge}, Body: partition.Purge{Generation: 1}.Append(nil)}
	p.Finalize()
	d.Deliver(membership.Frame{Message: vsr.Message{Kind: vsr.MessagePrepare, To: 2, Group: 6, Boot: 1, Op: 1, Identity: p.Identity, Prepare: p}})
	d.Turn()
	d.Tick()
	d.Turn()
	d.Tick()
	if g := d.groups.byID[6]; !g.sleeps || !g.replica.Writing() {
		t.Fatalf("dozes %v, writing %v", g.sleeps, g.replica.Writing())
	}
	d.Remove(6, false)
	drive(d, exec)
}

// A group is removed during a tick, by a reader that gives up. The schedule of the others
// stays right.
func TestGroupsBehindARemovedOneStayInTime(t *testing.T) {
	d, _ := sleeping(t, 2)
	d.NoteReported(3, 1)
	gone := false
	d.WhenReadable(3, func(bool) { gone = true; d.Remove(3, false) })
	for range replica.ReaderTicksMax {
		d.groups.wake(d.groups.byID[6])
		d.Tick()
	}
	if !gone || !slices.Equal(d.groups.schedule.ids, []vsr.GroupID{6}) || len(d.groups.schedule.due) != 1 {
		t.Fatalf("gone %v, left are %v, due %v", gone, d.groups.schedule.ids, d.groups.schedule.due)
	}
	if g := d.groups.byID[6]; !g.sleeps && d.groups.schedule.due[0] > d.host.Now() {
		t.Errorf("group 6 is awake and not looked at before tick %d, now is %d", d.groups.schedule.due[0], d.host.Now())
	}
}

// A new group does not see the ticks from before its creation.
func TestGroupIsAsOldAsItIs(t *testing.T) {
	d, exec := sleeping(t, 1)
	for range 1000 {
		d.Tick()
		drive(d, exec)
	}
	d.Create(clusterSpec(6))
	drive(d, exec)
	if age := d.groups.byID[6].replica.Core().ViewAge(); age > 1 {
		t.Errorf("a new group is in its view for %d ticks", age)
	}
}
