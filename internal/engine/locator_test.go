package engine

import (
	"testing"

	"galgo/internal/backend"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// silentRemote is a backend.Remote whose members have not responded yet.
type silentRemote struct{ backend.Remote }

func (silentRemote) Stats(uint64) partition.Snapshot {
	return partition.Snapshot{Remote: true, Behind: true, Unknown: true}
}

// A replica becomes a learner, is removed, and is created again. The partition exists all the time.
func TestReadsStayMonotonicWhenAReplicaMoves(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, groupOf := c.begin()
	c.createTopic(admin, "t")
	group := groupOf("t", 0)
	c.send(group, "a")
	c.all(group, 1)

	e := c.nodes[2].engine
	l, d, id := &e.Locator, e.data[e.shardOf(group)], vsr.GroupID(group)
	e.disk.MemberID = 1 // A node that has joined may lack replicas at any level.
	l.Connect(silentRemote{})
	read, _ := e.Stats(group)
	expectRemote := func(when string) {
		t.Helper()
		if p, _ := l.Progress(group); !l.IsRemote(group) || p.Op < read.Applied || l.Arrived(group) != read.Arrived {
			t.Errorf("%s: remote %t, op %d, %d bytes arrived; want true, %d and %d", when, l.IsRemote(group), p.Op, l.Arrived(group), read.Applied, read.Arrived)
		}
		if s, ok := e.Stats(group); !ok || !s.Unknown {
			t.Errorf("%s: the statistics are %+v, %t", when, s, ok)
		}
	}
	woken := false
	e.Watch(group, read.Arrived+1, func() { woken = true })
	c.round()

	d.PartitionStats(id).Learner.Store(true)
	expectRemote("with a learner")
	e.removeGroup(e.View(), d, id)
	expectRemote("without a replica")
	if !woken {
		t.Error("the watch of the removed replica is not woken")
	}

	l.Observed(group, read.Applied+5, 0)
	spec, _ := e.spec(e.View(), group)
	e.createGroup(d, spec)
	if s, _ := e.Stats(group); s.Remote || s.Arrived != read.Arrived || d.PartitionStats(id).Expected.Load() != read.Applied+5 {
		t.Errorf("the new replica has %+v, and expects op %d; want op %d", s, d.PartitionStats(id).Expected.Load(), read.Applied+5)
	}
}

// Another node may still take a learner for a member. The simulator seldom sends it a read just then.
func TestALearnerServesNoOtherNode(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, groupOf := c.begin()
	c.createTopic(admin, "t")
	group := groupOf("t", 0)
	c.send(group, "a")
	c.all(group, 1)

	e := c.nodes[2].engine
	d := e.data[e.shardOf(group)]
	for _, learner := range []bool{false, true} {
		d.PartitionStats(vsr.GroupID(group)).Learner.Store(learner)
		read := backend.Read{What: backend.ReadOldest, Value: 1}
		read.Group = group
		if served := e.Locator.serve(d, &read, false).Outcome == backend.ReadServed; served == learner {
			t.Errorf("learner %t: served %t", learner, served)
		}
	}
}
