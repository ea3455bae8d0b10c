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
	"galgo/internal/metadata/policy"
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
// Produce requests. The writer serves all other requests, and writes all responses in request order. While the
// writer is idle, the reader serves an OffsetCommit by itself.
type connection struct {
	server    *Server
	socket    transport.Conn
	conn      *broker.Conn
	sender    *broker.Conn // the fork of conn for Produce and OffsetCommit, which never wait with it at the same time
	clientID  string       // of the last request, so that the next one need not allocate it
	cancel    context.CancelFunc
	in        *bufio.Reader
	inFlight  inFlight
	held      *semaphore.Weighted // bytes of the requests in flight
	exclusive sync.WaitGroup      // counts the exclusive request in progress
	login     login               // changed by exclusive requests, and by the reader between them

	topics      checkedTopics[*sendRules] // of Produce; only the reader uses them
	lastCommit  *committing               // may be nil
	unconfirmed unconfirmedSequences
	fetches     fetchSession
	starved     *partitionName // see fetching.noteStarved
	gaps        dueGaps
	stalls      stalls
	refusals    refusals

	transactions transactions.Connection
	offsetsDue   *time.Timer // see awaitOffsets
	searches     [len(searchTimesOf)]coordinatorSearch

	committedIn routineGroups
	librdkafka  bool // according to ApiVersions
	franz       bool // the same for franz-go
	listsGroups bool // It has sent ListGroups.
}

// Serve serves a connection until it or the context ends, and closes it.
func (s *Server) Serve(ctx context.Context, id uint32, socket transport.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := &connection{
		server: s, socket: socket, cancel: cancel, in: bufio.NewReaderSize(socket, readBuffer),
		held: semaphore.NewWeighted(int64(s.cfg.Limits.BytesPerConnection)),
	}
	c.inFlight.init(s.cfg.Limits.RequestsPerConnection)
	context.AfterFunc(ctx, func() {
		c.inFlight.abandon()
		socket.Close()
	})
	c.login.overdue = time.AfterFunc(loginTime, cancel)
	defer c.login.overdue.Stop()
	c.conn = s.broker.Connect(id, broker.TransportTCP, socket.RemoteAddr(), c)
	c.conn.Protocol, c.conn.Certificate = "kafka", transport.ClientName(socket, s.cfg.Kafka.TLS.Clients.Username)
	c.stalls = newStalls(c)
	defer c.conn.Disconnect()
	defer c.fetches.close(s.data)
	defer c.forgetOffsets()
	s.data.unconfirmed.Store(&c.unconfirmed, nil)
	defer s.data.unconfirmed.Delete(&c.unconfirmed)
	if c.serveProbe() {
		return
	}
	var responding sync.WaitGroup
	responding.Go(c.respondAll)
	c.report(c.readAll(ctx))
	c.inFlight.close()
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
		r, err := c.read(ctx)
		if err != nil {
			return err
		}
		c.admit(r)
	}
}

// connFor returns the broker's connection for a request that begins now.
func (c *connection) connFor(r *request) *broker.Conn {
	if r.production == nil && r.committing == nil || r.quotas.timed || c.login.session == nil { // A timed request needs a stopwatch of its own.
		return c.conn.Fork(c.conn.Protocol)
	}
	if c.sender == nil {
		c.sender = c.conn.Fork(c.conn.Protocol)
	}
	c.sender.Begin()
	return c.sender
}

func (c *connection) admit(r *request) {
	signedIn := c.login.session != nil
	r.conn = c.connFor(r)
	r.serve = c.gate(r)
	if r.session != nil {
		r.quotas.client = quota.Client{Actor: r.session.Actor, ID: r.clientID}
		r.quotas.timed = r.quotas.timed || !signedIn && r.quotas.meter.InUse(policy.RequestTime) // The login may be from this request.
	}
	if r.quotas.timed {
		r.quotas.waits = broker.MeasureWaits(r.conn)
	}
	if r.exclusive = r.serve != nil || r.production == nil; r.exclusive {
		c.exclusive.Add(1)
		r.flight.completed = true
	} else {
		began := r.quotas.beginWork()
		r.production.start()
		r.quotas.endWork(began)
		recycleBuffer(r.frame)
		r.largeFrame.Release()
	}
	if r.serve == nil {
		r.serve = r.api.serve
	}
	if r.committing != nil && c.inFlight.isIdle() { // To wake the writer would cost a tenth of the commit.
		c.respond(r, true)
		return
	}
	c.inFlight.push(r)
}

func (c *connection) respondAll() {
	for r, completed := c.inFlight.pop(); r != nil; r, completed = c.inFlight.pop() {
		c.respond(r, completed)
	}
}

// respond serves a request unless it was started, and writes its response. Unless it is completed, the node may still reply to it.
func (c *connection) respond(r *request, completed bool) {
	response, begun := c.finish(r)
	r.conn.Served(broker.Served{Kind: r.api.kind, Begun: begun, Code: r.outcome})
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
	if r.spooled != nil {
		err = c.writeSpooled(r)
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
	if r.exclusive { // The reader may reuse the request from here on.
		c.exclusive.Done()
	} else if completed {
		r.production.recycle()
	}
}

// finish returns the response. An exclusive request, such as a Fetch or JoinGroup, waits for as
// long as its client chooses, so stall detection attributes its memory to the client meanwhile.
func (c *connection) finish(r *request) (_ kmsg.Response, begun time.Time) {
	if !r.exclusive {
		return r.serve(r), r.production.begun
	}
	if r.reserved.shared > 0 {
		c.stalls.begin(0)
		defer c.stalls.end(0)
	}
	response := serveTimed(r, r.serve)
	return response, r.conn.Begun()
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
