package iggy

import (
	"net/netip"
	"sync"
	"time"

	"galgo/internal/protocol/iggy/classic"
)

// Some G6 and G7 clients send identical logins but decode messages differently, and only a ping or a produce request
// tells them apart (see classic.Detector). A client that reconnects may poll before either, and would misread messages
// in the wrong layout. The server therefore assumes the generation of earlier clients from the same host.
//
// That assumption fails in two cases: right after a start, when all clients reconnect and no host is known, and for a
// host with clients of both generations. Then an ambiguous client gets empty polls until it has had time to ping.
const (
	generationsMax  = 4096                    // remembered hosts
	reconnectWindow = 15 * time.Second        // time after a start in which clients reconnect
	firstPingMax    = 5500 * time.Millisecond // time after connecting by which every client has pinged
)

// generations remembers, for each host, which generation its ambiguous clients turned out to have.
type generations struct {
	mu sync.Mutex
	of map[netip.Addr]hostGeneration
}

// hostGeneration is the generation of a host's clients.
type hostGeneration struct {
	is    classic.Generation // 0 if unknown or mixed
	mixed bool               // the host has clients of several generations
}

func (g *generations) at(host netip.Addr) hostGeneration {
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
		g.of[host] = hostGeneration{mixed: true}
		return
	case len(g.of) >= generationsMax:
		clear(g.of)
	case g.of == nil:
		g.of = map[netip.Addr]hostGeneration{}
	}
	g.of[host] = hostGeneration{is: is}
}

// observe determines the generation in which to decode a request.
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

// isAmbiguous reports whether the client might misread polled messages, so that it must not get any
// yet.
func (c *classicConn) isAmbiguous() bool {
	return c.detector.Ambiguous() && c.others.is == 0 && time.Since(c.began) < firstPingMax &&
		(c.others.mixed || c.began.Sub(c.server.began) < reconnectWindow)
}
