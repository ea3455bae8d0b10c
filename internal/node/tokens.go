package node

import (
	"context"
	"time"

	"galgo/internal/metadata/schema"
)

// expiryGrace ends the sessions of expired tokens also if the cleaner is slow or disabled.
const expiryGrace = time.Minute

// sweepTokens removes expired access tokens at the configured interval until ctx ends. It uses an
// operation of the metadata log, so that all replicas remove the same tokens. In a cluster only the
// metadata primary proposes it.
func (n *Node) sweepTokens(ctx context.Context) {
	cleaner := n.cfg.Tokens.Cleaner
	if !cleaner.Enabled {
		return
	}
	every(ctx, cleaner.Interval, func() {
		for n.tokenExpired() {
			if err := n.runOperation(ctx, schema.OperationSweepTokens, nil); err != nil {
				n.log.Debug("cannot remove expired access tokens yet", "err", err)
				break
			}
		}
	})
}

func (n *Node) tokenExpired() bool {
	at, ok := n.engine.View().NextExpiry()
	return ok && n.clock.reached(at) && n.leads()
}

// leads reports whether this node is the metadata primary. A single node always is.
func (n *Node) leads() bool {
	if n.cluster == nil {
		return true
	}
	leader, known := n.engine.MetadataLeader()
	return known && leader == n.cluster.self
}
