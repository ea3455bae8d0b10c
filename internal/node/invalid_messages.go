package node

import (
	"errors"
	"sync"
	"time"

	"galgo/internal/observe/problem"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// invalidLogInterval limits how often invalid messages from one peer are logged.
const invalidLogInterval = 10 * time.Second

// invalidMessages counts the invalid messages from each peer.
type invalidMessages struct {
	mu     sync.Mutex
	count  [membership.NodesMax]int
	logged [membership.NodesMax]time.Time

	contradicted time.Time // when the last vsr.ErrContradiction came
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
	message := "dropped an invalid message from a peer; restart that node, and check its RAM if this continues"
	if errors.Is(err, vsr.ErrContradiction) {
		f.contradicted, message = time.Now(), "a peer contradicts committed ops of this node; "+vsr.ContradictionAdvice
	}
	if time.Since(f.logged[from]) < invalidLogInterval {
		return
	}
	f.logged[from] = time.Now()
	c.node.log.Error(message, "node", c.links.Name(from), "replica", from, "refused so far", f.count[from], "err", err)
}

// reportContradiction adds a problem while a peer keeps contradicting committed ops.
func (f *invalidMessages) reportContradiction(l *problem.List, node string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.contradicted) < invalidLogInterval {
		l.Add(problem.Corruption, node, "the other nodes lack committed ops of node %q: %s", node, vsr.ContradictionAdvice)
	}
}
