package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// recoveryRequest is the body of a request to join that asks for a connection to a node which awaits a recovery. Its
// number is the version of what that connection carries.
const recoveryRequest = "recovery 1"

// ErrNotAwaiting means that a node of the cluster responds at an address, but does not await a recovery.
var ErrNotAwaiting = errors.New("peer: the node runs, and does not await a recovery")

// AwaitRecovery passes each connection of DialRecovery to serve, and refuses all others. It dials no node. When ctx ends,
// it closes the listener and the connections, and waits for serve.
func AwaitRecovery(ctx context.Context, o Options, listener net.Listener, serve func(net.Conn)) error {
	defer listener.Close()
	l, err := New(o, nil)
	if err != nil {
		return err
	}
	l.serveRecovery = serve
	l.floor.set(VersionMax) // The command may raise the level, and must know the one that this node serves.
	return l.acceptOnly(ctx, listener)
}

// acceptOnly takes the place of Run for a node that dials nobody. It closes the listener.
func (l *Links) acceptOnly(ctx context.Context, listener net.Listener) error {
	closed := make(chan struct{})
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { listener.Close(); close(closed) })
	err := l.accept(ctx, listener)
	cancel()
	<-closed // The caller may be about to listen on the same port.
	return err
}

func (l *Links) verdictOnRecovery(d *dialer, in *introduction) (status, string) {
	if d.joins && in.body == recoveryRequest && l.keys.Load().prove() {
		return statusAccepted, ""
	}
	return statusLater, "it awaits galgo cluster recover"
}

// DialRecovery connects to a node that runs AwaitRecovery. name is that of the node if it has told it, even with an error.
func DialRecovery(ctx context.Context, o Options, to Node) (_ net.Conn, name string, err error) {
	l, err := New(o, nil)
	if err != nil {
		return nil, "", err
	}
	conn, stop, err := l.open(ctx, to)
	if err != nil {
		return nil, "", err
	}
	defer stop()
	h := l.newHello(0, Control)
	h.versionMin, h.from, h.joins = VersionMax, 0, true
	v, other, err := l.greet(conn, &h, introduction{Node: l.self, body: recoveryRequest})
	if err == nil {
		conn.SetDeadline(time.Time{})
		return v.conn, other.Name, nil
	}
	conn.Close()
	switch {
	case errors.Is(err, ErrDenied), errors.Is(err, ErrLater):
		err = ErrNotAwaiting
	case errors.Is(err, ErrNoProof), errors.Is(err, ErrProof), errors.Is(err, ErrVersion):
		err = fmt.Errorf("%w: %w", ErrNotAwaiting, err)
	}
	return nil, other.Name, err
}

// removal returns why the other end of a handshake has left the cluster for good, or nil. A disk that the table does not
// name belongs to a lost node of the same name, unless it was admitted after the table.
func (t *Table) removal(in *introduction) error {
	if t.Removed != nil {
		if err := t.Removed(in.disk); err != nil {
			return err
		}
	}
	if _, named := t.WithDisk(in.disk); named || t.Lost == nil || in.disk == (DiskID{}) || in.admitted > t.Applied {
		return nil
	}
	return t.Lost(in.Name)
}

// hasRemoved reports whether the refusal of a node means nothing, because that node is no longer part of the cluster (F6).
func (l *Links) hasRemoved(in *introduction) bool {
	l.nodes.Lock()
	defer l.nodes.Unlock()
	return l.table.removal(in) != nil
}
