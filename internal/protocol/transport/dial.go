package transport

import (
	"context"
	"crypto/tls"
	"net"

	"galgo/internal/sys/socket"
)

// DialTCP connects over TCP, under TLS if config is not nil.
func DialTCP(ctx context.Context, addr string, config *tls.Config) (Conn, error) {
	conn, err := DialStream(ctx, addr, config)
	if err != nil {
		return nil, err
	}
	return OverStream(conn), nil
}

// DialStream is DialTCP for a transport on top of TCP.
func DialStream(ctx context.Context, addr string, config *tls.Config) (net.Conn, error) {
	if config == nil {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		return socket.Quick(conn), err
	}
	return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", addr)
}
