package sim

import (
	"bytes"
	"encoding/binary"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

// sharedConnections is how many connections an application with a shared session has at a time.
const sharedConnections = 2

// sharedApp is an application that uses the broker as Iggy's protocol 0.12 does. It logs in once, and
// its connections bind to that session at any node. Each of them may repeat what another has begun.
type sharedApp struct {
	index    int
	sessions uint32 // how many it has begun
	current  *sharedSession
	strict   strictProducer
	known    []*metadata.Partition // as it has seen them, so some are purged or deleted by now
}

// sharedSession is what an application knows of one of its sessions.
type sharedSession struct {
	id      galgo.ClientID
	secret  [32]byte
	epoch   uint64 // 0 until the response to a login has arrived
	number  uint64 // of its last request
	over    bool   // it has ended, or the application has died
	change  *sharedChange
	writes  []sharedWrite
	written map[uint64]int    // number of writes, by consensus group
	owned   map[uint64]uint64 // the last owner epoch that it has seen, by consensus group
}

// sharedChange is the last metadata request of a session.
type sharedChange struct {
	number uint64
	op     schema.Operation
	group  schema.GroupRequest
	over   bool   // its outcome is known
	result uint64 // the op of its first response
}

// sharedConn is one connection of a sharedApp.
type sharedConn struct {
	*appConn
	app    *sharedApp
	shared *sharedSession
}

func (p *plan) drawSharedApps(o Options) {
	p.work.sharedApps = pick(stream(o.Seed, partShared), 0, 1, 2, 3)
	if p.work.sharedApps > 0 { // A healthy cluster must be able to commit a few reports in one session timeout.
		p.work.heartbeat = max(p.work.heartbeat, 200*millisecond, 40*(p.nodes.jobMax+p.network.delayMax))
	}
}

func (c *clientSet) beginSharedApps() {
	for i := range c.w.plan.work.sharedApps {
		app := &sharedApp{index: i}
		app.strict.client = c.newApp()
		for range sharedConnections {
			cl := c.newApp()
			cl.reconnect(func() { app.connect(cl) })
		}
	}
}

// newApp returns a client with its own index and random stream.
func (c *clientSet) newApp() *client {
	index := len(c.clients) + len(c.producers) + len(c.apps)
	cl := &client{w: c.w, clientSet: c, index: index, rng: stream(c.w.seed, partShared+1+part(index))}
	c.apps = append(c.apps, cl)
	return cl
}

// dial opens a connection for the current session, or for a new one if that is over.
func (app *sharedApp) dial(c *client) *sharedConn {
	if app.current == nil || app.current.over {
		app.sessions++
		s := &sharedSession{id: galgo.ClientID{byte(app.index + 1), 0x5A}, written: map[uint64]int{}, owned: map[uint64]uint64{}}
		binary.LittleEndian.PutUint32(s.id[2:], app.sessions)
		copy(s.secret[:], s.id[:])
		app.current = s
	}
	return &sharedConn{c.dial(), app, app.current}
}

// connect runs one connection.
func (app *sharedApp) connect(c *client) {
	a := app.dial(c)
	defer a.hangUp()
	if !a.serve(a.enter) {
		return
	}
	for range c.rng.IntN(60) {
		request := pick(c.rng, a.send, a.send, a.sendStrictly, a.writeOffset, a.repeatWrite, a.repeatWrite, a.change, a.fetch, a.fetch, a.fetchAsMember, a.fetchAsMember)
		if !a.pause() || a.shared.over || !a.serve(request) {
			return
		}
	}
	switch c.rng.IntN(12) {
	case 0:
		a.serve(a.logout)
	case 1: // The application dies, and the connection may stay open.
		a.shared.over = true
		clock.Sleep(a.ctx, a.tasks, duration(between(c.rng, 1, 3*c.w.plan.work.heartbeat)))
	}
}

// serve runs one request, and reports whether the connection is still of use.
func (a *sharedConn) serve(request func() bool) bool {
	if a.session != nil && !a.session.Revalidate() {
		return a.ended()
	}
	return a.appConn.serve(request)
}

// ended checks a response which says that the session has ended. It returns false.
func (a *sharedConn) ended() bool {
	if !a.w.model.sessions.hasEnded(a.shared.epoch) {
		a.w.fail("sessions", "%v says that the shared session %d has ended, but the metadata has it", a.node, a.shared.epoch)
	}
	a.shared.over = true
	return false
}

func (a *sharedConn) nextNumber() uint64 {
	a.shared.number++
	return a.shared.number
}

// enter logs in or binds. Either may repeat a login whose response was lost.
func (a *sharedConn) enter() bool {
	if known := a.shared.epoch != 0; known == oneIn(a.rng, 6) {
		return a.login()
	}
	return a.bind()
}

func (a *sharedConn) login() bool {
	who, ok := a.authenticate()
	if !ok {
		return false
	}
	in, no := a.conn.Sessions().SignIn(a.ctx, a.shared.id, &who, a.shared.secret, "", "")
	if no.Refused() || a.losesResponse() {
		return false
	}
	if a.shared.epoch != 0 {
		a.w.cover.LoginsRepeated++
	}
	return a.entered(in.Session)
}

// bind sometimes presents a wrong secret, or a position that only the primary may have reached.
func (a *sharedConn) bind() bool {
	s, secret := a.shared, a.shared.secret
	if !a.w.loadEnded && oneIn(a.rng, 20) {
		secret[31]++
	}
	epoch, position := s.epoch, pick(a.rng, s.epoch, a.w.model.metadata.View().Op())
	hadEnded := position > epoch && a.w.model.sessions.hasEnded(epoch)
	bound, code := a.conn.Sessions().Bind(a.ctx, s.id, epoch, position, secret)
	switch {
	case code == galgo.CodeOK && (secret != s.secret || hadEnded):
		a.w.fail("sessions", "%v binds a connection to session %d with a wrong secret, or after its end (%v)", a.node, epoch, hadEnded)
	case code == galgo.CodeOK:
		a.w.cover.Binds++
		return a.entered(bound)
	case code == galgo.CodeUnauthenticated && secret == s.secret && epoch != 0:
		return a.ended()
	}
	return false
}

// entered checks the session that a connection has got. A login that is repeated after the end of a session begins another.
func (a *sharedConn) entered(got *broker.Session) bool {
	s, ledger := a.shared, &a.w.model.sessions
	if r := ledger.all[got.Epoch]; r == nil || r.client != s.id {
		a.w.fail("sessions", "%v gives %v the shared session %d, which the metadata log has not begun for it", a.node, s.id, got.Epoch)
		return false
	}
	if s.epoch != 0 && s.epoch != got.Epoch {
		if !ledger.hasEnded(min(s.epoch, got.Epoch)) {
			a.w.fail("once", "a repeated login of %v gets session %d, and the first got %d", s.id, got.Epoch, s.epoch)
		}
		s.over = true
		return false
	}
	s.epoch, a.session = got.Epoch, got
	return true
}

// losesResponse draws whether the connection breaks before the client has read a response.
func (a *sharedConn) losesResponse() bool { return !a.w.loadEnded && oneIn(a.rng, 12) }

func (a *sharedConn) logout() bool {
	a.shared.over = true
	a.conn.SignOut(a.ctx, a.session, broker.RequestID{Number: a.nextNumber()})
	return false
}

// change joins or leaves a consumer group. It repeats the last change if its outcome is unknown, and sometimes if not.
func (a *sharedConn) change() bool {
	if last := a.shared.change; last != nil && (!last.over || oneIn(a.rng, 4)) {
		return a.tryChange(last)
	}
	if oneIn(a.rng, 5) {
		return a.beginChange(schema.OperationLeaveConsumerGroup)
	}
	return a.join()
}

func (a *sharedConn) join() bool { return a.beginChange(schema.OperationJoinConsumerGroup) }

func (a *sharedConn) beginChange(op schema.Operation) bool {
	group, ok := a.w.model.firstGroup()
	if !ok {
		return true
	}
	a.shared.change = &sharedChange{number: a.nextNumber(), op: op, group: group}
	return a.tryChange(a.shared.change)
}

func (a *sharedConn) tryChange(c *sharedChange) bool {
	r := a.conn.Change(a.ctx, a.session, broker.RequestID{Number: c.number}, broker.ChangeOf(c.op, c.group))
	switch r.Outcome {
	case metadata.OutcomeEvict:
		return a.ended()
	case metadata.OutcomeReply:
		a.checkChange(c, &r)
	case metadata.OutcomeResult, metadata.OutcomeDrop:
		return false
	}
	if a.losesResponse() {
		return false
	}
	c.over = true
	return true
}

// checkChange checks that all responses to a change are the result of one op.
func (a *sharedConn) checkChange(c *sharedChange, r *metadata.Response) {
	at := &a.w.model.results[r.Op-1]
	switch code, _, _ := schema.SplitResult(r.Body); {
	case at.client != a.shared.id || at.request != c.number || !bytes.Equal(at.output.Body, r.Body):
		a.w.fail("acknowledged", "request %d of session %d gets the response %+v, but that op is request %d of %v", c.number, a.shared.epoch, r, at.request, at.client)
	case code == galgo.CodeTransientNotAccepted && c.result == 0: // It has not run, as with a join during a restore.
		return
	case c.result == r.Op:
		a.w.cover.SharedChangesRepeated++
	case c.result != 0:
		a.w.fail("once", "request %d of session %d has run as op %d and as op %d", c.number, a.shared.epoch, c.result, r.Op)
	}
	c.result = r.Op
}

// anyPosition returns a partition as the node has it now, or as the application has seen it earlier.
func (a *sharedConn) anyPosition() *metadata.Partition {
	if known := a.app.known; len(known) > 0 && !a.w.loadEnded && oneIn(a.rng, 6) {
		return pick(a.rng, known[max(0, len(known)-64):]...)
	}
	p := a.anyGroup()
	if p != nil {
		a.app.known = append(a.app.known, p)
	}
	return p
}
