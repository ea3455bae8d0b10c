package node

import (
	"log/slog"
	"net"

	"galgo/internal/sys/bind"
)

// tryListeners returns the error that listen would. It lets no client connect, and leaves nothing open, watched or logged.
func (n *Node) tryListeners() error {
	trial := &Node{cfg: n.cfg, network: trialNetwork{n.network}, log: slog.New(slog.DiscardHandler), extras: n.extras, engine: n.engine, broker: n.broker, issuers: n.issuers}
	trial.certificates.log, trial.certificates.metrics = trial.log, &trial.metrics
	all, err := trial.listen()
	if err == nil {
		trial.closeUnserved(all)
	}
	return err
}

// trialNetwork only checks that addresses are free, because a client that waits for a port would connect and be cut off.
// A nil Network stands for the machine's, which is the only one that it checks.
type trialNetwork struct{ Network }

func (t trialNetwork) Listen(network, address string) (net.Listener, error) {
	if t.Network != nil {
		return closedListener{}, nil
	}
	return closedListener{}, bind.Once(network, address)
}

func (trialNetwork) listenPacket(address string) (net.PacketConn, error) {
	err := bind.Once("udp", address)
	if err != nil {
		return nil, err
	}
	return net.ListenPacket("udp", "127.0.0.1:0") // The listener for QUIC needs a socket, and no client knows this one.
}

type closedListener struct{}

func (closedListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (closedListener) Close() error              { return nil }
func (closedListener) Addr() net.Addr            { return &net.TCPAddr{} }
