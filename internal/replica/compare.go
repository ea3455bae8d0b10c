package replica

import (
	"slices"

	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// HashVersion names how ops become the hash of a state. A release in which the same ops give
// other bytes must raise it: see "Comparing states" in docs/protocol.md.
const HashVersion = 1

const (
	roundsKept = 4 // a replica that lags by more takes part again when it has caught up
	hashingMax = 2 // hashes of a group that are computed, or wait for it
)

// compareEnv is what the comparers of one loop share.
type compareEnv struct {
	now      *uint64 // ticks
	interval uint64  // ticks between rounds that nothing else causes; 0: nothing is compared
	timeout  uint64  // ticks for which answers are awaited
	files    verdictFiles
	found    map[vsr.GroupID]Verdict // at the start
	exec     sched.Executor
	retries  *sched.RetryQueue
	findings *corruption.Tracker
	note     func(msg string, args ...any)
}

// owner is the part of a Group that its comparer and its Transfer use. Unlike Group, it has no type parameter.
type owner interface {
	Core() *vsr.Core
	Touch()
	removed() bool
	// refuseWaiting fails all proposals in flight with an unknown outcome.
	refuseWaiting()
}

// hashable is the part of a StateMachine that a comparer uses.
type hashable interface {
	Hash(done func(vsr.Identity))
	ProposeNoop()
}

// comparer compares the state of a group with that of the other replicas. This file has the
// exchange of hashes, compare_verdict.go what follows from them. The zero value, which a single
// replica has, does nothing and is sound.
type comparer struct {
	*compareEnv
	id      vsr.GroupID
	of      owner
	machine hashable
	members Members

	rounds  []*round // oldest first
	awaited vsr.Op   // no round is of a later op
	hashes  int      // under way
	began   uint64   // tick at which this replica last asked
	next    uint64   // tick at which it asks again
	pause   uint64   // ticks before that; they double while rounds have no result

	verdictState
}

// start begins to compare, once the group has its core.
func (c *comparer) start(shared *compareEnv, id vsr.GroupID, members Members, of owner, machine hashable) {
	if members.Single() {
		return
	}
	c.compareEnv, c.id, c.members, c.of, c.machine = shared, id, members, of, machine
	// By a multiplicative hash, so that thousands of groups do not ask at the same tick.
	c.next = *c.now + c.timeout + uint64(id)*0x9e3779b1%max(c.interval, 1)
	c.resume(c.found[id])
}

// active reports whether this replica hashes its state.
func (c *comparer) active() bool {
	return c.compareEnv != nil && c.interval > 0 && c.verdict&Corrupt == 0 && !c.ended
}

// needsTicks reports whether the group must not sleep through ticks.
func (c *comparer) needsTicks() bool {
	return c.compareEnv != nil && (!c.sound() || c.contested != nil || c.offer.done != nil)
}

func (c *comparer) tick() {
	if c.compareEnv == nil {
		return
	}
	c.tickVerdicts()
	if *c.now >= c.next {
		c.startRound()
		c.replaceWithoutResponse()
	}
}

// startRoundSoon begins a round, now unless one has just begun.
func (c *comparer) startRoundSoon() {
	if !c.active() {
		return
	}
	c.pause = 0
	if c.next = min(c.next, c.began+c.timeout/4); *c.now >= c.next {
		c.startRound()
	}
}

// startRound begins a round at the head of the log, which no replica is likely to have passed.
func (c *comparer) startRound() {
	c.pause = max(c.timeout, min(2*c.pause, c.interval))
	if !c.sound() {
		c.pause = c.timeout
	}
	c.began, c.next = *c.now, *c.now+c.pause
	op := c.of.Core().Head()
	if c.of.Core().Transferring() || c.sound() && (op == 0 || !c.active()) {
		return
	}
	c.broadcast(vsr.MessageRequestHash, op, stateHash{})
	if r := c.roundAt(op); r != nil {
		c.hashIfAt(r)
	}
}

// deferNextRound puts off the next round after one with a result. Backups leave it to the primary.
func (c *comparer) deferNextRound() {
	c.pause, c.next = 0, *c.now+c.interval
	if !c.of.Core().IsPrimary() {
		c.next += c.interval / 4
	}
}

// roundAt returns the round of an op, a new one if this replica can still take part; else nil.
func (c *comparer) roundAt(op vsr.Op) *round {
	for _, r := range c.rounds {
		if r.op == op {
			return r
		}
	}
	if !c.active() || op == 0 || op < c.of.Core().CommitMin() {
		return nil
	}
	if len(c.rounds) == roundsKept {
		c.rounds = slices.Delete(c.rounds, 0, 1)
	}
	r := &round{op: op, votes: make([]vote, c.members.Count)}
	c.rounds, c.awaited = append(c.rounds, r), max(c.awaited, op)
	return r
}

// applied is called for each op, when the state is that of exactly this op.
func (c *comparer) applied(op vsr.Op) {
	if op > c.awaited {
		return
	}
	if i := slices.IndexFunc(c.rounds, func(r *round) bool { return r.op == op }); i >= 0 {
		c.hashIfAt(c.rounds[i])
	}
}

// hashIfAt hashes the state if it is at the op of the round, and tells all. It does so anew each
// time: memory also rots while nothing happens.
func (c *comparer) hashIfAt(r *round) {
	if r.op != c.of.Core().CommitMin() || r.hashing || c.hashes >= hashingMax {
		return
	}
	r.votes[c.members.Self], r.hashing = vote{}, true
	c.hashes++
	c.machine.Hash(func(h stateHash) {
		r.hashing = false
		c.hashes--
		if !slices.Contains(c.rounds, r) { // it may be of a state that was replaced since
			return
		}
		r.votes[c.members.Self] = vote{h, c.verdict}
		c.evaluate(r)
		c.broadcast(vsr.MessageHash, r.op, h)
	})
}

func (c *comparer) broadcast(kind vsr.MessageKind, op vsr.Op, h stateHash) {
	for to := range c.members.Others() {
		c.send(to, kind, op, h)
	}
}

func (c *comparer) send(to uint8, kind vsr.MessageKind, op vsr.Op, h stateHash) {
	core := c.of.Core()
	core.Send(vsr.Message{Kind: kind, To: to, Op: op, Identity: h, Low: core.CommitMin(), Offset: HashVersion, Length: uint32(c.verdict)})
	c.of.Touch()
}

// step takes a message if it is one of the comparison, and reports whether it is.
func (c *comparer) step(m *vsr.Message) bool {
	if m.Kind != vsr.MessageRequestHash && m.Kind != vsr.MessageHash {
		return false
	}
	if c.compareEnv == nil || !c.of.Core().FromPeer(m) || m.Length > uint32(allVerdictFlags) {
		return true
	}
	peer := Verdict(m.Length)
	switch {
	case m.Offset != HashVersion:
	case m.Kind == vsr.MessageRequestHash:
		c.onRequest(m)
	case !m.Identity.IsZero():
		c.onHash(m.From, m.Op, vote{m.Identity, peer})
	}
	switch {
	case peer.NeedsReplacement() && c.sound() && m.Kind == vsr.MessageRequestHash:
		c.assistReplacement(m.From, m.Low)
	case peer.Sound() && c.verdict.NeedsReplacement():
		c.replaceFrom(m.From, m.Low)
	}
	return true
}

func (c *comparer) onRequest(m *vsr.Message) {
	switch r := c.roundAt(m.Op); {
	case r != nil && r.op >= c.of.Core().CommitMin():
		c.hashIfAt(r)
	case r != nil && !r.votes[c.members.Self].hash.IsZero():
		c.send(m.From, vsr.MessageHash, r.op, r.votes[c.members.Self].hash)
	case c.of.Core().IsPrimary():
		c.startRoundSoon()
	}
}

func (c *comparer) onHash(from uint8, op vsr.Op, w vote) {
	r := c.roundAt(op)
	if r == nil {
		return
	}
	r.votes[from] = w
	if r.votes[c.members.Self].hash.IsZero() {
		c.hashIfAt(r) // the request may be lost
		return
	}
	c.evaluate(r)
}
