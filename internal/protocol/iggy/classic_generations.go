package iggy

import (
	"net/netip"
	"sync"
	"time"

	"galgo/internal/protocol/iggy/classic"
)

// Some clients can be of two generations, which read messages differently, and nothing tells them apart until they ping or
// send. One that connects anew may poll before that, and would take what it gets for other messages than it was sent. What
// others of the same host were decides then. A server that has just started does not know that, and everybody who was
// connected comes again: it gives no messages to who is in doubt, for as long as that can last. Nor does one that has seen
// both at a host.
const (
	generationsMax = 4096                    // hosts that are remembered
	returnMax      = 15 * time.Second        // in which clients come again
	doubtMax       = 5500 * time.Millisecond // in which each has pinged
)

// generations knows the hosts of clients that were in doubt, and what these clients were.
type generations struct {
	mu sync.Mutex
	of map[netip.Addr]kin
}

// kin is what clients of a host were.
type kin struct {
	is    classic.Generation // 0 if that is not known, or if there are several
	mixed bool               // there are several
}

func (g *generations) at(host netip.Addr) kin {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.of[host]
}

func (g *generations) learn(host netip.Addr, is classic.Generation) {
	g.mu.Lock()
	defer g.mu.Unlock()
	others, known := g.of[host]
	switch {
	case others.mixed, others.is == is:
		return
	case known:
		g.of[host] = kin{mixed: true}
		return
	case len(g.of) >= generationsMax:
		clear(g.of)
	case g.of == nil:
		g.of = map[netip.Addr]kin{}
	}
	g.of[host] = kin{is: is}
}

// observe finds out of which generation the client is that sent a request.
func (c *classicConn) observe(r *classicRequest) (err error) {
	if !c.resolved {
		c.others = c.server.generations.at(c.host)
		c.detector.Others = c.others.is
	}
	r.generation, err = c.detector.Observe(r.Command, r.body, uint64(time.Since(c.began).Microseconds()))
	if is, ok := c.detector.Resolved(); ok && !c.resolved {
		c.resolved = true
		c.server.generations.learn(c.host, is)
	}
	return err
}

// isInDoubt reports whether the client may read messages in another way than they would be written.
func (c *classicConn) isInDoubt() bool {
	return c.detector.InDoubt() && c.others.is == 0 && time.Since(c.began) < doubtMax &&
		(c.others.mixed || c.began.Sub(c.server.began) < returnMax)
}
