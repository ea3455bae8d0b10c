package engine

import (
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// The primary of the first view may send a prepare before its own log has it. If it dies then, its
// disk must show that it took part. Otherwise it would begin the first view again and give the
// same op to another prepare, while the others may have committed the first one.
func TestFirstPrimaryDoesNotForgetThatItBegan(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	sent := map[uint8]bool{} // nodes that have sent a message
	c.lost = func(m vsr.Message) bool {
		sent[m.From] = true
		return false
	}
	for i := range c.nodes {
		disk := c.disks[i].Clone()
		for !sent[uint8(i)] {
			disk = c.disks[i].Clone().PowerLoss(nil)
			c.round()
		}
		// Start the node from its disk as a power loss just before its first message left it.
		w := c.nodes[i]
		c.disks[i] = disk
		c.start(i, false)
		for loop := range c.nodes[i].loops {
			for _, s := range c.nodes[i].engine.Statuses(loop) {
				if s.Status == vsr.StatusNormal && s.Primary {
					t.Errorf("node %d has spoken to others, and begins as the primary of group %d", i, s.Group)
				}
			}
		}
		c.nodes[i] = w
	}
}

// The primary of a first view sends an op and loses power before the op is on its own disk. When
// it is back, with nothing of the group, it must not give the same place in the same view to
// another op.
func TestPrimaryOfTheFirstViewThatForgets(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, group := c.begin()
	c.createTopic(admin, "t")
	g := group("t", 0)
	primary, backup := int(g%3), uint8((g+1)%3)
	c.all(g, 0)
	c.until("the view runs", func() bool {
		s := c.status(primary, g)
		return s.Primary && s.State == c.status(int(backup), g).State
	})
	c.lost = func(m vsr.Message) bool {
		return uint64(m.Group) == g && (m.Kind == vsr.MessagePrepareOk || m.Kind == vsr.MessagePrepare && m.To != backup)
	}
	c.nodes[primary].engine.Send(partition.SendRequest{Group: g, Batch: batchOf("first")}, func(partition.SendReply) {})
	c.nodes[primary].turn(1)
	c.nodes[primary].hold(1, sched.QueueLog) // the op never reaches its own disk
	c.until("one backup has the op, after the raise", func() bool { return c.status(int(backup), g).Head == 2 })
	c.nodes[primary] = nil
	c.disks[primary] = c.disks[primary].PowerLoss(rand.New(rand.NewPCG(1, 1)))
	c.lost = func(vsr.Message) bool { return false }
	c.start(primary, false)
	c.send(g, "second")
	var want []string
	c.until("what was answered is there", func() bool {
		want = c.everything(primary, g)
		return slices.Contains(want, "second")
	})
	c.equal(g, want)
}
