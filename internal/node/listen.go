package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/protocol/iggy/framed"
	"galgo/internal/protocol/transport"
	"galgo/internal/sys/bind"
)

// CheckAddresses returns an error if the server could not bind an address that it needs. It lets no client connect.
func CheckAddresses(c *config.Config) error {
	for _, l := range c.Listeners() {
		err := bind.Once(l.Network, l.Address)
		if err != nil {
			return errCannotBind(l.Setting, err)
		}
	}
	return nil
}

// errCannotBind refuses the start, because the clients of this server would otherwise reach the other program.
func errCannotBind(setting string, err error) error {
	other, remedy := "server", ""
	switch section, _ := strings.CutSuffix(setting, ".address"); section {
	case "schemas":
		other, remedy = "schema registry", " Stop it, or set "+setting+" to a free address, or to off"
	case "http", "kafka", "quic", "websocket":
		remedy = " Stop it, or set " + setting + " to a free address, or " + section + ".enabled=false"
	}
	return fmt.Errorf("%s: %w; is another %s running?%s", setting, err, other, remedy)
}

// listen opens all listeners for clients, or none.
func (n *Node) listen(files *listenerFiles) (all []transport.Listener, err error) {
	defer func() {
		if err != nil {
			n.closeUnserved(all)
		}
	}()
	at := n.cfg.Listen()
	for _, t := range []struct {
		setting, address string
		secure           *tls.Config
		open             func(address string, secure *tls.Config) (transport.Listener, error)
		bound            *string
	}{
		{"tcp.address", at.TCP, files.tcp, n.listenTCP, &n.bound.TCP},
		{"quic.address", at.QUIC, files.quic, n.listenQUIC, &n.bound.QUIC},
		{"websocket.address", at.WebSocket, files.webSocket, n.listenWebSocket, &n.bound.WebSocket},
	} {
		if t.address == "" {
			continue
		}
		l, err := t.open(t.address, t.secure)
		if err != nil {
			return all, errCannotBind(t.setting, err)
		}
		all = append(all, l)
		*t.bound = l.Addr().String()
	}
	if err := n.listenHTTP(files); err != nil {
		return all, err
	}
	if n.http != nil && n.cluster != nil && n.cfg.Cluster.SecretFile != "" {
		n.http.server.FollowSecrets(func() [2]string { s := n.cluster.secrets.Load(); return [2]string{s.own, s.second} })
	}
	return all, n.listenKafka(files.kafka)
}

// closeUnserved closes what listen has opened.
func (n *Node) closeUnserved(iggy []transport.Listener) {
	for _, l := range slices.Concat(iggy, n.kafka) {
		l.Stop()
		l.Close()
	}
	if n.http != nil {
		n.http.close()
	}
}

func (n *Node) listenStream(address string) (net.Listener, error) {
	if n.network != nil {
		return n.network.Listen("tcp", address)
	}
	return net.Listen("tcp", address)
}

func (n *Node) listenTCP(address string, secure *tls.Config) (transport.Listener, error) {
	l, err := n.listenStream(address)
	if err != nil {
		return nil, err
	}
	return transport.ListenTCP(l, secure), nil
}

func (n *Node) listenWebSocket(address string, secure *tls.Config) (transport.Listener, error) {
	w := n.cfg.WebSocket
	l, err := n.listenStream(address)
	if err != nil {
		return nil, err
	}
	sizeMax := int64(min(w.MaxMessageSize, n.cfg.MessageBus.MaxMessageSize))
	return framed.ListenWebSocket(l, secure, sizeMax, httpapi.NewOriginGuard(&n.cfg).Check), nil
}

func (n *Node) listenQUIC(address string, secure *tls.Config) (transport.Listener, error) {
	q := n.cfg.QUIC
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, err
	}
	var resetKey *[32]byte
	if n.owned != nil {
		if resetKey, err = loadResetKey(filepath.Join(n.cfg.System.Path, n.cfg.System.Runtime.Path)); err != nil {
			n.log.Warn("cannot store the key for QUIC's stateless resets; after the next restart, QUIC clients reconnect only after their idle timeout", "err", err)
		}
	}
	return framed.ListenQUIC(socket, secure, framed.QUICOptions{
		Streams: q.Streams, InitialMTU: int(q.InitialMTU), Window: int64(q.ReceiveWindow), StreamWindow: int64(q.StreamReceiveWindow),
		KeepAlive: q.KeepAliveInterval, IdleTimeout: q.MaxIdleTimeout, HandshakeTime: n.cfg.MessageBus.HandshakeGrace, ResetKey: resetKey,
	})
}

// serveAll serves clients on all listeners until ctx ends or one of them fails.
func (n *Node) serveAll(ctx context.Context, listeners []transport.Listener) error {
	all, ctx := errgroup.WithContext(ctx)
	defer n.issuers.Watch(ctx, n.broker)()
	all.Go(func() error { n.issuers.RefreshKeys(ctx); return nil })
	for _, l := range listeners {
		all.Go(func() error { return n.iggy.Serve(ctx, l) })
	}
	all.Go(func() error { return n.serveHTTP(ctx) })
	all.Go(func() error { return n.http.serveRegistry(ctx) })
	all.Go(func() error { return n.serveKafka(ctx) })
	return all.Wait()
}

// Reachable reports whether clients on other machines can connect to any of the addresses.
func Reachable(at config.Bound) bool {
	for _, address := range []string{at.TCP, at.QUIC, at.WebSocket, at.HTTP, at.Kafka, at.Schemas} {
		if address != "" && !isLoopback(address) {
			return true
		}
	}
	return false
}

func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && config.IsLoopbackHost(host)
}
