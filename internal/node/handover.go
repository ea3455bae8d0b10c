package node

import (
	"context"
	"time"

	"galgo/internal/clock"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// handOverInterval is how often a node looks for revoked partitions that its connected group
// members have finished with and that other members are waiting for. It does not look while
// there are none.
const handOverInterval = 50 * time.Millisecond

// handOver reports those finished revocations to the metadata primary, until work ends. If this
// node is the primary, the metadata group finds them itself.
func (n *Node) handOver(work context.Context) {
	if n.cluster == nil {
		return
	}
	done := n.members.NewScanner()
	for {
		select {
		case <-work.Done():
			return
		case <-n.cluster.revoking:
		}
		for n.engine.View().IsRevoking() && clock.Sleep(work, clock.System{}, handOverInterval) {
			if !n.leads() {
				n.completeRevocations(work, done())
			}
		}
	}
}

func (n *Node) completeRevocations(work context.Context, finished []metadata.Completion) {
	for _, c := range finished {
		if err := n.runOperation(work, schema.OperationCompleteGroupRevocation, c.Encode()); err != nil {
			n.log.Debug("cannot reassign partitions of a consumer group yet", "err", err)
			return
		}
	}
}
