package node

import (
	"sync"
	"time"

	"galgo/internal/vsr"
)

// insaneEvery is how often the log names a peer that goes on sending what is refused.
const insaneEvery = 10 * time.Second

// insaneFrames counts the refused frames of each peer.
type insaneFrames struct {
	mu     sync.Mutex
	count  [vsr.ReplicasMax]int
	logged [vsr.ReplicasMax]time.Time
}

// refusedFrame names the sender of a frame that no sane node sends. The links have proven who that is.
func (c *cluster) refusedFrame(from uint8, err error) {
	f := &c.insane
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count[from]++
	if time.Since(f.logged[from]) < insaneEvery {
		return
	}
	f.logged[from] = time.Now()
	c.node.log.Error("a frame of another node is refused; restart that node, and check its memory if this goes on",
		"node", c.name(int(from)), "replica", from, "refused so far", f.count[from], "err", err)
}
