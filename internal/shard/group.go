package shard

import (
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// group runs the core of one consensus group. It writes to the log what the core appends,
// applies what the core commits, answers whoever proposed it, and does for other replicas
// what the core asks for. R is what applying an operation yields.
type group[R any] struct {
	rawCore  *vsr.Core   // behind by the ticks since coreTick: use core()
	coreTick uint64      // the last tick that it was told of
	ticks    *uint64     // of the loop
	pauses   *pauseWatch // of the loop

	id     vsr.GroupID
	log    *wal.Log
	writer appender
	exec   Executor
	net    Network
	note   func(msg string, args ...any)
	sync   bool   // an op counts as held when it is synced, not only written
	dirty  bool   // the core has had input since the last turn
	wake   func() // asks the owner for a turn
	apply  func(*vsr.Prepare) R
	// persist makes what the replica promised durable and calls done then.
	persist func(s vsr.State, done func())
	// transfer does a step of serving or taking a checkpoint.
	transfer func(vsr.Transfer)
	compare  comparer

	// waiting holds who proposed an op that is not applied yet, by ascending op.
	waiting []waiter[R]
	answers []answer[R] // of the present turn, reused
	// recovered are the prepares that were in the log at start and are not applied
	// yet, in order: the core has their headers only.
	recovered []*vsr.Prepare
	holes     *logHoles    // nil if none of them lacks its body
	writing   int          // records that the log was given and has not acknowledged
	beginning bool         // nothing may be sent yet, nor taken: see begin
	reporter  viewReporter // of changes of views, repairs and transfers
	gone      bool         // the group was removed: its core gets no more input
}

// appender takes the records of a group to the log, in order: see logWriter.
type appender interface {
	appendPrepare(p *vsr.Prepare, sync bool, done func())
	append(rec wal.Record, sync bool, done func())
}

// waiter is told the outcome of an op: done if it was applied, else lost, with the
// code for the client.
type waiter[R any] struct {
	op       vsr.Op
	identity vsr.Identity
	done     func(*vsr.Prepare, R)
	lost     func(galgo.Code)
}

// answer is an applied op; done is nil where nobody here waits for it.
type answer[R any] struct {
	done    func(*vsr.Prepare, R)
	prepare *vsr.Prepare
	result  R
}

// propose puts the request into the log. done runs on the loop once it is committed
// and applied; lost, if that will not be seen here. The errors are those of
// Core.Propose.
func (g *group[R]) propose(r vsr.Request, done func(*vsr.Prepare, R), lost func(galgo.Code)) error {
	op, identity, err := g.core().Propose(r)
	if err != nil {
		return err
	}
	g.waiting = append(g.waiting, waiter[R]{op, identity, done, lost})
	g.touch()
	return nil
}

// behind reports whether other replicas may have applied ops that this primary has not, as
// its own disk is slower. It must not refuse for good what depends on those.
func (g *group[R]) behind() bool { return g.net != nil && g.core().CommitMin() < g.core().CommitMax() }

// begin starts a group that this disk has no record of. The primary of the first view writes
// down that it has begun before it sends anything. An op that it sends need not be on its own
// disk: without that record it would begin again after a crash, and give another op the same
// place in the same view. A backup needs no record, as the first op in its log is one.
func (g *group[R]) begin(replica uint8) {
	if g.net == nil || g.core().Primary() != replica {
		return
	}
	g.beginning = true
	g.writing++
	g.persist(g.core().View(), func() {
		g.writing--
		g.beginning = false
		g.touch()
	})
}

// step takes a message from another replica. Before the group has begun it drops messages:
// the answers could not leave, and would pile up for as long as the disk is full.
func (g *group[R]) step(m vsr.Message) {
	if !g.beginning && !g.compare.step(&m) {
		g.core().Step(m)
		g.touch()
	}
}

// core is the consensus of the group as of now. A group that sleeps is not told of ticks:
// those that it missed are applied here, on the next use.
func (g *group[R]) core() *vsr.Core {
	if now := *g.ticks; now != g.coreTick {
		if !g.beginning {
			g.rawCore.Advance(now - g.coreTick)
		}
		g.coreTick = now
	}
	g.tellPauses()
	return g.rawCore
}

// tick has the group take a turn if something in its core is due. It need not be called for
// the ticks that the core sleeps through.
func (g *group[R]) tick() {
	g.compare.tick()
	if g.core().Due() {
		g.touch()
	}
}

// touch notes that the core has had input, and asks the owner for a turn.
func (g *group[R]) touch() {
	g.dirty = true
	g.wake()
}

// turn does what the core wants done, and returns the ops that were applied. The caller makes
// the new state visible, then answers them, and calls turn again until there are none.
func (g *group[R]) turn() []answer[R] {
	clear(g.answers) // so that an idle group keeps no batch in memory
	g.answers = g.answers[:0]
	for g.dirty && !g.gone && !g.beginning {
		g.dirty = false
		r := g.core().Ready()
		g.store(&r)
		for i := range r.Send {
			g.net.Send(r.Send[i])
		}
		for i := range r.Commit {
			g.commit(&r.Commit[i])
		}
		for _, read := range r.Read {
			g.read(read)
		}
		for _, t := range r.Transfer {
			g.transfer(t)
		}
		g.core().Reuse(&r)
		g.reporter.report(g.id, g.core())
		g.reportHoles()
	}
	return g.answers
}

// store gives the log what has to be durable, in the order that the core asks for. The log
// keeps that order.
func (g *group[R]) store(r *vsr.Ready) {
	for _, p := range r.Repair {
		g.mend(p)
	}
	if r.Truncate != nil {
		if !r.Fits() {
			g.truncateLog(*r.Truncate)
		}
		g.refuseAbove(*r.Truncate)
	}
	for _, p := range r.Append {
		g.writing++
		g.writer.appendPrepare(p, g.sync, func() {
			g.writing--
			if !g.gone {
				g.core().AppendDone(p.Op, p.Identity)
			}
			g.touch()
		})
	}
	if r.Persist != nil {
		s := *r.Persist
		g.writing++
		g.persist(s, func() {
			g.writing--
			if !g.gone {
				g.core().StateDurable(s)
			}
			g.touch()
		})
	}
}

// truncateLog drops the ops above op, which the log of the new view does not have.
func (g *group[R]) truncateLog(op vsr.Op) {
	g.writing++
	g.writer.append(wal.Record{Kind: wal.KindTruncate, Group: g.id, Op: op}, true, func() {
		g.writing--
		g.touch()
	})
}

// refuseAbove answers whoever waits for an op above op, which was dropped here. The answer
// leaves the outcome open: a later view may still find the op at another replica.
func (g *group[R]) refuseAbove(op vsr.Op) {
	for len(g.recovered) > 0 && g.recovered[len(g.recovered)-1].Op > op {
		g.recovered = g.recovered[:len(g.recovered)-1]
	}
	kept := len(g.waiting)
	for kept > 0 && g.waiting[kept-1].op > op {
		kept--
	}
	g.refuseWaiters(kept, len(g.waiting), galgo.CodeTransientNotCommitted)
}

// refuseWaiters removes the waiters from..to and answers them with code.
func (g *group[R]) refuseWaiters(from, to int, code galgo.Code) {
	lost := append([]waiter[R](nil), g.waiting[from:to]...)
	rest := append(g.waiting[:from], g.waiting[to:]...)
	clear(g.waiting[len(rest):])
	g.waiting = rest
	for i := range lost {
		if lost[i].lost != nil {
			lost[i].lost(code)
		}
	}
}

func (g *group[R]) commit(c *vsr.Committed) {
	p := c.Prepare
	if p == nil && len(g.recovered) > 0 {
		p = g.recovered[0]
	}
	if p == nil || p.Op != c.Op || p.Identity != c.Identity {
		panic(fmt.Sprintf("shard: group %d: commit of op %d names %v, which is not at hand", g.id, c.Op, c.Identity))
	}
	if len(g.recovered) > 0 && g.recovered[0].Op == c.Op {
		g.recovered = g.recovered[1:]
	}
	result := g.apply(p)
	g.core().Applied(c.Op)
	g.dirty = g.dirty || g.net != nil // an applied op makes room for the repair of others
	g.answers = append(g.answers, answer[R]{g.waiterOf(p), p, result})
	g.compare.applied(c.Op)
}

// waiterOf removes and returns who waits for the op. A waiter for another prepare in its
// place was answered when that one was dropped.
func (g *group[R]) waiterOf(p *vsr.Prepare) func(*vsr.Prepare, R) {
	if len(g.waiting) == 0 || g.waiting[0].op > p.Op {
		return nil
	}
	w := g.waiting[0]
	if w.op != p.Op || w.identity != p.Identity {
		panic(fmt.Sprintf("shard: group %d: op %d is applied as %v, somebody waits for op %d, %v", g.id, p.Op, p.Identity, w.op, w.identity))
	}
	g.waiting[0] = waiter[R]{}
	g.waiting = g.waiting[1:]
	return w.done
}

// skip drops what waits for ops up to op, which came with a checkpoint from a peer: nobody
// here learns their outcome. With all, what waits for later ops is dropped too.
func (g *group[R]) skip(op vsr.Op, all bool) {
	for len(g.recovered) > 0 && (all || g.recovered[0].Op <= op) {
		g.recovered = g.recovered[1:]
	}
	n := 0
	for n < len(g.waiting) && (all || g.waiting[n].op <= op) {
		n++
	}
	g.refuseWaiters(0, n, galgo.CodeTransientNotCommitted)
}

// uncommitted shows the prepares that the log holds above the last applied op.
func (g *group[R]) uncommitted(visit func(*vsr.Prepare)) {
	g.core().Uncommitted(func(h *vsr.Header, p *vsr.Prepare) {
		if p == nil {
			p = g.recovered[h.Op-g.recovered[0].Op]
		}
		visit(p)
	})
}

// abandon ends the group: it applies nothing any more, and whoever waits is answered with
// code.
func (g *group[R]) abandon(code galgo.Code) {
	g.gone = true
	g.reportHoles()
	g.compare.end()
	g.refuseWaiters(0, len(g.waiting), code)
}

// read answers a question of another replica from the log. An op that does not verify counts
// as missing.
func (g *group[R]) read(r vsr.Read) {
	var found []*vsr.Prepare
	g.exec.Go(LaneTransfer, func() (err error) {
		found, err = readFor(g.log, g.id, r)
		return err
	}, func(err error) {
		if err != nil {
			g.note("a peer asked for an op that cannot be read", "group", g.id, "op", r.Op, "err", err)
		}
		if g.gone {
			return
		}
		g.core().Fetched(r, found)
		g.touch()
	})
}

// readFor finds the prepare that a peer asks for, or the headers from Low up to it.
func readFor(log *wal.Log, group vsr.GroupID, r vsr.Read) ([]*vsr.Prepare, error) {
	first := log.First(group) // read before the identities: the loop may free ops meanwhile
	if id, ok := log.Identity(group, r.Op); !ok || id != r.Identity {
		return nil, nil
	}
	if r.Low == 0 {
		if r.Op < first {
			return nil, nil // of the op below the first there is the header alone
		}
		p, err := log.Read(group, r.Op)
		if err != nil || p.Identity != r.Identity {
			return nil, ignoreNotFound(err)
		}
		return []*vsr.Prepare{&p}, nil
	}
	low := max(r.Low, first)
	found := make([]*vsr.Prepare, 0, r.Op+1-low)
	for op := low; op <= r.Op; op++ {
		h, err := log.Header(group, op)
		if err != nil {
			return nil, ignoreNotFound(err)
		}
		found = append(found, &vsr.Prepare{Header: h})
	}
	return found, nil
}

// ignoreNotFound drops the error of an op that the log has freed, which is no fault.
func ignoreNotFound(err error) error {
	if errors.Is(err, wal.ErrNotFound) {
		return nil
	}
	return err
}
