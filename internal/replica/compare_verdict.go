package replica

import (
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// frozenTimeouts is the number of timeouts for which an outvoted replica applies no ops while it
// waits for a checkpoint. After that it resumes: restarts may have made all replicas correct again,
// and they can only find that out by comparing at a common op.
const frozenTimeouts = 4

// verdictState holds what the state comparison has concluded about this replica, and whether that
// is on disk yet.
type verdictState struct {
	verdict   Verdict
	evaluated vsr.Op // rounds for earlier ops are obsolete
	logged    uint32 // bit i is set once the dissent of replica i has been logged
	ended     bool   // the group was removed

	contested      *round // a round that shows a difference and may still reach a majority
	contestedUntil uint64 // tick at which the wait for that majority ends
	frozenUntil    uint64 // tick at which a frozen replica resumes applying; 0 if none is set

	offer       awaitedOffer
	unconfirmed int // checkpoints offered since startup without a majority's confirmation

	saved     Verdict // the verdict on disk, unless saving is set
	saving    bool
	failures  int    // consecutive failures to save
	whenSaved func() // called once the verdict is durable
}

// awaitedOffer is a checkpoint offer that waits for a verdict on the state at op or later.
type awaitedOffer struct {
	op    vsr.Op
	until uint64 // tick at which the wait ends
	done  func(ok bool)
}

func (c *comparer) sound() bool { return c.verdict.Sound() }

// resume restores the verdict that was on disk at startup.
func (c *comparer) resume(found Verdict) {
	c.saved = found
	if c.interval == 0 {
		found &= Corrupt | Unconfirmed // without comparisons, nothing would ever clear the other flags
	}
	c.setVerdict(found, "this replica's state was disputed, outvoted or corrupt before the restart; this replica does not serve until a majority confirms or replaces it")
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

// evaluate updates the verdict from a round in which this replica has voted.
func (c *comparer) evaluate(r *round) {
	if r.op < c.evaluated || c.members.alone() && !c.sound() && c.verdict&Trusted == 0 { // It must not be its own majority.
		return
	}
	own := r.own.hash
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

// noteAgreement reports a dispute that only continues because the votes of Unconfirmed replicas do
// not count.
func (c *comparer) noteAgreement(r *round, own stateHash) {
	if c.verdict&Disputed != 0 && r.isMajority(r.count(func(w vote) bool { return w.hash == own })) {
		c.findings.Found(corruption.Finding{Kind: corruption.InState, Group: c.id, Detail: "the responding replicas agree now, but some have only copied their state from a peer, so their votes do not count; " +
			"start the nodes that are down, or stop this node and run galgo trust on it"})
	}
}

func (c *comparer) evaluateWithoutMajority(r *round) {
	c.evaluated, c.contested = r.op, nil
	own := r.own.hash
	if own.IsZero() { // the round was dropped while this replica was hashing again
		return
	}
	switch right := r.trusted(); {
	case !right.IsZero():
		c.decide(r, right, Unconfirmed|Trusted)
	case c.sound() && r.contradicts(own): // the dissenter may have learned meanwhile that it is outvoted
		c.setVerdict(c.verdict&Unconfirmed|Disputed, "the states of the replicas differ, and none has a majority: "+r.describe(c.members)+
			"; this replica does not serve until there is a majority. Start the nodes that are down, or see galgo trust --help")
	}
}

// decide sets the verdict once the correct hash is known. If this replica has that hash, decide
// clears all verdict flags except those in keep.
func (c *comparer) decide(r *round, right stateHash, keep Verdict) {
	c.evaluated, c.contested = r.op, nil
	if r.own.hash != right {
		c.setVerdict(c.verdict&Unconfirmed|Outvoted, "this replica is outvoted: "+r.describe(c.members)+"; it does not serve until it has installed a checkpoint from a peer, which it does by itself")
		return
	}
	if c.of.Core().Transferring() {
		keep |= Unconfirmed // the flag may be meant for the state that is being received
	}
	if c.verdict&^keep != 0 { // otherwise nothing changes, and the text would be most of a round's cost
		c.setVerdict(c.verdict&keep, "the state is confirmed: "+r.describe(c.members))
	}
	c.deferNextRound()
	if r.op >= c.offer.op {
		c.endOffer(true)
	}
}

// logDissenters logs each other replica that differs from the majority, once per dissent.
func (c *comparer) logDissenters(r *round, right stateHash) {
	for i, w := range r.votes {
		switch bit := uint32(1) << i; {
		case w.hash == right:
			c.logged &^= bit
		case !w.hash.IsZero() && uint8(i) != c.members.self && c.logged&bit == 0:
			c.logged |= bit
			c.note("the state of another replica differs from the majority; that replica stops serving the group and repairs itself from a peer's checkpoint. Check that node's RAM; if this recurs, report a bug", "group", c.id, "replica", c.members.Node(uint8(i)), "detail", r.describe(c.members))
		}
	}
}

// markCorrupt implements Group.MarkCorrupt.
func (c *comparer) markCorrupt(reason string) {
	if c.compareEnv != nil && !c.ended && !c.members.alone() {
		c.rounds, c.contested = nil, nil
		c.setVerdict(c.verdict&Unconfirmed|Corrupt, reason)
	}
}

// setVerdict changes the verdict, saves it, and stops or resumes serving. why explains the change
// to the operator.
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

// save writes the verdict to disk if it has changed, and calls whenSaved once the disk is up to
// date.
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
	c.failures++
	if sched.ShouldLog(c.failures) {
		c.note("cannot write the result of the replicas' state comparison to disk; retrying", "group", c.id, "attempt", c.failures, "err", err)
	}
	c.retries.Add(again)
}

// assistReplacement reports the last applied op to a peer whose state must be replaced. The peer
// can only install a checkpoint that is ahead of its own state, so an idle primary first proposes a
// no-op.
func (c *comparer) assistReplacement(peer uint8, applied vsr.Op) {
	if core := c.of.Core(); core.Serving() && applied == core.Head() {
		c.machine.ProposeNoop()
	}
	c.send(peer, vsr.MessageHash, 0, stateHash{})
}

// replaceFrom takes the next step towards installing the state of a sound peer. A primary steps
// down first. A backup stops applying, and requests a checkpoint once the peer is ahead of it.
func (c *comparer) replaceFrom(peer uint8, applied vsr.Op) {
	core := c.of.Core()
	if applied < core.CommitMin() {
		return
	}
	c.frozenUntil = *c.now + frozenTimeouts*c.timeout
	core.Freeze(true)
	if core.IsPrimary() {
		_ = core.StepDown(c.members.Replica(membership.NodeID(peer))) // if the peer cannot take over yet, its next message retries this
	} else if applied > core.CommitMin() {
		core.TakeCheckpoint(peer)
	}
	c.of.Touch()
}

// replaceWithoutResponse does the work of replaceFrom if the peers do not compare states, and so
// ignore hash requests.
func (c *comparer) replaceWithoutResponse() {
	core := c.of.Core()
	if c.verdict&Corrupt == 0 || c.frozenUntil != 0 || core.ViewAge() < frozenTimeouts*c.timeout || core.Status() == vsr.StatusLearner {
		return
	}
	for peer := range uint8(c.members.Len()) {
		_ = core.StepDown(peer) // only a primary steps down, to the first peer that can take over
	}
	if core.CommitMax() > core.CommitMin() {
		core.TakeCheckpoint(uint8(c.members.Node(core.Primary())))
	}
	c.of.Touch()
}

// markDiverged implements Group.MarkDiverged.
func (c *comparer) markDiverged(reason string, done func()) {
	c.ended, c.rounds, c.contested, c.whenSaved = true, nil, nil, done
	c.setVerdict(c.verdict|Outvoted|Diverged, reason)
}

// beforeOffer runs a round and then reports to done whether a checkpoint may be offered. Calls must
// not overlap.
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

// beforeInstall marks the state as Unconfirmed, and calls done once that is durable. Otherwise a
// crash after the installation would let the copied state count as an independent vote.
func (c *comparer) beforeInstall(done func()) {
	if c.compareEnv == nil {
		done()
		return
	}
	c.whenSaved = done
	c.setVerdict(c.verdict&^Trusted|Unconfirmed, "")
}

// installed records that a peer's checkpoint has replaced the state. A dispute continues until a
// round settles it.
func (c *comparer) installed() {
	if c.compareEnv == nil {
		return
	}
	c.rounds, c.contested, c.pause, c.next = nil, nil, 0, *c.now
	c.setVerdict(c.verdict&Disputed|Unconfirmed, "the state was replaced by the checkpoint of another replica")
}

// end stops comparing and deletes the verdict files, because the group was removed.
func (c *comparer) end() {
	if c.compareEnv == nil {
		return
	}
	c.findings.Forget(corruption.Finding{Kind: corruption.InState, Group: c.id}.Same)
	c.ended, c.rounds, c.verdict, c.whenSaved = true, nil, 0, c.of.Touch
	c.save()
}
