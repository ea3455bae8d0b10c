package sim

import (
	"context"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
)

// An application is a client that uses only the broker, as a protocol does. It connects to any
// node and logs in, then produces, fetches and consumes as a member of a group, and finally logs
// out, disconnects or falls silent. Its requests go to other nodes only through the router.

// appConn is one connection of an application. It runs as a task of its node, and ends with it.
type appConn struct {
	*client
	tasks   *scheduler
	ctx     context.Context
	cancel  context.CancelFunc
	conn    *broker.Conn
	session *broker.Session
}

func (a *appConn) Flush()                         {}
func (a *appConn) Writing() bool                  { return false }
func (a *appConn) SessionEnded(schema.SessionEnd) { a.w.cover.SessionsEnded++ }
func (a *appConn) Close()                         { a.cancel() }

func (c *clientSet) beginApps() {
	for i := range c.w.plan.work.apps {
		app := &client{w: c.w, clientSet: c, index: len(c.clients) + len(c.producers) + i, rng: stream(c.w.seed, partApps+1+part(i))}
		app.id[0], app.id[1] = byte(i+1), 0xA1
		c.apps = append(c.apps, app)
		app.reconnect(app.connect)
	}
}

// reconnect runs connect as a task of a random node, again and again until the load ends.
func (c *client) reconnect(connect func()) {
	c.w.after(c.backoff(), func() {
		c.node = c.w.nodes[c.rng.IntN(len(c.w.nodes))]
		switch {
		case c.w.loadEnded:
		case !c.node.open || !c.mayAct():
			c.reconnect(connect)
		default:
			// The node's process may end before the task starts, and then the task never runs.
			at := &attempt{}
			at.lost = func() {
				if !at.over {
					at.over = true
					c.done()
					c.reconnect(connect)
				}
			}
			c.begun()
			c.node.attempts.add(at)
			c.node.tasks.Go(func() {
				connect()
				at.lost()
			})
		}
	})
}

// dial opens a connection to the client's node.
func (c *client) dial() *appConn {
	a := &appConn{client: c, tasks: c.node.tasks}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	a.conn = c.node.broker.Connect(c.node.broker.NewID(), broker.TransportTCP, nil, a)
	return a
}

func (a *appConn) hangUp() {
	a.conn.Disconnect()
	a.cancel()
}

// pause waits between two requests, and reports whether the application may go on.
func (a *appConn) pause() bool {
	return clock.Sleep(a.ctx, a.tasks, duration(between(a.rng, 1, a.w.plan.work.think))) && !a.w.loadEnded && a.mayAct()
}

// connect runs one connection from the login to its end.
func (c *client) connect() {
	a := c.dial()
	defer a.hangUp()
	if !a.serve(a.login) {
		return
	}
	for range c.rng.IntN(40) {
		if !a.pause() || !a.serve(pick(c.rng, a.produce, a.produce, a.join, a.consume, a.consume, a.consume)) {
			return
		}
	}
	switch c.rng.IntN(3) {
	case 0:
		a.serve(a.logout)
	case 1: // The broker has to notice that a member has fallen silent.
		clock.Sleep(a.ctx, a.tasks, duration(3*c.w.plan.work.heartbeat))
	}
}

// serve runs one request, and reports whether the connection is still of use.
func (a *appConn) serve(request func() bool) bool {
	a.conn.Begin()
	defer a.conn.Done()
	return (a.session == nil || a.conn.Session() == a.session && a.session.Revalidate()) && request()
}

func (a *appConn) nextNumber() uint64 {
	a.client.session.request++
	return a.client.session.request
}

func (a *appConn) authenticate() (who authn.Identity, ok bool) {
	root, ok := a.w.model.metadata.View().User(galgo.NumericID(metadata.RootUser))
	if !ok {
		return who, false
	}
	who, no := a.conn.Auth().Authenticate(a.ctx, authn.Credentials{Password: &authn.Password{Name: rootName, Password: passwordPrefix + root.PasswordHash}})
	return who, !no.Refused()
}

func (a *appConn) login() bool {
	who, ok := a.authenticate()
	if !ok {
		return false
	}
	in, no := a.conn.SignIn(a.ctx, a.id, &who, "", "")
	a.session = in.Session
	return !no.Refused()
}

func (a *appConn) logout() bool {
	a.conn.SignOut(a.ctx, a.session, broker.RequestID{Number: a.nextNumber()})
	return false
}

// firstGroup names the consumer group that all applications join.
func (m *model) firstGroup() (schema.GroupRequest, bool) {
	names := m.groupNames()
	if len(names) == 0 {
		return schema.GroupRequest{}, false
	}
	return schema.GroupRequest{Stream: galgo.NamedID(names[0][0]), Topic: galgo.NamedID(names[0][1]), Group: galgo.NamedID(names[0][2])}, true
}

func (a *appConn) join() bool {
	group, ok := a.w.model.firstGroup()
	if !ok {
		return true
	}
	r := a.conn.Change(a.ctx, a.session, broker.RequestID{Number: a.nextNumber()}, broker.ChangeOf(schema.OperationJoinConsumerGroup, group))
	return r.Outcome == metadata.OutcomeReply
}

func (a *appConn) consume() bool {
	m, ok := a.anyMembership(a.conn.View(), a.session.Caller(a.nextNumber()))
	if !ok {
		return true
	}
	if last, got := m.poll(a.ctx, a.conn); got && !oneIn(a.rng, 4) {
		m.commit(a.ctx, a.conn, last)
	}
	return true
}

// produce pipelines batches to one partition. They must be stored in the order in which they were
// sent, whichever nodes lead meanwhile, and a fetch from this node must then return them.
func (a *appConn) produce() bool {
	p := a.anyGroup()
	if p == nil {
		return true
	}
	to := broker.RefOf(p)
	if a.conn.Recheck(a.session, to) != galgo.CodeOK {
		return false
	}
	sends := make([]*sendRecord, 1+a.rng.IntN(a.w.plan.work.window))
	batches := make([]broker.Batch, len(sends))
	idempotent := oneIn(a.rng, 2)
	for i := range sends {
		s := a.newSend(vsr.GroupID(p.Group))
		if idempotent {
			s.number = s.serial
		}
		a.record(s)
		s.attempts, s.routed = 1, true
		sends[i], batches[i] = s, broker.Batch{To: to, Records: s.batch(), Keys: broker.KeysUnchecked, Number: s.number, Idempotent: idempotent}
	}
	replies := a.conn.Produce(a.ctx, a.session, new(int64), batches...)
	if last, ok := a.checkPipeline(sends, replies); ok {
		a.readBack(p, last)
	}
	return replies[0].Code != galgo.CodeTransientNotCommitted
}

// checkPipeline checks the responses to pipelined batches, and returns the last batch that was
// acknowledged.
func (a *appConn) checkPipeline(sends []*sendRecord, replies []partition.SendReply) (last storedSend, ok bool) {
	for i, s := range sends {
		switch r := replies[i]; r.Code {
		case galgo.CodeOK:
			at, found := s.acknowledged(r)
			if !found {
				continue
			}
			// The first copies count.
			if ok && !a.w.model.group(s.group).forgot && s.stored[0].op < last.send.stored[0].op {
				a.w.fail("order", "batch %d (%s) of group %d has overtaken batch %d (%s) of the same connection", s.serial, s.locations(), s.group, last.send.serial, last.send.locations())
			}
			a.w.cover.Pipelined++
			last, ok = at, true
		case galgo.CodeTransientNotAccepted:
			s.refuse()
		case galgo.CodeTransientNotCommitted, galgo.CodeResourceNotFound, galgo.CodeRequestAlreadyApplied:
		default:
			a.w.fail("sends", "batch %d to group %d fails with %v", s.serial, s.group, r.Code)
		}
	}
	return last, ok
}

// readBack fetches a batch that this node has acknowledged, although another node may have stored it.
func (a *appConn) readBack(p *metadata.Partition, sent storedSend) {
	t, ok := a.conn.View().TopicOf(p)
	if !ok {
		return
	}
	log, code := a.conn.Fetcher().OpenLog(a.session.Actor, t, p.ID, metadata.RulePoll)
	if code != galgo.CodeOK || log.Group() != p.Group {
		return
	}
	offset := log.Base() + sent.base
	a.conn.Begin()
	span, code := a.conn.Fetcher().ReadLog(a.ctx, &log, galgo.FromOffset(offset), sent.send.count, 1<<20, func(*fetch.Messages) {})
	if code != galgo.CodeOK || span.Generation > sent.generation || a.w.model.group(sent.send.group).forgot {
		return
	}
	a.w.cover.ReadBack++
	if span.Generation < sent.generation || span.HighWatermark() <= offset {
		a.w.fail("reads", "node %d has acknowledged batch %d at offset %d of group %d, but a later read misses the batch: %+v", a.node.id, sent.send.serial, offset, p.Group, span)
	}
}
