package peer

import (
	"net"
	"net/netip"
	"sync"
)

// Bounds of the connections that have not finished the handshake.
const (
	unknownSourcesMax = 64 // from sources where no node was seen
	sourceMax         = 16 // from one source, even if a node was seen there
)

// pendingHandshakes holds the accepted connections that have not finished the handshake, and bounds their
// number. A new one is always let in. If there is no room, the oldest is closed for it: a node
// finishes the handshake at once, so the oldest is most likely silent. Sources where nodes were
// seen have places of their own, which connections from elsewhere cannot take.
type pendingHandshakes struct {
	mu      sync.Mutex
	waiting []*pendingConn // oldest first
	sources map[nodeAddress]string
}

// nodeAddress is one of the two ways to see the source address of a node. The latest of each counts.
type nodeAddress struct {
	node   uint8
	dialed bool // this node dialed it there; else it dialed from there
}

// pendingConn is a connection whose other end is not known yet.
type pendingConn struct {
	conn        net.Conn
	source      string
	knownSource bool
}

// newPendingHandshakes learns the sources of nodes whose address in the roster is an IP address. Those of
// the others are learned from connections.
func newPendingHandshakes(nodes []Node) *pendingHandshakes {
	b := &pendingHandshakes{sources: map[nodeAddress]string{}}
	for i, n := range nodes {
		host, _, err := net.SplitHostPort(n.Address)
		if ip, bad := netip.ParseAddr(host); err == nil && bad == nil {
			b.sources[nodeAddress{uint8(i), true}] = sourceOfIP(ip)
		}
	}
	return b
}

// learn notes the source address of a node.
func (b *pendingHandshakes) learn(at nodeAddress, remote net.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sources[at] = sourceOf(remote)
}

// enter adds a connection, and closes another if there is no room.
func (b *pendingHandshakes) enter(conn net.Conn) *pendingConn {
	s := &pendingConn{conn: conn, source: sourceOf(conn.RemoteAddr())}
	b.mu.Lock()
	for _, source := range b.sources {
		s.knownSource = s.knownSource || source == s.source
	}
	out := b.victim(s)
	if out != nil {
		b.remove(out)
	}
	b.waiting = append(b.waiting, s)
	b.mu.Unlock()
	if out != nil {
		out.conn.Close()
	}
	return s
}

// victim returns the connection to close for s; nil if there is room.
func (b *pendingHandshakes) victim(s *pendingConn) *pendingConn {
	var oldestOfSource, oldestUnknown *pendingConn
	ofSource, unknown := 0, 0
	for _, w := range b.waiting {
		if w.source == s.source {
			if ofSource++; ofSource == 1 {
				oldestOfSource = w
			}
		}
		if !w.knownSource {
			if unknown++; unknown == 1 {
				oldestUnknown = w
			}
		}
	}
	switch {
	case ofSource >= sourceMax:
		return oldestOfSource
	case unknown >= unknownSourcesMax:
		return oldestUnknown
	}
	return nil
}

// leave removes a connection; false if it was closed for another one.
func (b *pendingHandshakes) leave(s *pendingConn) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.remove(s)
}

// remove is called under the lock.
func (b *pendingHandshakes) remove(s *pendingConn) bool {
	for i, w := range b.waiting {
		if w == s {
			b.waiting = append(b.waiting[:i], b.waiting[i+1:]...)
			return true
		}
	}
	return false
}

// sourceOf is what counts as one source: an IPv4 address, or a /64 network of IPv6, as one host
// can use all addresses of its network.
func sourceOf(a net.Addr) string {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		return a.String()
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return host
	}
	return sourceOfIP(ip)
}

func sourceOfIP(ip netip.Addr) string {
	ip = ip.Unmap().WithZone("")
	if ip.Is4() {
		return ip.String()
	}
	network, err := ip.Prefix(64)
	if err != nil {
		return ip.String()
	}
	return network.String()
}
