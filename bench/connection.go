package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A connection speaks Kafka's protocol at less cost than a client library, so that the server is the limit. It uses
// versions without tagged fields, and never retries: any error ends the turn, except in resend.
type connection struct {
	net.Conn
	sent, received int32 // correlation ids
	buffer         []byte
	start, end     int // of the unread bytes in buffer
}

const responseBytesMax = 128 << 20

var formatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench"))

// connect opens a connection that is closed with the load.
func (c *cluster) connect(ctx context.Context, address string) (*connection, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	c.clients = append(c.clients, socket)
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	conn := &connection{Conn: socket, buffer: make([]byte, 1024)}
	// A first exchange keeps hundreds of connections from overflowing the server's queue of those to accept.
	_, err = conn.exchange(formatter.AppendRequest(nil, &kmsg.ApiVersionsRequest{}, 0))
	return conn, err
}

// number gives a request the next correlation id.
func (c *connection) number(frame []byte) {
	c.sent++
	binary.BigEndian.PutUint32(frame[8:], uint32(c.sent))
}

func (c *connection) exchange(frame []byte) (kbin.Reader, error) {
	c.number(frame)
	if _, err := c.Write(frame); err != nil {
		return kbin.Reader{}, err
	}
	return c.receive()
}

// receive returns the body of the next response, which is valid until the next call.
func (c *connection) receive() (r kbin.Reader, _ error) {
	c.start, c.end = 0, copy(c.buffer, c.buffer[c.start:c.end])
	if err := c.fill(4); err != nil {
		return r, err
	}
	c.start = 4 + int(binary.BigEndian.Uint32(c.buffer))
	if c.start > responseBytesMax {
		return r, fmt.Errorf("a response of %s has %d bytes, want at most %d", c.RemoteAddr(), c.start, responseBytesMax)
	}
	if err := c.fill(c.start); err != nil {
		return r, err
	}
	r.Src = c.buffer[4:c.start]
	c.received++
	if id := r.Int32(); id != c.received {
		return r, fmt.Errorf("a response of %s has the correlation id %d, want %d", c.RemoteAddr(), id, c.received)
	}
	return r, nil
}

func (c *connection) fill(size int) error {
	if size <= c.end {
		return nil
	}
	c.buffer = slices.Grow(c.buffer[:c.end], size-c.end)
	c.buffer = c.buffer[:cap(c.buffer)]
	n, err := io.ReadAtLeast(c.Conn, c.buffer[c.end:], size-c.end)
	if c.end += n; err != nil {
		return fmt.Errorf("read a response of %s: %w", c.RemoteAddr(), err)
	}
	return nil
}

// isRefusal is narrower than kerr.IsRetriable, which also holds for a corrupt batch.
func isRefusal(err error) bool {
	refusals := []error{kerr.NotLeaderForPartition, kerr.RequestTimedOut, kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}

// resend repeats a request of -count while it is refused, and returns the last error. The nodes of a cluster are so slow
// under valgrind that they refuse some requests.
func (c *cluster) resend(ctx context.Context, err error, again func() error) error {
	const attemptsMax = 60 // The clients do not follow a leader that has moved.
	for i := 0; i < attemptsMax && err != nil && c.count && isRefusal(err) && pause(ctx, time.Second) == nil; i++ {
		c.resent.Add(1)
		err = again()
	}
	return err
}

// A task is what one client does in a turn. It adds its count and its stored bytes to an outcome.
type task func(context.Context, *outcome) error

// together runs tasks at once, and sums their outcomes. The first error closes all clients, which ends the other tasks.
func (c *cluster) together(ctx context.Context, tasks []task) (sum outcome, _ error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	clients := c.clients
	defer context.AfterFunc(ctx, func() {
		for _, client := range clients {
			client.Close()
		}
	})()
	var running sync.WaitGroup
	outcomes, start := make([]outcome, len(tasks)), time.Now()
	for i, run := range tasks {
		running.Go(func() {
			if err := run(ctx, &outcomes[i]); err != nil {
				cancel(err)
			}
		})
	}
	running.Wait()
	sum.took = time.Since(start)
	for _, o := range outcomes {
		sum.count += o.count
		sum.stored += o.stored
	}
	return sum, context.Cause(ctx)
}

// A condition says whether a client sends another request. It has state, so each client needs its own.
type condition = func() bool

// during returns a condition that holds for d from now.
func during(d time.Duration) condition {
	start := time.Now()
	return func() bool { return time.Since(start) < d }
}

// times returns a condition that holds n times.
func times(n int) condition {
	return func() bool { n--; return n >= 0 }
}
