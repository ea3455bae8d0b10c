package node

import (
	"context"
	"time"

	"galgo/internal/metadata/schema"
)

// handOverInterval is how often a node looks for revoked partitions that its connected group
// members have finished with and that other members are waiting for.
const handOverInterval = 50 * time.Millisecond

// handOver reports those finished revocations to the metadata primary, until work ends. If this
// node is the primary, the metadata group finds them itself.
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
				n.log.Debug("cannot commit the reassignment of partitions in a consumer group; retrying", "err", err)
				break
			}
		}
	})
}
