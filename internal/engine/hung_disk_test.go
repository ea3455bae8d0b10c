package engine

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// A primary whose disk hangs can neither apply nor drop the ops in its log. Their clients must not wait for the disk,
// whether the primary gives up its view because of the disk or has stepped down just before.
func TestFormerPrimaryRespondsWhileItsDiskHangs(t *testing.T) {
	for name, stepsDown := range map[string]bool{"gives up": false, "steps down": true} {
		t.Run(name, func(t *testing.T) {
			c, _, g := topicOf(t)
			want := c.sendMany(g, nil, 3)
			c.equal(g, want)
			old := c.leader(g)
			c.nodes[old].diskHung = true
			reply := partition.SendReply{Code: unanswered}
			c.numbered(old, g, 1, &reply)
			c.round()
			if stepsDown {
				c.nodes[old].engine.Replicas().Evacuate(membership.All(3).Set().Without(membership.NodeID(old)))
			}
			for range clusterTiming.ElectionTicks / 2 {
				c.round()
			}
			if reply.Code != unanswered {
				t.Fatalf("after a short stall: code %v", reply.Code)
			}
			for range clusterTiming.ElectionTicks {
				c.round()
			}
			if reply.Code != galgo.CodeTransientNotCommitted {
				t.Fatalf("after an election timeout: code %v", reply.Code)
			}
			c.nodes[old].diskHung = false
			c.equal(g, append(want, "n1"))
		})
	}
}
