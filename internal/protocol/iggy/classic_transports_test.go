package iggy

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"github.com/quic-go/quic-go"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/testenv"
)

// classic connects as a client of the dialect before protocol 0.11 does.
func (c *carried) classic() *classicPeer {
	c.t.Helper()
	conn, err := dialClassic(c)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { conn.Close() })
	return &classicPeer{t: c.t, conn: conn}
}

func dialClassic(c *carried) (net.Conn, error) {
	switch c.name {
	case "websocket":
		return dialMessages("ws://"+c.addr+"/", nil)
	case "secure websocket":
		return dialMessages("wss://"+c.addr+"/", c.client)
	case "quic":
		conn, err := quic.DialAddr(context.Background(), c.addr, c.client, nil)
		return &streamEach{conn: conn}, err
	}
	return c.dial(context.Background(), c.addr, c.client)
}

// dialMessages connects over WebSocket. Each write is a message, as with clients.
func dialMessages(url string, secure *tls.Config) (net.Conn, error) {
	through := &http.Client{Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}}
	ws, _, err := websocket.Dial(context.Background(), url, &websocket.DialOptions{HTTPClient: through})
	if err != nil {
		return nil, err
	}
	ws.SetReadLimit(wire.FrameSizeMax)
	return websocket.NetConn(context.Background(), ws, websocket.MessageBinary), nil
}

// streamEach is a QUIC connection on which each write is a request, with a stream of its own.
type streamEach struct {
	net.Conn // for what nobody calls
	conn     *quic.Conn
	asked    []*quic.Stream
}

func (s *streamEach) Write(request []byte) (int, error) {
	stream, err := s.conn.OpenStreamSync(context.Background())
	if err != nil {
		return 0, err
	}
	s.asked = append(s.asked, stream)
	n, err := stream.Write(request)
	return n, errors.Join(err, stream.Close())
}

func (s *streamEach) Read(b []byte) (int, error) {
	if len(s.asked) == 0 {
		<-s.conn.Context().Done()
		return 0, context.Cause(s.conn.Context())
	}
	n, err := s.asked[0].Read(b)
	if errors.Is(err, io.EOF) {
		s.asked, err = s.asked[1:], nil
	}
	return n, err
}

func (s *streamEach) Close() error { return s.conn.CloseWithError(0, "") }

// One listener serves both dialects, over each transport.
func TestEachTransportCarriesBothDialects(t *testing.T) {
	eachCarrier(t, func(t *testing.T, c carrier) {
		r := overCarrier(t, c)
		p, other := r.classic(), r.signedIn()
		p.alive()
		p.must(classic.CommandLogin, classicLogin("iggy", "iggy", "0.10.0"))
		p.makeTopic(2)
		p.send(galgo.ToPartition(1), "first")
		other.sendTo(1, "second")
		if got := p.poll(consumer7, codec.Partition(1), galgo.FromFirst(), 10, true).payloads(); got != "first second" {
			t.Errorf("polled %q", got)
		}
		if got := payloads(other.poll(pollBody(1, galgo.FromFirst(), 10, false))); !slices.Equal(got, []string{"first", "second"}) {
			t.Errorf("the other dialect polled %q", got)
		}
		if got := p.poll(consumer7, codec.Partition(1), galgo.FromNext(), 10, false); len(got.messages) != 0 {
			t.Errorf("%d messages behind the offset that the poll stored", len(got.messages))
		}
		if me := p.must(wire.CommandGetMe, nil); wire.Transport(me[8]) != c.kind {
			t.Errorf("the client is told of transport %v, want %v", wire.Transport(me[8]), c.kind)
		}
		p.wantStatus(wire.CommandDeleteStream, idents("no"), galgo.CodeStreamIDNotFound)
		p.wantStatus(wire.CommandGetStream, idents("no"), galgo.CodeOK)
		p.must(wire.CommandLogout, nil)
		p.wantStatus(wire.CommandGetStreams, nil, galgo.CodeUnauthenticated)
		p.alive()
		r.stop()
		p.wantClosed()
	})
}

// Frames of megabytes come whole. Over QUIC a response ends where clients stop reading.
func TestEachTransportCarriesLongClassicFrames(t *testing.T) {
	testenv.Long(t)
	eachCarrier(t, func(t *testing.T, c carrier) {
		r := overCarrier(t, c)
		p := r.classic()
		p.must(classic.CommandLogin, classicLogin("iggy", "iggy", "0.10.0"))
		p.makeTopic(1)
		for i := range 5 {
			p.send(galgo.ToPartition(0), strings.Repeat(string(rune('a'+i)), 3<<20))
		}
		body := p.must(wire.CommandPollMessages, classicPoll(consumer7, broker.Chosen{}, galgo.FromFirst(), 10, false))
		got, want := p.decodePoll(body), 5
		if c.kind == wire.TransportQUIC {
			want = 2
		}
		if len(got.messages) != want || c.kind == wire.TransportQUIC && len(body)+classic.ReplyHeaderSize > quicResponseMax {
			t.Errorf("%d messages in %d bytes, want %d", len(got.messages), len(body), want)
		}
		for i, m := range got.messages {
			if m.payload != strings.Repeat(string(rune('a'+i)), 3<<20) {
				t.Errorf("message %d is not what was sent", i)
			}
		}
	})
}

// A client that disconnects in the middle of a request loses nothing.
func TestEachTransportEndsWithinClassicRequests(t *testing.T) {
	eachCarrier(t, func(t *testing.T, c carrier) {
		if c.raw == nil {
			t.Skip("as the plain one: what is beneath differs, and nothing else")
		}
		r := overCarrier(t, c)
		frame := classicFrame(classic.CommandLogin, classicLogin("iggy", "iggy", "0.10.0"))
		for _, n := range []int{4, 7, 8, len(frame) - 1} {
			raw := c.raw(t, r.addr, r.client)
			raw.whole(t, frame[:n])
			raw.close()
		}
		r.classic().alive()
	})
}
