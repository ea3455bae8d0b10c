package node

import (
	"context"
	"time"

	"galgo/internal/metadata/schema"
)

// handOverInterval is how often a node looks for partitions that its connected members are done
// with and other members are waiting for.
const handOverInterval = 50 * time.Millisecond

// handOver reports such partitions to the node that leads the metadata, until work ends. Where
// this node leads, the metadata group looks itself.
func (n *Node) handOver(work context.Context) {
	if n.cluster == nil {
		return
	}
	done := n.members.NewScanner()
	every(work, handOverInterval, func() {
		if !n.engine.View().IsRevoking() || n.leads() {
			return
		}
		for _, c := range done() {
			if err := n.runOperation(work, schema.OperationCompleteGroupRevocation, c.Encode()); err != nil {
				n.log.Debug("cannot reassign partitions of a consumer group yet", "err", err)
				break
			}
		}
	})
}
