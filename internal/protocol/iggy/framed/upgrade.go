package framed

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/coder/websocket"

	"galgo/internal/protocol/transport"
)

// upgradeMax bounds the bytes of the HTTP request that opens a WebSocket connection.
const upgradeMax = 16 << 10

// ListenWebSocket carries frames over WebSocket on the connections of a listener, under TLS if
// config is not nil. sizeMax limits the size of a message. The checks decide which web pages may
// connect. Without checks, a page may connect if its Origin equals Host, which does not prevent DNS
// rebinding.
func ListenWebSocket(listener net.Listener, config *tls.Config, sizeMax int64, checks ...func(*http.Request) error) transport.Listener {
	return transport.ListenStreams(listener, func(ctx context.Context, conn net.Conn) (transport.Conn, error) {
		if config != nil {
			secured, err := transport.Handshake(ctx, conn, config)
			if err != nil {
				return nil, err
			}
			conn = secured
		}
		ws, err := acceptWebSocket(ctx, conn, checks)
		if err != nil {
			conn.Close()
			return nil, err
		}
		return newWebSocketConn(ws, conn, sizeMax, true), nil
	})
}

// acceptWebSocket reads the upgrade request and responds to it. It avoids net/http's server, which
// would own the deadlines and the goroutine of the connection.
func acceptWebSocket(ctx context.Context, conn net.Conn, checks []func(*http.Request) error) (*websocket.Conn, error) {
	ended := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })
	in := bufio.NewReader(io.LimitReader(conn, upgradeMax))
	request, err := readUpgrade(in)
	if err != nil {
		ended()
		return nil, err
	}
	if secured, ok := conn.(*tls.Conn); ok {
		request.TLS = new(secured.ConnectionState())
	}
	response := &upgrade{conn: conn, in: in, header: http.Header{}}
	for _, check := range checks {
		if err := check(request); err != nil {
			http.Error(response, err.Error(), http.StatusForbidden)
			ended()
			return nil, err
		}
	}
	ws, err := websocket.Accept(response, request, &websocket.AcceptOptions{InsecureSkipVerify: len(checks) > 0})
	if !ended() && err == nil {
		ws.CloseNow()
		err = context.Cause(ctx)
	}
	return ws, err
}

func readUpgrade(in *bufio.Reader) (*http.Request, error) {
	if first, err := in.Peek(dialectSize); err == nil && transport.DescribeProtocol(first) != transport.ProtocolHTTP {
		return nil, &transport.WrongProtocolError{Sent: transport.DescribeProtocol(first), Hint: "this port expects a WebSocket upgrade request; TCP clients use tcp.address"}
	}
	request, err := http.ReadRequest(in)
	if err != nil {
		return nil, fmt.Errorf("WebSocket upgrade request: %w", err)
	}
	return request, nil
}

// upgrade is the http.ResponseWriter for an upgrade request.
type upgrade struct {
	conn   net.Conn
	in     *bufio.Reader
	header http.Header
	err    error
}

func (u *upgrade) Header() http.Header { return u.header }

func (u *upgrade) WriteHeader(status int) {
	if status != http.StatusSwitchingProtocols {
		u.header.Set("Connection", "close")
	}
	out := bufio.NewWriter(u.conn)
	fmt.Fprintf(out, "HTTP/1.1 %d %s\r\n", status, http.StatusText(status))
	u.header.Write(out) // Flush reports any error
	io.WriteString(out, "\r\n")
	u.err = out.Flush()
}

func (u *upgrade) Write(body []byte) (int, error) { return u.conn.Write(body) }

// Hijack returns the connection, with any bytes that were read after the request.
func (u *upgrade) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return u.conn, bufio.NewReadWriter(u.in, bufio.NewWriter(u.conn)), u.err
}
