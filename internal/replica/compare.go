package replica

import (
	"math"
	"slices"

	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// HashVersion identifies the way in which a state is hashed. Replicas ignore hashes of other
// versions. A release in which the same ops lead to a different hash must raise it; see "Comparing
// states" in docs/internals/repair.md.
const HashVersion = 1

const (
	roundsKept = 4 // a replica that lags by more rounds takes part again once it has caught up
	hashingMax = 2 // hashes of one group that may be queued or running
)

// flagReady is sent beside the verdict, and only during a reassignment. It says that the replica is sound, and knows of no
// hole or corruption. A vote with it counts for readyTimeouts timeouts.
const (
	flagReady     = 1 << 8
	readyTimeouts = 4
)

// compareEnv holds what the comparers of one event loop share.
type compareEnv struct {
	now      *uint64 // the host's tick counter
	interval uint64  // ticks between periodic rounds; 0 disables the comparison
	timeout  uint64  // ticks to wait for the hashes of peers
	files    verdictFiles
	found    map[vsr.GroupID]Verdict // the verdicts on disk at startup
	exec     sched.Executor
	retries  *sched.RetryQueue
	findings *corruption.Tracker
	note     func(msg string, args ...any)
}

// owner is the part of a Group that its comparer and its Transfer use. Unlike Group, it has no type parameter.
type owner interface {
	Core() *vsr.Core
	Peers() membership.NodeSet
	Touch()
	removed() bool
	// refuseWaiting fails all proposals in flight with an unknown outcome.
	refuseWaiting()
}

// hashable is the part of a StateMachine that a comparer uses.
type hashable interface {
	Hash(done func(vsr.Identity))
	Intact() bool
	ProposeNoop()
}

// comparer detects replicas whose state differs although they have applied the same ops. In a
// round, each replica hashes its state at the same op and sends the hash to the others. The votes
// of a round lead to a Verdict.
//
// A group of a single node keeps the zero value, which does nothing and counts as sound.
type comparer struct {
	*compareEnv
	id      vsr.GroupID
	of      owner
	machine hashable
	members *ownMembers

	reassigning bool // the metadata has a reassignment of the group

	rounds  []*round // oldest first
	awaited vsr.Op   // highest op of any round
	hashes  int      // hashes being computed
	began   uint64   // tick at which this replica last started a round
	next    uint64   // tick at which it starts the next one
	pause   uint64   // ticks between the two; doubles while rounds end without a result

	verdictState
}

// start enables the comparison. The group must have its core.
func (c *comparer) start(shared *compareEnv, id vsr.GroupID, members *ownMembers, of owner, machine hashable) {
	c.compareEnv, c.id, c.members, c.of, c.machine = shared, id, members, of, machine
	// A multiplicative hash of the id staggers the first rounds of thousands of groups.
	c.next = *c.now + c.timeout + uint64(id)*0x9e3779b1%max(c.interval, 1)
	c.resume(c.found[id])
}

// active reports whether this replica takes part in state comparisons.
func (c *comparer) active() bool {
	return c.compareEnv != nil && c.interval > 0 && c.verdict&Corrupt == 0 && !c.ended
}

// needsTicks reports whether a timeout is running, so that the group must not sleep.
func (c *comparer) needsTicks() bool {
	return c.compareEnv != nil && (!c.sound() || c.contested != nil || c.offer.done != nil)
}

// roundBatches is how often in an interval an idle event loop starts rounds. Waking up costs more than a round.
const roundBatches = 60

// dueAt returns the tick for the next round. It is rounded up, so that an idle event loop starts the rounds of many
// groups together.
func (c *comparer) dueAt(heartbeat uint64) uint64 {
	if !c.active() {
		return math.MaxUint64
	}
	step := heartbeat
	if c.next > *c.now+c.timeout { // A round that is due soon may be urgent.
		step *= max(c.interval/roundBatches/heartbeat, 1)
	}
	return (c.next + step - 1) / step * step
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

// startRoundSoon starts a round now, or shortly if one has just started.
func (c *comparer) startRoundSoon() {
	if !c.active() {
		return
	}
	c.pause = 0
	c.next = min(c.next, c.began+c.timeout/4)
	if *c.now >= c.next {
		c.startRound()
	}
	c.of.Touch() // a sleeping group must learn of the earlier round
}

// startRound requests hashes at the head of the log, because no replica is likely to have applied a
// later op.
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
	c.broadcast(vsr.MessageRequestHash, op, stateHash{}, c.learners())
	if r := c.roundAt(op); r != nil {
		c.hashIfAt(r)
	}
}

// deferNextRound schedules the next periodic round after a round has had a result. Backups wait
// longer, so that the primary normally starts it.
func (c *comparer) deferNextRound() {
	c.pause, c.next = 0, *c.now+c.interval
	if !c.of.Core().IsPrimary() {
		c.next += c.interval / 4
	}
}

// roundAt returns the round for an op. It creates the round if this replica has not passed the op
// yet, and otherwise returns nil.
func (c *comparer) roundAt(op vsr.Op) *round {
	for _, r := range c.rounds {
		if r.op == op {
			return r
		}
	}
	if !c.active() || op == 0 || op < c.of.Core().CommitMin() || c.members.Len() == 0 {
		return nil
	}
	if len(c.rounds) == roundsKept {
		c.rounds = slices.Delete(c.rounds, 0, 1)
	}
	r := &round{op: op, votes: make([]vote, c.members.Len())}
	if c.members.self == membership.NoReplica {
		r.own = new(vote)
	} else {
		r.own = &r.votes[c.members.self]
	}
	c.rounds, c.awaited = append(c.rounds, r), max(c.awaited, op)
	return r
}

// applied must be called after each op, before the next op is applied.
func (c *comparer) applied(op vsr.Op) {
	if op > c.awaited {
		return
	}
	if i := slices.IndexFunc(c.rounds, func(r *round) bool { return r.op == op }); i >= 0 {
		c.hashIfAt(c.rounds[i])
	}
}

// hashIfAt hashes the state if the last applied op is that of the round, and broadcasts the hash.
// It never reuses an earlier hash, because memory can become corrupt while the group is idle.
func (c *comparer) hashIfAt(r *round) {
	if r.op != c.of.Core().CommitMin() || r.hashing || c.hashes >= hashingMax {
		return
	}
	*r.own, r.hashing = vote{}, true
	c.hashes++
	c.machine.Hash(func(h stateHash) {
		r.hashing = false
		c.hashes--
		if !slices.Contains(c.rounds, r) { // the hashed state may have been replaced meanwhile
			return
		}
		*r.own = c.voteOf(h, c.flags())
		c.evaluate(r)
		var learners membership.NodeSet
		for node := range r.learners { // order-free: it fills a set
			learners = learners.With(node)
		}
		c.broadcast(vsr.MessageHash, r.op, h, learners)
	})
}

// flags returns the verdict as it is sent.
func (c *comparer) flags() uint32 {
	if holes, _ := c.of.Core().Holes(); c.reassigning && c.sound() && holes == 0 && c.machine.Intact() {
		return uint32(c.verdict) | flagReady
	}
	return uint32(c.verdict)
}

func (c *comparer) voteOf(h stateHash, flags uint32) vote {
	w := vote{hash: h, verdict: Verdict(flags)}
	if flags&flagReady != 0 {
		w.readyUntil = *c.now + readyTimeouts*c.timeout
	}
	return w
}

// ready returns the nodes whose replicas have recently had this one's state, and flagReady. It returns all nodes if there is
// nothing to compare.
func (c *comparer) ready() (nodes membership.NodeSet) {
	if c.interval == 0 || c.of.Core().Head() == 0 {
		return membership.Everyone
	}
	for _, r := range c.rounds {
		nodes = nodes.Union(r.ready(c.members, *c.now))
	}
	return nodes
}

// dropRounds forgets all votes, because they are of another state or of other members.
func (c *comparer) dropRounds() { c.rounds, c.contested, c.logged = nil, nil, 0 }

// learners returns the learners that follow this replica, if it is the primary.
func (c *comparer) learners() (nodes membership.NodeSet) {
	if core := c.of.Core(); core.IsPrimary() {
		for node := range core.Learners {
			nodes = nodes.With(membership.NodeID(node))
		}
	}
	return nodes
}

// broadcast sends a message to the other members, and to some learners.
func (c *comparer) broadcast(kind vsr.MessageKind, op vsr.Op, h stateHash, learners membership.NodeSet) {
	for to := range c.of.Peers().Union(learners).Nodes() {
		c.send(uint8(to), kind, op, h)
	}
}

func (c *comparer) send(node uint8, kind vsr.MessageKind, op vsr.Op, h stateHash) {
	core := c.of.Core()
	core.Send(vsr.Message{Kind: kind, To: node, Op: op, Identity: h, Low: core.CommitMin(), Length: c.flags(), Rest: &hashRest})
	c.of.Touch()
}

// step handles a message of the state comparison. It returns false for any other message.
func (c *comparer) step(m *vsr.Message) bool {
	if m.Kind != vsr.MessageRequestHash && m.Kind != vsr.MessageHash {
		return false
	}
	if c.compareEnv == nil || m.Length&^flagReady > uint32(allVerdictFlags) {
		return true
	}
	peer := Verdict(m.Length)
	switch {
	case m.Offset != HashVersion || m.Epoch != c.members.epoch:
	case m.Kind == vsr.MessageRequestHash:
		c.onRequest(m)
	case !m.Identity.IsZero():
		c.onHash(m, c.voteOf(m.Identity, m.Length))
	}
	switch {
	case peer.NeedsReplacement() && c.sound() && m.Kind == vsr.MessageRequestHash:
		c.assistReplacement(m.From, m.Low)
	case peer.Sound() && c.verdict.NeedsReplacement() && !m.Learner:
		c.replaceFrom(m.From, m.Low)
	}
	return true
}

// roundOf is roundAt for a message, whose sender takes part from now on.
func (c *comparer) roundOf(m *vsr.Message) *round {
	r := c.roundAt(m.Op)
	if r != nil && m.Learner && c.members.self != membership.NoReplica {
		if r.learners == nil {
			r.learners = map[membership.NodeID]vote{}
		}
		r.learners[membership.NodeID(m.From)] = vote{}
	}
	return r
}

func (c *comparer) onRequest(m *vsr.Message) {
	switch r := c.roundOf(m); {
	case r != nil && r.op >= c.of.Core().CommitMin():
		c.hashIfAt(r)
	case r != nil && !r.own.hash.IsZero():
		c.send(m.From, vsr.MessageHash, r.op, r.own.hash)
	case c.of.Core().IsPrimary():
		c.startRoundSoon()
	}
}

func (c *comparer) onHash(m *vsr.Message, w vote) {
	r := c.roundOf(m)
	from, member := c.of.Core().MemberOf(m)
	switch {
	case r == nil:
		return
	case member:
		r.votes[from] = w
	case r.learners != nil:
		r.learners[membership.NodeID(m.From)] = w
	}
	switch {
	case r.own.hash.IsZero():
		c.hashIfAt(r) // the request for this round may have been lost
	case member:
		c.evaluate(r)
	case c.members.self != membership.NoReplica && c.of.Core().Status() != vsr.StatusLearner:
		c.send(m.From, vsr.MessageHash, r.op, r.own.hash)
	}
}

// hashRest is shared by all messages of comparisons, and never written.
var hashRest = vsr.Rest{Offset: HashVersion}
