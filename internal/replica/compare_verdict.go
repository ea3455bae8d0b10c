package replica

import (
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// frozenPatiences is for how many unanswered questions a wrong replica stays frozen. Then it
// applies again: after restarts all replicas may be right, and can see that only at one op.
const frozenPatiences = 4

// verdicts is what a comparer has concluded.
type verdicts struct {
	standing Verdict
	judged   vsr.Op // rounds of earlier ops are out of date
	named    uint32 // bit i: the log has said that replica i differs
	ended    bool   // the group was removed

	doubted   *round // shows a difference, and may still get a majority
	doubtEnds uint64 // tick
	thaws     uint64 // tick at which a frozen replica applies again; 0: never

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
func (c *comparer) sound() bool { return c.standing.Sound() }

// resume goes on with the standing that a start has found.
func (c *comparer) resume(found Verdict) {
	c.saved = found
	if c.interval == 0 {
		found &= Corrupt | Unconfirmed // nothing would ever end the others
	}
	c.become(found, "it was in question before the start; this replica does not serve until a majority confirms or replaces it")
}

func (c *comparer) tickVerdicts() {
	if c.doubted != nil && *c.now >= c.doubtEnds && !c.doubted.hashing {
		c.judgeWithoutMajority(c.doubted)
	}
	if c.offer.done != nil && *c.now >= c.offer.until && c.doubted == nil && c.hashes == 0 {
		c.unconfirmed++
		c.endOffer(true)
	}
	if c.thaws != 0 && *c.now >= c.thaws && !c.of.Core().Transferring() {
		c.thaw()
	}
}

// judge draws the conclusion from a round that has the hash of this replica.
func (c *comparer) judge(r *round) {
	if r.op < c.judged {
		return
	}
	own := r.witnesses[c.members.Self].hash
	switch right := r.majority(); {
	case !right.IsZero():
		c.nameOthers(r, right)
		c.decide(r, right, 0)
	case !r.contradicts(own) && (c.sound() || r.trusted().IsZero()):
		c.noteAgreement(r, own)
	case r.complete():
		c.judgeWithoutMajority(r)
	default:
		if c.doubted == nil {
			c.doubtEnds = *c.now + c.patience
		}
		c.judged, c.doubted = r.op, r
		c.of.Touch()
	}
}

// noteAgreement tells an operator of a dispute that lasts only because copies do not count.
func (c *comparer) noteAgreement(r *round, own stateHash) {
	if c.standing&Disputed != 0 && r.most(r.count(func(w witness) bool { return w.hash == own })) {
		c.findings.Found(corruption.Finding{Kind: corruption.InState, Group: c.id, Detail: "the replicas that answer agree now, but some have only copies; " +
			"start the nodes that are away, or run galgo trust for one of these"})
	}
}

func (c *comparer) judgeWithoutMajority(r *round) {
	c.judged, c.doubted = r.op, nil
	own := r.witnesses[c.members.Self].hash
	if own.IsZero() { // the round was dropped while it was hashed anew
		return
	}
	switch right := r.trusted(); {
	case !right.IsZero():
		c.decide(r, right, Unconfirmed|Trusted)
	case c.sound() && r.contradicts(own): // the other may have learnt meanwhile that it is wrong
		c.become(c.standing&Unconfirmed|Disputed, "the replicas differ, and no majority has shown: "+r.String()+
			"; this one does not serve until one does. Start the nodes that are away, or see galgo trust --help")
	}
}

// decide acts on the right hash. A state that has it keeps only the marks of keep.
func (c *comparer) decide(r *round, right stateHash, keep Verdict) {
	c.judged, c.doubted = r.op, nil
	if r.witnesses[c.members.Self].hash != right {
		c.become(c.standing&Unconfirmed|Outvoted, "this replica is outvoted: "+r.String()+"; it does not serve until it has the state of the others")
		return
	}
	if c.of.Core().Transferring() {
		keep |= Unconfirmed // the mark may be for the state that is about to come
	}
	c.become(c.standing&keep, "it is confirmed: "+r.String())
	c.rest()
	if r.op >= c.offer.op {
		c.endOffer(true)
	}
}

// nameOthers tells the log, once, of each other replica that differs from the majority.
func (c *comparer) nameOthers(r *round, right stateHash) {
	for i, w := range r.witnesses {
		switch bit := uint32(1) << i; {
		case w.hash == right:
			c.named &^= bit
		case !w.hash.IsZero() && uint8(i) != c.members.Self && c.named&bit == 0:
			c.named |= bit
			c.note("the state of another replica differs from that of the majority", "group", c.id, "replica", i, "detail", r.String())
		}
	}
}

// condemn says that the state here is bad, whatever its hash is. The replica stops serving and
// applying, also after a restart, until it has the checkpoint of a peer. A single replica has no
// peer, and nothing happens.
func (c *comparer) condemn(reason string) {
	if c.comparing != nil && !c.ended {
		c.rounds, c.doubted = nil, nil
		c.become(c.standing&Unconfirmed|Corrupt, reason)
	}
}

// become is the only way in which the standing changes. why is for the operator.
func (c *comparer) become(s Verdict, why string) {
	was := c.standing
	c.standing = s
	c.save()
	if s&^(Unconfirmed|Trusted) == was&^(Unconfirmed|Trusted) {
		return
	}
	c.of.Core().Withhold(!s.Sound())
	c.thaw()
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

func (c *comparer) thaw() {
	c.thaws = 0
	c.of.Core().Freeze(c.standing&Corrupt != 0)
	c.of.Touch()
}

// save brings the disk up to the standing.
func (c *comparer) save() {
	switch {
	case c.saving:
	case c.saved != c.standing || c.failures > 0:
		s := c.standing
		c.saving = true
		c.exec.Go(sched.QueueCheckpoint, func() error { return c.marks.write(c.id, s) }, func(err error) { c.written(s, err) })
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

// help tells a replica that needs a state how far this one is. It needs one above its own.
func (c *comparer) help(peer uint8, applied vsr.Op) {
	if core := c.of.Core(); core.Serving() && applied == core.Head() {
		c.machine.ProposeNoop()
	}
	c.tell(peer, vsr.MessageHash, 0, stateHash{})
}

// mendFrom does the next step towards the state of a sound replica.
func (c *comparer) mendFrom(peer uint8, applied vsr.Op) {
	core := c.of.Core()
	if applied < core.CommitMin() {
		return
	}
	c.thaws = *c.now + frozenPatiences*c.patience
	core.Freeze(true)
	if core.IsPrimary() {
		_ = core.StepDown(peer) // if it cannot take over yet, it answers again
	} else if applied > core.CommitMin() {
		core.TakeCheckpoint(peer)
	}
	c.of.Touch()
}

// mendUnanswered is mendFrom beside peers of a release that answers no request for a hash.
func (c *comparer) mendUnanswered() {
	core := c.of.Core()
	if c.standing&Corrupt == 0 || c.thaws != 0 || core.ViewAge() < frozenPatiences*c.patience {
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

// markAstray calls done when it is durable that this node must not start again.
func (c *comparer) markAstray(reason string, done func()) {
	c.ended, c.rounds, c.doubted, c.whenSaved = true, nil, nil, done
	c.become(c.standing|Outvoted|Diverged, reason)
}

// beforeOffer compares, and then says whether a checkpoint may be offered. One call at a time.
func (c *comparer) beforeOffer(done func(ok bool)) {
	if !c.active() || !c.sound() {
		done(c.sound())
		return
	}
	c.offer = awaitedOffer{c.of.Core().Head(), *c.now + c.patience, done}
	c.ask()
}

func (c *comparer) endOffer(ok bool) {
	if done := c.offer.done; done != nil {
		c.offer = awaitedOffer{}
		done(ok)
	}
}

// beforeInstall calls done when it is durable that the state is a copy.
func (c *comparer) beforeInstall(done func()) {
	if c.comparing == nil {
		done()
		return
	}
	c.whenSaved = done
	c.become(c.standing&^Trusted|Unconfirmed, "")
}

// installed says that the state is that of a peer now. This ends no dispute.
func (c *comparer) installed() {
	if c.comparing == nil {
		return
	}
	c.rounds, c.doubted, c.pause, c.next = nil, nil, 0, *c.now
	c.become(c.standing&Disputed|Unconfirmed, "it was replaced by the checkpoint of another replica")
}

// end forgets a group that was removed.
func (c *comparer) end() {
	if c.comparing == nil {
		return
	}
	c.findings.Forget(corruption.Finding{Kind: corruption.InState, Group: c.id}.Same)
	c.ended, c.rounds, c.standing, c.whenSaved = true, nil, 0, nil
	c.save()
}
