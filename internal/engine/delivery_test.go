package engine

import (
	"testing"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// The caller reuses the frames when they are done, so that must wait for the last of their shards.
func TestFramesAreDoneAfterAllTheirShards(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, group := c.begin()
	c.createTopic(admin, "t")
	w := c.nodes[0]
	group("t", 0)
	for c.pass() {
	}
	var frames []membership.Frame
	for _, to := range []struct {
		node  membership.NodeID
		group uint64
	}{{0, group("t", 0)}, {0, 0}, {2, 0}, {0, group("t", 0)}, {0, 0}} {
		frames = append(frames, membership.NewFrame(1, to.node, vsr.Message{Kind: vsr.MessageRequestStartView, Group: vsr.GroupID(to.group), Boot: 1}))
	}
	done := 0
	w.engine.DeliverAll(frames, func() { done++ })
	inputs := 0
	for _, l := range w.loops {
		for _, f := range l.posts {
			if done > 0 {
				t.Error("the frames are done before an input with some of them")
			}
			f()
			inputs++
		}
		l.posts = nil
	}
	if inputs != 2 || done != 1 {
		t.Errorf("frames for two shards took %d inputs, and were done %d times", inputs, done)
	}
}
