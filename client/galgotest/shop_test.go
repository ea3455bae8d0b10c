package galgotest_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/galgotest"
	"galgo/internal/protocol/iggy/wire"
)

const orders = "shop.orders"

var shopID, ordersID = galgo.NamedID("shop"), galgo.NamedID("orders")

// shop is a node with the stream shop.
type shop struct {
	*testing.T
	node    *galgotest.Node
	options []client.Option // of the clients under test
	admin   *client.Client
}

func newShop(t *testing.T, partitions uint32, options ...galgo.Header) *shop {
	s := &shop{T: t, node: galgotest.Start(t)}
	s.admin = s.node.Client()
	s.node.CreateTopic(orders, partitions, options...)
	return s
}

// inShop runs a parallel test with a server of its own.
func inShop(t *testing.T, partitions uint32, test func(s *shop), options ...galgo.Header) {
	t.Parallel()
	test(newShop(t, partitions, options...))
}

// dialIggy makes the server look like Apache Iggy: the commands for readers and topics that it lacks get an unknown code.
func dialIggy(ctx context.Context, addr string) (net.Conn, error) {
	return dialThrough(ctx, addr, func(h *wire.RequestHeader) {
		if h.Command.ForReaders() || h.Command == wire.CommandFindTopic {
			h.Command = 9999
		}
	})
}

// dialThrough returns a connection whose request headers pass through a function.
func dialThrough(ctx context.Context, addr string, see func(*wire.RequestHeader)) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return &watchedConn{Conn: conn, see: see}, nil
}

// watchedConn relies on the client writing whole frames.
type watchedConn struct {
	net.Conn
	see func(*wire.RequestHeader)
}

func (c *watchedConn) Write(frames []byte) (int, error) {
	frames = bytes.Clone(frames)
	for rest := frames; len(rest) > 0; rest = rest[wire.FrameSize(rest):] {
		h, err := wire.DecodeRequestHeader(rest)
		if err != nil {
			return 0, err
		}
		c.see(&h)
		h.Put(rest[:wire.HeaderSize])
	}
	return c.Conn.Write(frames)
}

func (s *shop) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *shop) client(options ...client.Option) *client.Client {
	return s.node.Client(append(options, s.options...)...)
}

// reader returns a reader with a client of its own. The default topic is orders.
func (s *shop) reader(cfg client.ReaderConfig) *client.Reader {
	s.Helper()
	if cfg.Topics == nil {
		cfg.Topics = []string{orders}
	}
	r, err := client.NewReader(s.client(), cfg)
	s.must(err)
	s.Cleanup(func() { s.must(r.Close(context.Background())) })
	return r
}

// write stores values in a partition of orders.
func (s *shop) write(partition uint32, values ...string) {
	s.Helper()
	w := client.NewWriter(s.admin, client.WriterConfig{Topic: orders, ManualPartitions: true})
	for _, v := range values {
		s.must(w.Send(s.Context(), galgo.Record{Partition: partition, Value: []byte(v)}, nil))
	}
	s.must(w.Close(s.Context()))
}

// want reads the next records, and compares their values.
func (s *shop) want(r *client.Reader, values ...string) {
	s.Helper()
	for _, v := range values {
		record, err := r.Next(s.Context())
		if err != nil || string(record.Value) != v {
			s.Fatalf("read %s, want %q", describe(record, err), v)
		}
	}
}

func (s *shop) wantEnd(r *client.Reader) {
	s.Helper()
	if record, err := r.Next(s.Context()); err != io.EOF {
		s.Fatalf("read %s, want the end", describe(record, err))
	}
}

func (s *shop) wantLost(r *client.Reader) client.LostError {
	s.Helper()
	record, err := r.Next(s.Context())
	lost, ok := err.(*client.LostError)
	if !ok {
		s.Fatalf("read %s, want lost records", describe(record, err))
	}
	return *lost
}

// lag returns the lag of all partitions together. It also makes a new reader find its start.
func (s *shop) lag(r *client.Reader) (sum uint64) {
	s.Helper()
	lags, err := r.Lag(s.Context())
	s.must(err)
	for _, l := range lags {
		sum += l.Lag
	}
	return sum
}

func describe(r *galgo.Record, err error) string {
	if err != nil {
		return fmt.Sprintf("the error %q", err)
	}
	return fmt.Sprintf("%.20q at %d/%d", r.Value, r.Partition, r.Offset)
}
