package sim

import (
	"context"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// remoteReads is what the checks know of the reads that the clients of one process make.
type remoteReads struct {
	// shown is the highest op of each group that the process has returned to a client, by a read or a routed write.
	shown map[vsr.GroupID]vsr.Op
	lags  *groups.LagMeter
	// current is set while the result of a read from another node is passed to its client.
	current *backend.ReadResult
}

// checkedLocator checks the reads that a node serves for another as it checks those of its own clients.
type checkedLocator struct {
	*engine.Locator
	n *node
}

// Serve implements remote.Local.
func (l checkedLocator) Serve(r backend.Read, done func(backend.ReadResult)) {
	l.Locator.Serve(r, func(result backend.ReadResult) {
		if group := vsr.GroupID(r.Group); result.Outcome == backend.ReadServed {
			l.n.w.checks.reads(l.n, group, l.n.commitMin(group))
			if result.Stats.Applied != uint64(l.n.commitMin(group)) || l.n.machine(group).Stats().Learner.Load() {
				l.n.w.fail("remote", "%v serves a read of group %d as of op %d, but is a learner or has applied op %d", l.n, group, result.Stats.Applied, l.n.commitMin(group))
			}
		}
		done(result)
	})
}

// checkedRemote checks that a read from another node includes the purges and truncations in the metadata of this one.
type checkedRemote struct {
	backend.Remote
	n *node
}

// Read implements backend.Remote.
func (c checkedRemote) Read(r backend.Read, done func(backend.ReadResult)) {
	n, w := c.n, c.n.w
	p, exists := n.engine.View().PartitionOf(r.Group)
	c.Remote.Read(r, func(result backend.ReadResult) {
		if g, s := w.model.group(vsr.GroupID(r.Group)), &result.Stats; exists && result.Outcome == backend.ReadServed {
			w.cover.RemoteReads++
			if s.Generation < p.PurgeGeneration || s.Generation == p.PurgeGeneration && s.FirstOffset < p.DeletedBelow && !w.checks.mayKeep(g, p.DeletedBelow) {
				w.fail("remote", "%v reads %+v from group %d, although its metadata had purge %d and deleted segments below %d", n, *s, g.id, p.PurgeGeneration, p.DeletedBelow)
			}
		}
		outer := n.remote.current
		n.remote.current = &result
		done(result)
		n.remote.current = outer
	})
}

// Stats implements backend.Backend. It checks that a partition on other nodes does not look empty, and that a copy of its
// statistics is unknown or true. A current one includes what this node has shown.
func (b *checkedBackend) Stats(group uint64) (partition.Snapshot, bool) {
	n, g := b.n, b.n.w.model.group(vsr.GroupID(group))
	s, ok := b.Backend.Stats(group)
	if n.process != b.process {
		return s, ok
	}
	_, exists := b.View().PartitionOf(group)
	switch end := g.readableEnd(vsr.Op(s.Applied)); {
	case !ok && exists && !n.isMember(g.id):
		n.w.fail("remote", "%v takes group %d for empty, because it has no replica", n, group)
	case ok && exists && !s.Remote && s.CatchingUp && b.View().HasFounders():
		n.w.fail("remote", "%v reads group %d from its own replica, which is catching up", n, group)
	case !s.Remote || s.Unknown:
	case s.EndOffset != end || s.Segments == 0:
		n.w.fail("remote", "%v has the statistics %+v of group %d, which ends at %d as of that op", n, s, group, end)
	case !s.Behind && vsr.Op(s.Applied) < n.remote.shown[g.id]:
		n.w.fail("remote", "%v takes its statistics from op %d of group %d for current, but has returned op %d", n, s.Applied, group, n.remote.shown[g.id])
	}
	return s, ok
}

// describe requests the sizes, the stored offsets and the lag of a topic. checkedBackend checks what the broker gets for that.
func (c *client) describe() {
	p := c.anyGroup()
	if p == nil {
		return
	}
	n := c.node
	c.begun()
	request(c, "describe", func(ctx context.Context, conn *broker.Conn) bool {
		q := conn.QueryNode(ctx, &broker.Session{Actor: c.actor})
		defer q.Done()
		stream, topic := galgo.NumericID(p.Stream), galgo.NumericID(p.Topic)
		q.RequireComplete()
		details, _ := q.Topic(stream, topic)
		c.w.cover.PartitionsDescribed += len(details.Partitions)
		_, code := q.StoredOffsets(stream, topic)
		n.checkLag(ctx, conn, p)
		return code == galgo.CodeOK
	}, func(bool, attemptResult) { c.done() })
}

// checkLag measures the lag of the consumer groups of a partition's topic. In that partition each must be unknown, or true
// as of an op that is not older than what the node had shown.
func (n *node) checkLag(ctx context.Context, conn *broker.Conn, p *metadata.Partition) {
	view, m := conn.View(), n.w.model.group(vsr.GroupID(p.Group))
	t, ok := view.TopicOf(p)
	if _, exists := view.PartitionOf(p.Group); !ok || !exists {
		return
	}
	for g := range view.ConsumerGroups(t) {
		shown := n.remote.shown[m.id]
		lag := n.remote.lags.Measure(ctx, conn.Consumer(), view, g).Partitions[p.ID]
		if now, ok := conn.View().ConsumerGroupAt(g.Stream, g.Topic, g.ID); !lag.Known || !ok || now.KeepsOffsets() {
			continue
		}
		stored, ended := false, false
		for op := shown; op <= m.head(); op++ {
			o := m.offsetAt(consumerKey{galgo.ConsumerGroup, g.ID}, op)
			end := m.readableEnd(op)
			stored, ended = stored || o.set == lag.HasStored && (!o.set || o.value == lag.Stored), ended || end == lag.End
		}
		n.w.cover.LagsMeasured++
		if !stored || !ended || lag.Offset > lag.End {
			n.w.fail("remote", "%v measures the lag %+v in group %d, which was not true at any op from %d on", n, lag, m.id, shown)
		}
	}
}

// readOp returns the op as of which the read that is ending was served, and whether another node has served it.
func (n *node) readOp(group vsr.GroupID) (op vsr.Op, remote bool) {
	if r := n.remote.current; r != nil {
		return vsr.Op(r.Stats.Applied), true
	}
	return n.commitMin(group), false
}

// beginRead is called when a client's read of a partition begins. The returned function checks a read that has
// succeeded, and returns the same as readOp. Wherever it is served, it must include what the process had shown before.
func (n *node) beginRead(group vsr.GroupID) func() (op vsr.Op, remote bool) {
	shown := n.remote.shown[group]
	return func() (vsr.Op, bool) {
		op, remote := n.readOp(group)
		if !remote {
			n.w.checks.reads(n, group, op)
		}
		if op < shown {
			n.w.fail("reads", "%v returns a read from op %d of group %d, but had returned op %d before it began", n, op, group, shown)
		}
		n.show(group, op)
		return op, remote
	}
}

func (n *node) show(group vsr.GroupID, op vsr.Op) {
	if n.remote.shown != nil {
		n.remote.shown[group] = max(n.remote.shown[group], op)
	}
}
