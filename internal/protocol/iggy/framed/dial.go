package framed

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"

	"github.com/coder/websocket"

	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
)

// DialQUIC connects over QUIC. If config names no server, the host of the address is used.
func DialQUIC(ctx context.Context, addr string, config *tls.Config) (transport.Conn, error) {
	return dialQUIC(ctx, addr, withServerName(config, addr))
}

// withServerName returns config with ServerName set, by default to the host of addr.
func withServerName(config *tls.Config, addr string) *tls.Config {
	if config == nil {
		config = new(tls.Config)
	}
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(addr)
	}
	return config
}

// DialWebSocket connects over WebSocket, under TLS if config is not nil. sizeMax limits the size of
// a response; 0 means wire.FrameSizeMax.
func DialWebSocket(ctx context.Context, addr string, config *tls.Config, sizeMax int64) (transport.Conn, error) {
	var underlying net.Conn
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
		var err error
		underlying, err = transport.DialStream(ctx, addr, config)
		return underlying, err
	}
	scheme := "ws"
	if config != nil {
		scheme = "wss"
	}
	// An HTTP client for this connection only. It uses no proxy and follows no redirect.
	through := &http.Client{
		Transport:     &http.Transport{DialContext: dial, DialTLSContext: dial, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	ws, _, err := websocket.Dial(ctx, scheme+"://"+addr+"/", &websocket.DialOptions{HTTPClient: through})
	if err != nil {
		if underlying != nil {
			underlying.Close()
		}
		return nil, err
	}
	if sizeMax == 0 {
		sizeMax = wire.FrameSizeMax
	}
	return newWebSocketConn(ws, underlying, sizeMax, false), nil
}
