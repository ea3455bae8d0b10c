package peer

import (
	"context"
	"errors"
)

// errDiscovery ends the acceptor's side of Discover. It is no refusal that an operator needs to see.
var errDiscovery = errors.New("peer: the dialer has only asked which node this is")

// isDiscovery reports whether the dialer does not know whom it dials. It then names itself as the receiver, which every
// release refuses with statusReplica and a signed introduction.
func (h *hello) isDiscovery(in *introduction) bool { return h.to == h.from && in.admitted > 0 }

// Discover asks which node is at an address. If both are nodes of one cluster, each learns the address that the other
// announces, and dials it from then on. They pass the checks of any other handshake for that.
func (l *Links) Discover(ctx context.Context, address string) error {
	conn, stop, err := l.open(ctx, Node{Address: address})
	if err != nil {
		return explainClose(err)
	}
	defer stop()
	defer conn.Close()
	h := l.newHello(l.o.Self, Control)
	_, other, err := l.greet(conn, &h, l.introduceTo(Node{}))
	if !errors.Is(err, ErrReplica) {
		return explainClose(err)
	}
	l.nodes.Lock()
	m, known := l.table.WithDisk(other.disk)
	l.nodes.Unlock()
	if !known || m.ID == l.o.Self { // A node that has joined since tells its id when it dials this one.
		return nil
	}
	_, s, why := l.recognize(m.ID, &other, false, true)
	return s.because(why)
}
