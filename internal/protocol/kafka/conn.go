package kafka

import (
	"bufio"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"galgo/internal/broker"
	"galgo/internal/broker/quota"
	"galgo/internal/broker/transactions"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/transport"
)

const (
	// frameTime limits the time to read or write a frame, which holds memory meanwhile.
	frameTime = time.Minute
	// lingerTime is how long requests are still served after their client has disconnected. Clients
	// send a commit or LeaveGroup and close at once.
	lingerTime = time.Second
	readBuffer = 8 << 10
)

// connection is a client connection with two goroutines. The reader reads requests and starts the
// pipelined ones. The writer serves all other requests, and writes all responses in request order.
type connection struct {
	server    *Server
	socket    transport.Conn
	conn      *broker.Conn
	cancel    context.CancelFunc
	in        *bufio.Reader
	queue     chan *request
	held      *semaphore.Weighted // bytes of the requests in flight
	exclusive sync.WaitGroup      // counts the exclusive request in progress
	login     login               // changed by exclusive requests, and by the reader between them

	producers producerStates // used only by the reader
	fetches   fetchSession
	starved   *partitionName // see fetching.noteStarved
	gaps      dueGaps
	stalls    stalls
	refusals  refusals

	transactions transactions.Connection
	offsetsDue   *time.Timer // see awaitOffsets
	searches     [len(searchTimesOf)]coordinatorSearch

	committedIn string // the group of the last commit from outside a group; see isSeek
	librdkafka  bool   // according to ApiVersions
	franz       bool   // the same for franz-go
	listsGroups bool   // It has sent ListGroups.
}

// Serve serves a connection until it or the context ends, and closes it.
func (s *Server) Serve(ctx context.Context, id uint32, socket transport.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { socket.Close() })
	c := &connection{
		server: s, socket: socket, cancel: cancel, in: bufio.NewReaderSize(socket, readBuffer),
		queue: make(chan *request, s.cfg.Limits.RequestsPerConnection), held: semaphore.NewWeighted(int64(s.cfg.Limits.BytesPerConnection)),
	}
	c.login.overdue = time.AfterFunc(loginTime, cancel)
	defer c.login.overdue.Stop()
	c.conn = s.broker.Connect(id, broker.TransportTCP, socket.RemoteAddr(), c)
	c.conn.Protocol, c.conn.Certificate = "kafka", transport.ClientName(socket, s.cfg.Kafka.TLS.Clients.Username)
	c.stalls = newStalls(c)
	defer c.conn.Disconnect()
	defer c.fetches.close(s.data)
	defer c.forgetOffsets()
	if c.serveProbe() {
		return
	}
	var responding sync.WaitGroup
	responding.Go(c.respondAll)
	c.report(c.readAll(ctx))
	close(c.queue)
	defer time.AfterFunc(lingerTime, cancel).Stop()
	responding.Wait()
}

func (c *connection) readAll(ctx context.Context) error {
	for {
		if _, err := c.in.Peek(1); err != nil { // before the wait below, so that a disconnect also ends a request that is waiting
			return err
		}
		c.exclusive.Wait()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		r := &request{ctx: ctx, server: c.server, link: c}
		if err := c.read(r); err != nil {
			r.cleanUp()
			return err
		}
		c.admit(r)
	}
}

func (c *connection) admit(r *request) {
	r.conn = c.conn.Fork(c.conn.Protocol)
	serve := c.gate(r)
	if r.session != nil {
		r.quotas.client = quota.Client{Actor: r.session.Actor, ID: r.clientID}
		r.quotas.timed = r.quotas.meter.InUse(metadata.RequestTime) // The login may be from this request.
	}
	if r.quotas.timed {
		r.quotas.waits = broker.MeasureWaits(r.conn)
	}
	if serve == nil && r.api.start != nil {
		began := r.quotas.beginWork()
		r.finish = r.api.start(r)
		r.quotas.endWork(began)
		r.recycleFrame()
		c.queue <- r
		return
	}
	if serve == nil {
		serve = r.api.serve
	}
	r.finish = func() kmsg.Response { return serveTimed(r, serve) }
	c.exclusive.Add(1)
	r.afterwards(c.exclusive.Done)
	c.queue <- r
}

func (c *connection) respondAll() {
	for r := range c.queue {
		response := c.finish(r)
		r.conn.Served(broker.Served{Kind: r.api.kind, Begun: r.conn.Begun(), Code: r.outcome})
		if refusal, ok := errors.AsType[refusedLogin](r.closeReason); ok {
			c.reportLogin(r, refusal.Error())
		} else if r.closeReason != nil {
			c.report(faultf("%s of client %.100q: %w", kmsg.NameForKey(r.api.key), r.clientID, r.closeReason))
		}
		var err error
		if response != nil {
			c.transactions.Responds(c.server.broker.AppliedOp)
			err = c.write(r, response)
		}
		if err != nil {
			c.report(err)
		}
		if errors.Is(r.closeReason, errNoQuorum) {
			transport.Reset(c.socket)
		}
		if err != nil || r.closeReason != nil {
			c.Close()
		} else if r.api.key != kmsg.ApiVersions.Int16() { // see errNoQuorum
			// Any response may be a refusal: their codes are per partition or group, and r.outcome misses some.
			c.conn.CloseIfIsolated()
		}
		r.cleanUp()
	}
}

// finish returns the response. An exclusive request, such as a Fetch or JoinGroup, waits for as
// long as its client chooses, so stall detection attributes its memory to the client meanwhile.
func (c *connection) finish(r *request) kmsg.Response {
	if r.api.start == nil && r.charged {
		c.stalls.begin(0)
		defer c.stalls.end(0)
	}
	return r.finish()
}

// report logs why the connection closes.
func (c *connection) report(err error) {
	if _, ok := errors.AsType[fault](err); ok {
		c.conn.Warn("connection closed at kafka.address: the server cannot serve a request of this Kafka client", slog.String("reason", err.Error()))
		return
	}
	c.conn.Ended(err)
}

// Close implements broker.Link.
func (c *connection) Close() { c.cancel() }

// Flush implements broker.Link. Responses are never buffered.
func (*connection) Flush() {}

// Writing implements broker.Link. The broker calls it only for connections with a session, which Kafka connections do
// not have.
func (*connection) Writing() bool { return false }

// SessionEnded implements broker.Link.
func (c *connection) SessionEnded(schema.SessionEnd) { c.Close() }
