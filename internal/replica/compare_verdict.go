package replica

import (
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// frozenTimeouts is for how many unanswered questions a wrong replica stays frozen. Then it
// applies again: after restarts all replicas may be right, and can see that only at one op.
const frozenTimeouts = 4

// verdictState is what a comparer has concluded.
type verdictState struct {
	verdict   Verdict
	evaluated vsr.Op // rounds of earlier ops are out of date
	logged    uint32 // bit i: the log has said that replica i differs
	ended     bool   // the group was removed

	contested      *round // shows a difference, and may still get a majority
	contestedUntil uint64 // tick
	frozenUntil    uint64 // tick at which a frozen replica applies again; 0: never

	offer       awaitedOffer
	unconfirmed int // offers of this life that no majority had confirmed

	saved     Verdict // on disk, unless saving
	saving    bool
	failures  int    // in a row, of saving
	whenSaved func() // waits for the standing to be durable
}

// awaitedOffer is a checkpoint that waits for a verdict on the state at op, or at a later one.
type awaitedOffer struct {
	op    vsr.Op
	until uint64 // tick
	done  func(ok bool)
}

// sound reports whether the state here may be used.
func (c *comparer) sound() bool { return c.verdict.Sound() }

// resume goes on with the standing that a start has found.
func (c *comparer) resume(found Verdict) {
	c.saved = found
	if c.interval == 0 {
		found &= Corrupt | Unconfirmed // nothing would ever end the others
	}
	c.setVerdict(found, "it was in question before the start; this replica does not serve until a majority confirms or replaces it")
}

func (c *comparer) tickVerdicts() {
	if c.contested != nil && *c.now >= c.contestedUntil && !c.contested.hashing {
		c.evaluateWithoutMajority(c.contested)
	}
	if c.offer.done != nil && *c.now >= c.offer.until && c.contested == nil && c.hashes == 0 {
		c.unconfirmed++
		c.endOffer(true)
	}
	if c.frozenUntil != 0 && *c.now >= c.frozenUntil && !c.of.Core().Transferring() {
		c.unfreeze()
	}
}

// evaluate draws the conclusion from a round that has the hash of this replica.
func (c *comparer) evaluate(r *round) {
	if r.op < c.evaluated {
		return
	}
	own := r.votes[c.members.Self].hash
	switch right := r.majority(); {
	case !right.IsZero():
		c.logDissenters(r, right)
		c.decide(r, right, 0)
	case !r.contradicts(own) && (c.sound() || r.trusted().IsZero()):
		c.noteAgreement(r, own)
	case r.complete():
		c.evaluateWithoutMajority(r)
	default:
		if c.contested == nil {
			c.contestedUntil = *c.now + c.timeout
		}
		c.evaluated, c.contested = r.op, r
		c.of.Touch()
	}
}

// noteAgreement tells an operator of a dispute that lasts only because copies do not count.
func (c *comparer) noteAgreement(r *round, own stateHash) {
	if c.verdict&Disputed != 0 && r.isMajority(r.count(func(w vote) bool { return w.hash == own })) {
		c.findings.Found(corruption.Finding{Kind: corruption.InState, Group: c.id, Detail: "the replicas that answer agree now, but some have only copies; " +
			"start the nodes that are away, or run galgo trust for one of these"})
	}
}

func (c *comparer) evaluateWithoutMajority(r *round) {
	c.evaluated, c.contested = r.op, nil
	own := r.votes[c.members.Self].hash
	if own.IsZero() { // the round was dropped while it was hashed anew
		return
	}
	switch right := r.trusted(); {
	case !right.IsZero():
		c.decide(r, right, Unconfirmed|Trusted)
	case c.sound() && r.contradicts(own): // the other may have learnt meanwhile that it is wrong
		c.setVerdict(c.verdict&Unconfirmed|Disputed, "the replicas differ, and no majority has shown: "+r.String()+
			"; this one does not serve until one does. Start the nodes that are away, or see galgo trust --help")
	}
}

// decide acts on the right hash. A state that has it keeps only the marks of keep.
func (c *comparer) decide(r *round, right stateHash, keep Verdict) {
	c.evaluated, c.contested = r.op, nil
	if r.votes[c.members.Self].hash != right {
		c.setVerdict(c.verdict&Unconfirmed|Outvoted, "this replica is outvoted: "+r.String()+"; it does not serve until it has the state of the others")
		return
	}
	if c.of.Core().Transferring() {
		keep |= Unconfirmed // the mark may be for the state that is about to come
	}
	c.setVerdict(c.verdict&keep, "it is confirmed: "+r.String())
	c.deferNextRound()
	if r.op >= c.offer.op {
		c.endOffer(true)
	}
}

// logDissenters tells the log, once, of each other replica that differs from the majority.
func (c *comparer) logDissenters(r *round, right stateHash) {
	for i, w := range r.votes {
		switch bit := uint32(1) << i; {
		case w.hash == right:
			c.logged &^= bit
		case !w.hash.IsZero() && uint8(i) != c.members.Self && c.logged&bit == 0:
			c.logged |= bit
			c.note("the state of another replica differs from that of the majority", "group", c.id, "replica", i, "detail", r.String())
		}
	}
}

// markCorrupt says that the state here is bad, whatever its hash is. The replica stops serving and
// applying, also after a restart, until it has the checkpoint of a peer. A single replica has no
// peer, and nothing happens.
func (c *comparer) markCorrupt(reason string) {
	if c.compareEnv != nil && !c.ended {
		c.rounds, c.contested = nil, nil
		c.setVerdict(c.verdict&Unconfirmed|Corrupt, reason)
	}
}

// setVerdict is the only way in which the standing changes. why is for the operator.
func (c *comparer) setVerdict(s Verdict, why string) {
	was := c.verdict
	c.verdict = s
	c.save()
	if s&^(Unconfirmed|Trusted) == was&^(Unconfirmed|Trusted) {
		return
	}
	c.of.Core().Withhold(!s.Sound())
	c.unfreeze()
	finding := corruption.Finding{Kind: corruption.InState, Group: c.id, Detail: why}
	if s.Sound() {
		c.findings.Repaired(finding)
		return
	}
	c.findings.Found(finding)
	c.next = *c.now
	c.of.refuseWaiting()
	c.endOffer(false)
}

func (c *comparer) unfreeze() {
	c.frozenUntil = 0
	c.of.Core().Freeze(c.verdict&Corrupt != 0)
	c.of.Touch()
}

// save brings the disk up to the standing.
func (c *comparer) save() {
	switch {
	case c.saving:
	case c.saved != c.verdict || c.failures > 0:
		s := c.verdict
		c.saving = true
		c.exec.Go(sched.QueueCheckpoint, func() error { return c.files.write(c.id, s) }, func(err error) { c.written(s, err) })
	case c.whenSaved != nil:
		done := c.whenSaved
		c.whenSaved = nil
		done()
	}
}

func (c *comparer) written(s Verdict, err error) {
	again := func() {
		c.saving = false
		c.save()
	}
	if err == nil {
		c.saved, c.failures = s, 0
		again()
		return
	}
	if c.failures++; sched.ShouldLog(c.failures) {
		c.note("what is known of the state of a group was not written; it will be tried again", "group", c.id, "attempt", c.failures, "err", err)
	}
	c.retries.Add(again)
}

// assistReplacement tells a replica that needs a state how far this one is. It needs one above its own.
func (c *comparer) assistReplacement(peer uint8, applied vsr.Op) {
	if core := c.of.Core(); core.Serving() && applied == core.Head() {
		c.machine.ProposeNoop()
	}
	c.send(peer, vsr.MessageHash, 0, stateHash{})
}

// replaceFrom does the next step towards the state of a sound replica.
func (c *comparer) replaceFrom(peer uint8, applied vsr.Op) {
	core := c.of.Core()
	if applied < core.CommitMin() {
		return
	}
	c.frozenUntil = *c.now + frozenTimeouts*c.timeout
	core.Freeze(true)
	if core.IsPrimary() {
		_ = core.StepDown(peer) // if it cannot take over yet, it answers again
	} else if applied > core.CommitMin() {
		core.TakeCheckpoint(peer)
	}
	c.of.Touch()
}

// replaceWithoutResponse is replaceFrom beside peers of a release that answers no request for a hash.
func (c *comparer) replaceWithoutResponse() {
	core := c.of.Core()
	if c.verdict&Corrupt == 0 || c.frozenUntil != 0 || core.ViewAge() < frozenTimeouts*c.timeout {
		return
	}
	for peer := range uint8(c.members.Count) {
		_ = core.StepDown(peer) // only a primary does, for the first that can take over
	}
	if core.CommitMax() > core.CommitMin() {
		core.TakeCheckpoint(core.Primary())
	}
	c.of.Touch()
}

// markDiverged calls done when it is durable that this node must not start again.
func (c *comparer) markDiverged(reason string, done func()) {
	c.ended, c.rounds, c.contested, c.whenSaved = true, nil, nil, done
	c.setVerdict(c.verdict|Outvoted|Diverged, reason)
}

// beforeOffer compares, and then says whether a checkpoint may be offered. One call at a time.
func (c *comparer) beforeOffer(done func(ok bool)) {
	if !c.active() || !c.sound() {
		done(c.sound())
		return
	}
	c.offer = awaitedOffer{c.of.Core().Head(), *c.now + c.timeout, done}
	c.startRound()
}

func (c *comparer) endOffer(ok bool) {
	if done := c.offer.done; done != nil {
		c.offer = awaitedOffer{}
		done(ok)
	}
}

// beforeInstall calls done when it is durable that the state is a copy.
func (c *comparer) beforeInstall(done func()) {
	if c.compareEnv == nil {
		done()
		return
	}
	c.whenSaved = done
	c.setVerdict(c.verdict&^Trusted|Unconfirmed, "")
}

// installed says that the state is that of a peer now. This ends no dispute.
func (c *comparer) installed() {
	if c.compareEnv == nil {
		return
	}
	c.rounds, c.contested, c.pause, c.next = nil, nil, 0, *c.now
	c.setVerdict(c.verdict&Disputed|Unconfirmed, "it was replaced by the checkpoint of another replica")
}

// end forgets a group that was removed.
func (c *comparer) end() {
	if c.compareEnv == nil {
		return
	}
	c.findings.Forget(corruption.Finding{Kind: corruption.InState, Group: c.id}.Same)
	c.ended, c.rounds, c.verdict, c.whenSaved = true, nil, 0, nil
	c.save()
}
