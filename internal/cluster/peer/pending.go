package peer

import (
	"net"
	"net/netip"
	"sync"

	"galgo/internal/vsr/membership"
)

// Limits on the connections that have not finished the handshake.
const (
	unknownSourcesMax = 64 // From all addresses at which no node has been seen.
	sourceMax         = 24 // From one address, even if a node has been seen there.
)

// pendingHandshakes limits the accepted connections that have not finished the handshake. It always
// admits a new connection, and at a limit closes the oldest one instead. A real node finishes the
// handshake at once, so the oldest connection is most likely idle. Addresses at which nodes have
// been seen have their own slots, which connections from other addresses cannot take.
type pendingHandshakes struct {
	mu      sync.Mutex
	waiting []*pendingConn // oldest first
	sources map[nodeAddress]string
}

// nodeAddress is the key of a node's last known address. There are two for each node, one for each
// direction.
type nodeAddress struct {
	node   membership.NodeID
	dialed bool // True for the address that this node dialed, false for the one that the peer dialed from.
}

// pendingConn is a connection that is not authenticated yet.
type pendingConn struct {
	conn        net.Conn
	source      string
	knownSource bool
}

// newPendingHandshakes starts with the addresses of the nodes that are configured by IP address.
// Those of the other nodes are learned from their connections.
func newPendingHandshakes(nodes []Node) *pendingHandshakes {
	b := &pendingHandshakes{sources: map[nodeAddress]string{}}
	for i, n := range nodes {
		host, _, err := net.SplitHostPort(n.Address)
		if ip, bad := netip.ParseAddr(host); err == nil && bad == nil {
			b.sources[nodeAddress{membership.NodeID(i), true}] = sourceOfIP(ip)
		}
	}
	return b
}

// learn records an address of a node.
func (b *pendingHandshakes) learn(at nodeAddress, remote net.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sources[at] = sourceOf(remote)
}

// enter adds a connection. If a limit is reached, it closes an older one.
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

// victim returns the connection to close in order to admit s, or nil if no limit is reached.
func (b *pendingHandshakes) victim(s *pendingConn) *pendingConn {
	var oldestOfSource, oldestUnknown *pendingConn
	ofSource, unknown := 0, 0
	for _, w := range b.waiting {
		if w.source == s.source {
			ofSource++
			if ofSource == 1 {
				oldestOfSource = w
			}
		}
		if !w.knownSource {
			unknown++
			if unknown == 1 {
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

// leave removes a connection. It returns false if the connection was closed to admit another one.
func (b *pendingHandshakes) leave(s *pendingConn) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.remove(s)
}

// remove is leave for a caller that holds b.mu.
func (b *pendingHandshakes) remove(s *pendingConn) bool {
	for i, w := range b.waiting {
		if w == s {
			b.waiting = append(b.waiting[:i], b.waiting[i+1:]...)
			return true
		}
	}
	return false
}

// sourceOf returns the key by which connections are counted: the IPv4 address, or the IPv6 /64
// prefix, because one host can use all addresses of its prefix.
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
