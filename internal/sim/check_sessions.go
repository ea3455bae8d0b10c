package sim

import (
	"math/rand/v2"
	"slices"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// forgetTimeout is how long after its retirement a partition may keep a session that has ended. A shard looks
// every 30 s, and waits until no retry of the session can be on its way.
const forgetTimeout = partition.RetiredKeptLeast + 130*second

// sessionPhase checks the life of shared sessions on a cluster that has converged. Nothing fails or stalls, so it can
// bound the time in which a session ends, and require that one in use does not.
type sessionPhase struct {
	w    *world
	rng  *rand.Rand
	apps int
	used *sharedConn // of the session that stays in use
}

func (w *world) sessionsWhenIdle() {
	if w.plan.work.sharedApps == 0 {
		return
	}
	w.plan.nodes.stall = 0
	w.runFor(second)
	p := &sessionPhase{w: w, rng: stream(w.seed, partShared-1)}
	p.run()
	if w.failure == nil && !w.runUntil(convergeTimeout, func() bool { return w.waitsFor() == "" && p.unused() == nil }) {
		w.fail("liveness", "the cluster has not converged after its last shared session: %s", w.waitsFor())
	}
	for _, n := range w.nodes {
		if w.failure == nil && n.broker.Memory().Usage().Used != 0 {
			w.fail("fetches", "%v has no connection, but its broker holds %d bytes", n, n.broker.Memory().Usage().Used)
		}
	}
}

func (p *sessionPhase) run() {
	silent := p.member()
	p.used = p.member()
	if p.w.failure != nil {
		return
	}
	if len(slices.Collect(p.w.model.metadata.View().Memberships(silent.shared.id))) == 0 {
		silent.hangUp() // Only the connection of a member has to be heard from.
	}
	timeout, began := p.w.plan.sessionTimeout(), p.w.now
	for moves := 0; p.w.failure == nil && (moves < 2 || p.unused() != nil); moves++ {
		if c := p.unused(); c != nil && p.w.now-began > 8*timeout+5*second { // Each new primary of the metadata waits again.
			p.w.fail("sessions", "nobody has used the shared session %d since %s, but it has not ended: %+v", c.Epoch, seconds(began), c)
		}
		p.move()
		p.keepUsing(2 * timeout)
	}
	silent.hangUp()
	// Retirement goes by the nodes' clocks, and idle minutes take as many steps as a whole run.
	if all := slices.Collect(p.w.model.metadata.View().AllPartitions()); len(all) > 0 && p.w.plan.work.producers > 0 && !p.w.plan.faults[faultClock] && oneIn(p.rng, 2) {
		p.repeatAfterForgetting(pick(p.rng, all...))
	}
	p.used.hangUp()
	p.used = nil
}

// unused returns a shared session that is not in use, or nil.
func (p *sessionPhase) unused() *metadata.Client {
	for c := range p.w.model.metadata.View().SharedSessions() {
		if p.used == nil || c.Epoch != p.used.shared.epoch {
			return c
		}
	}
	return nil
}

// do runs a request of a connection as a task of its node, until it succeeds.
func (p *sessionPhase) do(a *sharedConn, request func() bool) {
	w := p.w
	for until, ok := w.now+convergeTimeout, false; !ok && w.failure == nil; {
		over := false
		a.tasks.Go(func() { ok, over = a.serve(request), true })
		for !over && w.step() {
			p.ping()
		}
		if !ok && (a.shared.over || w.now > until) {
			w.fail("sessions", "%v does not serve the shared session %d on a healthy cluster (ended: %v)", a.node, a.shared.epoch, a.shared.over)
		}
	}
}

func (p *sessionPhase) dial(app *sharedApp) *sharedConn {
	c := p.w.clientSet.newApp()
	c.node = pick(p.rng, p.w.nodes...)
	return app.dial(c)
}

// login opens the session of a new application.
func (p *sessionPhase) login() *sharedConn {
	p.apps++
	a := p.dial(&sharedApp{index: p.w.plan.work.sharedApps + p.apps})
	p.do(a, a.login)
	return a
}

func (p *sessionPhase) member() *sharedConn {
	a := p.login()
	p.do(a, a.join)
	return a
}

// move binds the session at another node, and closes its former connection.
func (p *sessionPhase) move() {
	next := p.dial(p.used.app)
	p.do(next, next.bind)
	p.used.hangUp()
	p.used = next
}

func (p *sessionPhase) ping() {
	if p.used != nil {
		p.used.conn.NoteProgress()
	}
}

// keepUsing lets time pass, in which the session must not end.
func (p *sessionPhase) keepUsing(d int64) {
	w := p.w
	for until := w.now + d; w.now < until && w.runFor(w.plan.sessionTimeout()/8); {
		p.ping()
		if s := p.used.shared.epoch; w.model.sessions.hasEnded(s) {
			w.fail("sessions", "the shared session %d has ended, although it is in use at %v on a healthy cluster", s, p.used.node)
		}
	}
}

// repeatAfterForgetting retires the session in use and one that has ended. The partition must forget only the latter, and
// still recognise the writes of the former.
func (p *sessionPhase) repeatAfterForgetting(to *metadata.Partition) {
	w, g := p.w, p.w.model.group(vsr.GroupID(to.Group))
	send := func(a *sharedConn) {
		sent := len(g.sends)
		p.do(a, func() bool { return a.sendTo(to) && len(g.sends) > sent })
	}
	send(p.used)
	p.do(p.used, func() bool {
		return p.used.beginOffsetWrite(&offsetWrite{consumer: galgo.Consumer{Kind: galgo.ConsumerExternal, ID: galgo.NumericID(0)}, partition: to})
	})
	var ended []uint64
	for range w.plan.work.producers + 1 {
		a := p.login()
		send(a)
		p.do(a, func() bool { return !a.logout() })
		a.hangUp()
		ended = append(ended, a.shared.epoch)
	}
	for until := w.now + forgetTimeout; w.failure == nil && !slices.Contains(w.model.sessions.all[ended[0]].forgotten, g.id); {
		if w.now > until {
			w.fail("sessions", "group %d has not forgotten the shared session %d, %d s after its end", g.id, ended[0], int64(forgetTimeout/second))
		}
		w.nodes[0].loops[w.nodes[0].loopOf(g.id)].Post(func() {}) // The idle shard of a single node has no ticks.
		p.keepUsing(5 * second)
	}
	p.move()
	for _, write := range p.used.shared.writes {
		p.do(p.used, func() bool { return write(p.used) })
	}
}
