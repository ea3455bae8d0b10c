package framed

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/coder/websocket"

	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
	"galgo/internal/sys/socket"
)

const (
	// gatherMax is the largest frame, in bytes, whose pieces are copied together and sent as one
	// fragment.
	gatherMax = 32 << 10
	// fragmentMax limits a fragment, in bytes. It is half of what Iggy's clients accept.
	fragmentMax = 8 << 20
	// closeTimeout limits the write of the close frame.
	closeTimeout = time.Second
)

// closeFrame is the server's close frame, with code 1001 (going away).
var closeFrame = []byte{0x88, 2, 0x03, 0xe9}

var errText = errors.New("transport: got a WebSocket text message, want binary")

// webSocketConn is a WebSocket connection. Each binary message is one frame.
type webSocketConn struct {
	net.Conn // the underlying connection, for deadlines and addresses
	ws       *websocket.Conn
	server   bool

	// Used only by the reading goroutine.
	message io.Reader // nil between messages
	frame   frameReader

	writing sync.Mutex
	scratch []byte
}

func newWebSocketConn(ws *websocket.Conn, underlying net.Conn, sizeMax int64, server bool) *webSocketConn {
	ws.SetReadLimit(sizeMax)
	m := &webSocketConn{Conn: underlying, ws: ws, server: server}
	if !server {
		m.frame.dialect = longHeaders
	}
	return m
}

func (m *webSocketConn) QuickAck() { socket.QuickAck(m.Conn) }

func (m *webSocketConn) TLSState() *tls.ConnectionState { return transport.TLSState(m.Conn) }

// Read never returns io.EOF, which would mean a half-close: a peer that has closed a WebSocket
// reads no more responses.
func (m *webSocketConn) Read(p []byte) (int, error) {
	if m.message == nil {
		kind, message, err := m.ws.Reader(context.Background())
		switch {
		case err != nil:
			return 0, closeError(err)
		case kind != websocket.MessageBinary:
			return 0, errText
		}
		m.message = message
		m.frame.begin()
		// Read one byte first. The library waits until p is full, and the caller sets a deadline
		// for the rest of a frame once it has the first byte.
		p = p[:1]
	}
	n, whole, err := m.frame.read(m.message, p)
	if whole {
		m.message = nil
	}
	return n, closeError(err)
}

// closeError replaces an io.EOF, and a close frame of the peer, by errPeerClosed. io.EOF would mean
// that the peer has only finished sending. An end within a message stays io.ErrUnexpectedEOF.
func closeError(err error) error {
	if err == nil || errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
		return err
	}
	if status := websocket.CloseStatus(err); status != -1 || errors.Is(err, io.EOF) {
		return errPeerClosed
	}
	return err
}

var errPeerClosed = errors.New("transport: the peer closed the connection")

func (m *webSocketConn) Write(p []byte) (int, error) { return writeFrames(m, p) }

func (m *webSocketConn) WriteFrames(pieces *net.Buffers) error {
	err := m.WriteGated(*pieces, nil)
	*pieces = nil
	return err
}

func (m *webSocketConn) WriteGated(pieces [][]byte, gate transport.Gate) error {
	m.writing.Lock()
	defer m.writing.Unlock()
	if gate != nil {
		gate = m.drained(gate)
	}
	return m.frame.dialect.responses.eachGated(pieces, gate, m.writeMessage)
}

func (m *webSocketConn) WriteLong(_ []byte, gate transport.Gate, fill func(io.Writer, transport.Gate) error) error {
	m.writing.Lock()
	defer m.writing.Unlock()
	if gate != nil {
		gate = m.drained(gate)
	}
	w, err := m.ws.Writer(context.Background(), websocket.MessageBinary)
	if err == nil {
		err = fill(w, gate)
	}
	if err != nil {
		return err
	}
	return w.Close()
}

func (m *webSocketConn) Backlog() socket.Backlog { return socket.BacklogOf(m.Conn) }

func (m *webSocketConn) drained(gate transport.Gate) transport.Gate {
	return func() error {
		if err := socket.Drain(m.Conn, func(int) {}); err != nil {
			return err
		}
		if socket.BacklogOf(m.Conn).Closed { // The library may have held a short message back, and a WebSocket is never half open.
			return errPeerClosed
		}
		return gate()
	}
}

func (m *webSocketConn) writeMessage(frame [][]byte, size int, gate transport.Gate) error {
	if len(frame) > 1 && size <= gatherMax && gate == nil {
		m.scratch = m.scratch[:0]
		for _, p := range frame {
			m.scratch = append(m.scratch, p...)
		}
		frame = [][]byte{m.scratch}
	}
	if len(frame) == 1 && size <= fragmentMax {
		return m.ws.Write(context.Background(), websocket.MessageBinary, frame[0])
	}
	w, err := m.ws.Writer(context.Background(), websocket.MessageBinary)
	if err != nil {
		return err
	}
	for i, p := range frame {
		if err := passGate(gate, frame, i); err != nil {
			return err
		}
		for len(p) > 0 {
			n := min(len(p), fragmentMax)
			if _, err := w.Write(p[:n]); err != nil {
				return err
			}
			p = p[n:]
		}
	}
	return w.Close()
}

// Drop returns false: a peer that sends a malformed message is disconnected.
func (*webSocketConn) Drop() bool { return false }

func (*webSocketConn) Transport() wire.Transport { return wire.TransportWebSocket }

// Close sends a close frame if this is the server's end and no write is in progress. It does not
// wait for the peer's close frame.
func (m *webSocketConn) Close() error {
	if m.server && m.writing.TryLock() {
		m.Conn.SetWriteDeadline(time.Now().Add(closeTimeout))
		m.Conn.Write(closeFrame) // an error does not matter: the connection is closed anyway
		m.writing.Unlock()
	}
	m.Conn.Close()
	return m.ws.CloseNow()
}
