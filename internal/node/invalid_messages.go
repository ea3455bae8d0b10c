package node

import (
	"sync"
	"time"

	"galgo/internal/membership"
)

// invalidLogInterval limits how often invalid messages from one peer are logged.
const invalidLogInterval = 10 * time.Second

// invalidMessages counts the invalid messages from each peer.
type invalidMessages struct {
	mu     sync.Mutex
	count  [membership.NodesMax]int
	logged [membership.NodesMax]time.Time
}

// logInvalid logs the sender of a message that no correct node sends. The handshake has
// authenticated that sender.
func (c *cluster) logInvalid(from membership.NodeID, err error) {
	if !c.links.Peers().Has(from) { // The node has been removed since the message arrived.
		return
	}
	f := &c.invalid
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count[from]++
	if time.Since(f.logged[from]) < invalidLogInterval {
		return
	}
	f.logged[from] = time.Now()
	c.node.log.Error("dropped an invalid message from a peer; restart that node, and check its RAM if this continues",
		"node", c.links.Name(from), "replica", from, "refused so far", f.count[from], "err", err)
}
