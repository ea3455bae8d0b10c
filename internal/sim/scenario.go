package sim

import (
	"math/rand/v2"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// A scenario is a sequence of faults (steps) aimed at one group. It produces states that need
// several faults in a row, which random faults would reach once in a thousand runs: two different
// ops with one number, a log that only one replica has, a vote that arrives late.
//
// Each step sets a trigger, which waits for a message of a certain kind and delivers it to only
// some of its receivers. The step then injects its faults: it isolates a node, kills one or
// replaces its disk, and reconnects the node that was isolated before. Clients send requests to the
// group throughout.
//
// Three scenarios in four come from namedScenarios. The others consist of random steps.
type scenario struct {
	s           *nemesis
	rng         *rand.Rand
	group       vsr.GroupID
	name        string
	steps       []step
	trigger     *trigger
	begun       bool                          // the first step has fired, and has set the next three fields
	first       membership.NodeID             // the sender of its message
	other       membership.NodeID             // the receiver of its message
	op          vsr.Op                        // the op of its message
	cut         map[[2]membership.NodeID]bool // links that the scenario has cut
	readFrom    *node                         // the node that clients read from most
	sent        map[vsr.GroupID]highestSent
	noRequests  bool // clients send nothing
	onlyReads   bool // clients only read, from readFrom
	churns      bool // clients create and remove partitions
	undisturbed bool // no other faults are injected meanwhile
}

// highestSent is the highest op of a group that a prepare was sent for, and the highest commit
// point in any prepare.
type highestSent struct{ op, commit vsr.Op }

// step is one step of a scenario.
type step struct {
	// The message that the step waits for.
	kind      vsr.MessageKind
	firstOp   bool  // it carries the first op of any partition that all nodes have
	fresh     bool  // it is a prepare that was not sent before
	newCommit bool  // it carries a commit point that is new to a receiver
	by        role  // its sender: firstSender, firstReceiver, or nobody for any
	reaches   bool  // its op is at least that of the first step
	until     bool  // any other sender of such a message is isolated, until by sends one
	before    int64 // µs until the step begins
	// What clients do during the step.
	quiet   bool // nothing
	reading bool // they only read, from readFrom
	// What happens when the message is sent.
	deliverTo int  // how many of its receivers get it
	wait      bool // the faults below wait until it has arrived
	echo      bool // old responses are replayed to its sender
	cut       role // this node is isolated
	hit       role // this node suffers harm
	harm      harm
	unseen    bool // its peers do not notice that its connections break
	silentCut bool // like unseen, for the isolated node
	lag       role // from now on this node's disk is slow, except for the WAL
	reader    role // this node becomes readFrom
}

// role selects a node relative to the message of a step.
type role uint8

const (
	nobody        role = iota
	sender             // the sender of the message
	receiver           // a node that receives it or, if none does, one that it was addressed to
	bystander          // any other member
	bystanderLink      // the link between the sender and a bystander
	firstSender        // the sender of the first step
	firstReceiver      // the receiver of the first step
	reconnectOnly      // no node; only reconnects the node that was isolated before
)

type harm uint8

const (
	unharmed harm = iota
	killed
	powerLost // it loses power
	blackout  // it loses power and all unsynced data
	diskLost  // its disk is replaced by an empty one
	anyHarm   // killed or powerLost
)

// all, as step.deliverTo, means all receivers.
const all = 99

// namedScenario is a scenario with fixed steps.
type namedScenario struct {
	name        string
	around      scenarioTarget
	undisturbed bool // no other faults meanwhile, since they would keep it from finishing
	steps       []step
}

// scenarioTarget is the kind of group that a named scenario targets.
type scenarioTarget uint8

const (
	anyGroup      scenarioTarget = iota
	metadataGroup                // while clients create and remove partitions
	partitions
)

// namedScenarios are sequences of faults that are known to be dangerous. The comment on each
// describes the state that it produces.
var namedScenarios = []namedScenario{
	{name: "three logs", steps: []step{ // The log of the latest view is not the longest one.
		{kind: vsr.MessagePrepare, cut: sender},
		{kind: vsr.MessageStartView, cut: sender},
		{kind: vsr.MessagePrepareOk, deliverTo: all, cut: receiver},
		{kind: vsr.MessageStartView, deliverTo: all, before: 20 * millisecond},
	}},
	{name: "stale repair response", steps: []step{ // A repair response carries the body of an op that has since been replaced.
		{kind: vsr.MessagePrepare, cut: bystander, hit: sender, harm: killed, wait: true},
		{kind: vsr.MessageRepairPrepare, cut: sender},
		{kind: vsr.MessagePrepare},
		{kind: vsr.MessageRequestPrepares, deliverTo: all, echo: true},
		{kind: vsr.MessagePrepareOk, deliverTo: all, cut: receiver},
	}},
	{name: "partly repaired log", steps: []step{ // A replica with a replaced disk has fetched only a part of its former log.
		{kind: vsr.MessagePrepare, deliverTo: all, cut: bystander},
		{kind: vsr.MessagePrepareOk, deliverTo: all, cut: bystanderLink, hit: sender, harm: diskLost, wait: true, before: 60 * millisecond},
		{kind: vsr.MessageRepairPrepare, deliverTo: all, cut: sender, hit: receiver, harm: anyHarm, wait: true},
		{kind: vsr.MessageStartView, deliverTo: all},
	}},
	{name: "partly repaired log in the first view", undisturbed: true, steps: []step{ // The same in the first view, which writes no state record.
		{kind: vsr.MessagePrepare, firstOp: true, deliverTo: 1, cut: bystanderLink},
		{kind: vsr.MessagePrepareOk, by: firstReceiver, deliverTo: all, hit: sender, harm: diskLost, wait: true, unseen: true, before: 60 * millisecond},
		{kind: vsr.MessageRepairPrepare, by: firstSender, deliverTo: 1, cut: sender, hit: firstReceiver, harm: killed, wait: true, unseen: true},
		{kind: vsr.MessageStartView, deliverTo: all},
		{kind: vsr.MessagePrepareOk, deliverTo: all, wait: true},
	}},
	{name: "lost first op", steps: []step{ // The first primary of a group loses an op that it has already sent.
		{kind: vsr.MessagePrepare, firstOp: true, deliverTo: 1, hit: sender, harm: blackout, unseen: true},
		{kind: vsr.MessagePrepare, by: firstSender, deliverTo: all, wait: true, before: 5 * millisecond},
		{kind: vsr.MessageCommit, deliverTo: all, wait: true},
	}},
	{name: "commit point from a truncated prepare", around: metadataGroup, undisturbed: true, steps: []step{ // A replica recovers its commit point from a prepare, and a later view drops that prepare.
		{kind: vsr.MessagePrepare, fresh: true, newCommit: true, deliverTo: 1, cut: receiver, lag: receiver, hit: sender, harm: blackout},
		{kind: vsr.MessagePrepareOk, by: firstReceiver, reaches: true, hit: sender, harm: blackout, quiet: true},
		{kind: vsr.MessageDoViewChange, deliverTo: all, cut: reconnectOnly, quiet: true},
		{kind: vsr.MessagePrepareOk, by: firstReceiver, hit: sender, harm: anyHarm, quiet: true},
		{kind: vsr.MessageStartView, deliverTo: all},
	}},
	{name: "a forgotten vote", steps: []step{ // A voter's disk is replaced, and its old vote arrives late.
		{kind: vsr.MessagePrepare, cut: sender},
		{kind: vsr.MessageDoViewChange, cut: receiver, hit: sender, harm: diskLost},
		{kind: vsr.MessagePrepareOk, deliverTo: all, cut: receiver, wait: true, before: 20 * millisecond},
		{kind: vsr.MessageStartViewChange, deliverTo: all, echo: true},
	}},
	{name: "a forgotten view", steps: []step{ // A replica acknowledges in a view, loses its disk, and then learns only of the previous view.
		{kind: vsr.MessagePrepare, cut: sender},
		{kind: vsr.MessagePrepareOk, deliverTo: all, cut: receiver, hit: sender, harm: diskLost, wait: true},
		{kind: vsr.MessagePrepareOk, deliverTo: all, before: 20 * millisecond},
	}},
	{name: "lost commit point", steps: []step{ // Only one replica has learned of a commit, and it crashes.
		{kind: vsr.MessageCommit, deliverTo: 1, cut: sender, hit: receiver, harm: anyHarm, wait: true, before: 10 * millisecond},
		{kind: vsr.MessageStartView, deliverTo: all},
		{kind: vsr.MessagePrepareOk, cut: bystander, wait: true},
	}},
	{name: "reconnected backup", around: partitions, undisturbed: true, steps: []step{ // An isolated backup gets heartbeats again, but has missed acknowledged ops.
		{kind: vsr.MessageCommit, deliverTo: 1, cut: receiver, reader: receiver, silentCut: true},
		{kind: vsr.MessageSuspect, by: firstReceiver},
		{kind: vsr.MessagePrepare, by: firstSender, fresh: true, deliverTo: all},
		{kind: vsr.MessageCommit, by: firstSender, deliverTo: all, cut: reconnectOnly, reading: true, before: 60 * millisecond},
		{kind: vsr.MessageCommit, by: firstSender, deliverTo: all, reading: true, before: 150 * millisecond},
	}},
	{name: "an acknowledgement of another view", undisturbed: true, steps: []step{ // A replica is primary again, and gets an old acknowledgement of an op that it has lost.
		{kind: vsr.MessagePrepare, fresh: true, deliverTo: 1, cut: receiver, hit: sender, harm: blackout},
		{kind: vsr.MessageStartView, by: firstSender, until: true, deliverTo: all, quiet: true},
		{kind: vsr.MessagePrepare, by: firstSender, echo: true, cut: sender, wait: true},
		{kind: vsr.MessageStartView, deliverTo: all, before: 20 * millisecond},
		{kind: vsr.MessagePrepareOk, deliverTo: all, wait: true},
	}},
	{name: "late acknowledgements", steps: []step{
		{kind: vsr.MessagePrepareOk, cut: receiver},
		{kind: vsr.MessageStartView, deliverTo: all, echo: true},
		{kind: vsr.MessagePrepare, echo: true, cut: sender, wait: true},
		{kind: vsr.MessageStartView, deliverTo: all},
	}},
	{name: "lagging replica", steps: []step{ // One replica lags across several views.
		{kind: vsr.MessagePrepare, deliverTo: 1, cut: bystander},
		{kind: vsr.MessagePrepare, cut: sender, before: 40 * millisecond},
		{kind: vsr.MessageStartView, deliverTo: all, before: 5 * millisecond},
	}},
}

// longScenarios are the undisturbed scenarios. They are picked more often, because they rarely
// reach their last step.
var longScenarios = slices.DeleteFunc(slices.Clone(namedScenarios), func(f namedScenario) bool { return !f.undisturbed })

// trigger waits for the message of a step.
type trigger struct {
	step
	fired     bool
	op        vsr.Op
	at        int64
	from      membership.NodeID
	to        membership.NodeID
	delivered int
}

// triggerKinds are the messages that random steps wait for. Dangerous kinds are repeated to give
// them more weight.
var triggerKinds = []vsr.MessageKind{
	vsr.MessagePrepare, vsr.MessagePrepare, vsr.MessagePrepare, vsr.MessagePrepare, vsr.MessagePrepare,
	vsr.MessagePrepareOk, vsr.MessagePrepareOk, vsr.MessagePrepareOk, vsr.MessageStartView, vsr.MessageStartView, vsr.MessageStartView,
	vsr.MessageDoViewChange, vsr.MessageDoViewChange, vsr.MessageStartViewChange, vsr.MessageCommit, vsr.MessageRequestPrepares,
	vsr.MessageRepairPrepare, vsr.MessageRequestChunk, vsr.MessageRequestStartView,
}

func drawStep(rng *rand.Rand) step {
	return step{
		kind: pick(rng, triggerKinds...), deliverTo: pick(rng, 0, 0, 1, 1, all), cut: pick(rng, nobody, sender, sender, sender, receiver, bystander, bystanderLink),
		hit: pick(rng, nobody, nobody, sender, receiver, bystander), harm: pick(rng, killed, powerLost, powerLost, anyHarm),
		wait: oneIn(rng, 2), echo: oneIn(rng, 3), before: pick(rng, 0, 0, between(rng, 0, 100*millisecond)),
	}
}

// beginScenario starts a scenario after a random delay. The end of each scenario calls it again.
func (s *nemesis) beginScenario() {
	s.w.after(between(s.scenarioRand, 10*millisecond, 250*millisecond), func() {
		if s.w.faultsEnded {
			return
		}
		d := &scenario{s: s, rng: s.scenarioRand, group: s.drawScenarioGroup(), name: "random steps", cut: map[[2]membership.NodeID]bool{}, sent: map[vsr.GroupID]highestSent{}}
		if oneIn(d.rng, 4) {
			for range 3 + d.rng.IntN(8) {
				d.steps = append(d.steps, drawStep(d.rng))
			}
		} else {
			f := pick(d.rng, namedScenarios...)
			if oneIn(d.rng, 4) {
				f = pick(d.rng, longScenarios...)
			}
			d.follow(f)
			if oneIn(d.rng, 4) {
				d.steps[d.rng.IntN(len(d.steps))] = drawStep(d.rng)
			}
		}
		s.scenario = d
		d.startWhenReady(100)
		d.driveClients()
	})
}

// follow gives the scenario the steps of a named scenario.
func (d *scenario) follow(f namedScenario) {
	d.name, d.steps, d.undisturbed = f.name, slices.Clone(f.steps), f.undisturbed || oneIn(d.rng, 2)
	switch f.around {
	case metadataGroup:
		d.group, d.churns = vsr.MetadataGroup, true
	case partitions:
		for range 8 {
			if d.group == vsr.MetadataGroup {
				d.group = d.s.drawScenarioGroup()
			}
		}
	}
	if d.undisturbed {
		d.s.clearFaults()
	}
}

// startWhenReady starts the nodes that are down, waits until all follow one primary of the group,
// and begins the first step. After timeout retries, 10 ms apart, it begins anyway.
func (d *scenario) startWhenReady(timeout int) {
	w := d.s.w
	ready := len(d.leaders()) == 1
	robs := slices.ContainsFunc(d.steps, func(s step) bool { return s.harm == diskLost })
	for _, n := range w.nodes {
		ready = ready && (!robs || !n.corrupt && !n.replaced && !n.holed) // Otherwise no disk may be replaced.
		if n.engine == nil && !w.faultsEnded {
			n.start()
		}
		s, ok := replica.Status{}, false
		if n.engine != nil {
			s, ok = n.status(d.group)
		}
		ready = ready && (!n.isMember(d.group) || ok && s.Status == vsr.StatusNormal && s.State.View == s.State.LogView && !n.paused)
	}
	if !ready && timeout > 0 {
		w.after(10*millisecond, func() {
			if d.s.scenario == d && w.failure == nil {
				d.startWhenReady(timeout - 1)
			}
		})
		return
	}
	w.cover.countFault(faultFork)
	w.logf("scenario for group %d: %s", d.group, d.name)
	d.next()
}

// drawScenarioGroup picks the group that a scenario targets.
func (s *nemesis) drawScenarioGroup() vsr.GroupID {
	var groups []vsr.GroupID
	for p := range s.w.model.metadata.View().AllPartitions() {
		groups = append(groups, vsr.GroupID(p.Group))
	}
	if len(groups) == 0 || oneIn(s.scenarioRand, 4) {
		return vsr.MetadataGroup
	}
	return groups[s.scenarioRand.IntN(len(groups))]
}

// next sets the trigger of the next step. If no message fires it in time, the scenario ends.
func (d *scenario) next() {
	w := d.s.w
	if w.faultsEnded || len(d.steps) == 0 || d.group != vsr.MetadataGroup && !w.model.exists(d.group) {
		d.end()
		return
	}
	t := &trigger{step: d.steps[0]}
	d.steps = d.steps[1:]
	d.noRequests, d.onlyReads = t.quiet, t.reading
	timeout := int64(w.plan.timing.ElectionTicks+w.plan.timing.ViewChangeTicks) * 10 * millisecond
	if t.until {
		timeout *= int64(len(w.nodes)) // Every other node may become primary first.
	}
	w.after(t.before, func() {
		if d.s.scenario == d {
			d.trigger = t
		}
	})
	w.after(t.before+3*timeout, func() {
		if d.s.scenario == d && !t.fired {
			w.logf("no %v fires the trigger", t.kind)
			d.end()
		}
	})
}

// observe is called for each message that is sent, and reports whether to drop it. Messages that
// are sent at the same moment, as in a broadcast, count as one.
func (d *scenario) observe(m *membership.Frame) (lost bool) {
	t := d.trigger
	again := m.Kind == vsr.MessagePrepare && m.Op <= d.sent[m.Group].op
	if p := m.Prepare; m.Kind == vsr.MessagePrepare && !again {
		d.s.w.after(0, func() { // Run after the whole broadcast.
			d.sent[p.Group] = highestSent{max(d.sent[p.Group].op, p.Op), max(d.sent[p.Group].commit, p.Commit)}
		})
	}
	if again && t != nil && t.fresh && !t.fired {
		return d.cut[[2]membership.NodeID{m.From(), m.To()}]
	}
	severed := d.cut[[2]membership.NodeID{m.From(), m.To()}]
	if severed && (t == nil || t.by == nobody) { // A step that names its sender also matches the messages of an isolated node.
		return true
	}
	return d.matchTrigger(m) || severed
}

// matchTrigger fires the trigger if the message matches, and reports whether the step drops the
// message.
func (d *scenario) matchTrigger(m *membership.Frame) (lost bool) {
	w, t := d.s.w, d.trigger
	if t == nil || m.Kind != t.kind {
		return false
	}
	if awaited := t.firstOp && !t.fired; awaited && !d.isFirstOp(m) || !awaited && m.Group != d.group {
		return false
	}
	if who, named := d.fixedRole(t.by); named && m.From() != who {
		d.cutOffOther(t, m.From())
		return false
	}
	if t.reaches && m.Op < d.op || t.newCommit && !t.fired && !d.hasNewCommit(m) {
		return false
	}
	if !t.fired {
		if t.firstOp {
			d.group = m.Group
		}
		t.fired, t.at, t.from, t.to, t.op = true, w.now, m.From(), m.To(), m.Op
		w.after(0, func() { d.fire(t) })
	}
	if w.now != t.at || m.From() != t.from {
		return t.deliverTo == 0 && m.Op == t.op && d.trigger == t // Retransmissions are dropped too.
	}
	if t.delivered < t.deliverTo && (t.deliverTo == all || t.newCommit && d.isNewCommit(m, m.To()) || !t.newCommit && !oneIn(d.rng, 3)) {
		t.delivered++
		t.to = m.To()
		return false
	}
	return true
}

// isFirstOp reports whether a message carries the first op of a partition that all nodes have.
func (d *scenario) isFirstOp(m *membership.Frame) bool {
	if m.Group == vsr.MetadataGroup || m.Op != 1 {
		return false
	}
	return d.knownToAll(m.Group)
}

// knownToAll reports whether all members of a group are up and have it.
func (d *scenario) knownToAll(group vsr.GroupID) bool {
	for _, n := range d.s.w.membersOf(group) {
		if n.engine == nil {
			return false
		}
		if _, ok := n.status(group); !ok {
			return false
		}
	}
	return true
}

// hasNewCommit reports whether a prepare carries a commit point that is new to any node.
func (d *scenario) hasNewCommit(m *membership.Frame) bool {
	for to := range membership.NodeID(len(d.s.w.nodes)) {
		if to != m.From() && d.isNewCommit(m, to) {
			return true
		}
	}
	return false
}

// isNewCommit reports whether a prepare carries a commit point that is new to a receiver. In the
// metadata group there are two more conditions: no earlier prepare carried that commit point, and
// the newly committed ops create a partition whose first primary is the receiver. Such a receiver
// writes to its disk at once.
func (d *scenario) isNewCommit(m *membership.Frame, receiver membership.NodeID) bool {
	to := d.s.w.nodes[receiver]
	if to.engine == nil {
		return false
	}
	s, ok := to.status(m.Group)
	if !ok || m.Prepare == nil || m.Prepare.Commit <= s.CommitMax {
		return false
	}
	results := d.s.w.model.results
	if m.Group != vsr.MetadataGroup || int(m.Prepare.Commit) > len(results) {
		return m.Group != vsr.MetadataGroup
	}
	known := min(max(s.CommitMax, d.sent[m.Group].commit), m.Prepare.Commit)
	for _, r := range results[known:m.Prepare.Commit] {
		for _, c := range r.output.Changes {
			if c.Kind == metadata.GroupCreated && d.s.w.firstPrimary(vsr.GroupID(c.Group)) == receiver {
				return true
			}
		}
	}
	return false
}

// cutOffOther isolates a sender that the step is not waiting for; see step.until.
func (d *scenario) cutOffOther(t *trigger, who membership.NodeID) {
	if !t.until || t.fired || d.cut[[2]membership.NodeID{who, d.first}] {
		return
	}
	d.s.w.after(0, func() {
		if d.s.scenario == d && d.trigger == t && !t.fired {
			clear(d.cut)
			d.cutOff(who, false)
		}
	})
}

// fire injects the faults of a step, at once or after the message has arrived.
func (d *scenario) fire(t *trigger) {
	w := d.s.w
	w.cover.Traps++
	wait := int64(0)
	if t.wait {
		wait = w.plan.network.delayMax + between(d.rng, 0, 20*millisecond)
	}
	if t.echo {
		w.echoes.all(t.from, d.group)
	}
	w.after(wait, func() {
		if d.s.scenario != d || w.faultsEnded {
			return
		}
		d.trigger = nil
		d.injectFaults(t)
		d.next()
	})
}

// fixedRole returns the node of a role that the first step has determined.
func (d *scenario) fixedRole(r role) (membership.NodeID, bool) {
	switch r {
	case firstSender:
		return d.first, true
	case firstReceiver:
		return d.other, true
	}
	return 0, false
}

// inRole returns the node that has a role in the current step.
func (d *scenario) inRole(r role, t *trigger) (membership.NodeID, bool) {
	switch r {
	case firstSender, firstReceiver:
		return d.fixedRole(r)
	case sender:
		return t.from, true
	case receiver:
		return t.to, true
	case bystander, bystanderLink:
		var others []membership.NodeID
		for i := range d.s.w.membershipOf(d.group).Set().Nodes() {
			if i != t.from && i != t.to {
				others = append(others, i)
			}
		}
		if len(others) > 0 {
			return others[d.rng.IntN(len(others))], true
		}
	}
	return 0, false
}

// injectFaults reconnects the node that was isolated before, and applies the faults of a step.
func (d *scenario) injectFaults(t *trigger) {
	w := d.s.w
	if !d.begun {
		d.begun, d.first, d.other, d.op = true, t.from, t.to, t.op
	}
	w.logf("%v of n%d fires the trigger", t.kind, t.from)
	if t.cut != nobody {
		clear(d.cut)
	}
	switch victim, ok := d.inRole(t.cut, t); {
	case !ok:
	case t.cut == bystanderLink:
		d.sever(victim, t.from, t.silentCut)
	default:
		d.cutOff(victim, t.silentCut)
	}
	if who, ok := d.inRole(t.lag, t); ok {
		w.nodes[who].lags = true
	}
	if victim, ok := d.inRole(t.hit, t); ok {
		d.harm(w.nodes[victim], t.harm, t.unseen)
	}
	if who, ok := d.inRole(t.reader, t); ok {
		d.readFrom = w.nodes[who]
	}
}

// cutOff severs all links of a node.
func (d *scenario) cutOff(victim membership.NodeID, silentCut bool) {
	d.s.w.logf("n%d is cut off", victim)
	for other := range membership.NodeID(len(d.s.w.nodes)) {
		if other != victim {
			d.sever(victim, other, silentCut)
		}
	}
}

// sever cuts a link, sometimes in one direction only. The nodes may notice that the connection breaks.
func (d *scenario) sever(a, b membership.NodeID, silentCut bool) {
	w := d.s.w
	d.cut[[2]membership.NodeID{a, b}] = true
	if !oneIn(d.rng, 12) {
		d.cut[[2]membership.NodeID{b, a}] = true
	}
	for _, pair := range [][2]membership.NodeID{{a, b}, {b, a}} {
		if n := w.nodes[pair[0]]; n.engine != nil && !silentCut && oneIn(d.rng, 2) {
			n.cluster.LinkDown(pair[1])
		}
	}
}

func (d *scenario) harm(n *node, h harm, unseen bool) {
	w := d.s.w
	d.readFrom = n
	if n.engine == nil || n.paused {
		return
	}
	n.unseen = unseen
	defer func() { n.unseen = false }()
	if h == anyHarm {
		h = pick(d.rng, killed, powerLost)
	}
	switch h {
	case killed:
		n.crash(endKill)
	case powerLost:
		n.crash(endPower)
	case blackout:
		n.blackout()
	case diskLost:
		if !w.mayLose(n) {
			return
		}
		w.cover.countFault(faultReplace)
		n.crash(endKill)
		n.replace()
	default:
		return
	}
	process := n.process
	w.after(between(d.rng, millisecond, 40*millisecond), func() {
		if n.engine == nil && n.process == process {
			n.start()
		}
	})
}

// driveClients keeps clients writing to the nodes that consider themselves primary, and reading
// from any node.
func (d *scenario) driveClients() {
	w := d.s.w
	w.after(between(d.rng, millisecond, 10*millisecond), func() {
		if d.s.scenario != d || w.faultsEnded {
			return
		}
		d.driveClients()
		c := w.clientSet.clients[d.rng.IntN(len(w.clientSet.clients))]
		if d.noRequests || d.trigger != nil && d.trigger.firstOp && !d.trigger.fired && d.requestFirstOp(c) {
			return
		}
		if leads := d.leaders(); len(leads) > 0 && !d.onlyReads && !oneIn(d.rng, 4) {
			c.node = leads[d.rng.IntN(len(leads))]
			if d.churns {
				c.change(pick(c.rng, workGrow, workGrow, workCreate, workRemove, workShrink))
			} else {
				c.writeTo(d.group)
			}
			return
		}
		n := w.nodes[d.rng.IntN(len(w.nodes))]
		if d.readFrom != nil && (d.onlyReads || oneIn(d.rng, 2)) {
			n = d.readFrom
		}
		if g, ok := w.model.metadata.View().PartitionOf(uint64(d.group)); ok && n.engine != nil {
			c.node = n
			c.pollOf(g)
		}
	})
}

// requestFirstOp makes a client create a partition, or send the first message to one.
func (d *scenario) requestFirstOp(c *client) bool {
	w := d.s.w
	if oneIn(d.rng, 3) {
		c.change(pick(c.rng, workCreate, workCreate, workRemove, workGrow))
		return true
	}
	for p := range w.model.metadata.View().AllPartitions() {
		g := vsr.GroupID(p.Group)
		if w.model.group(g).head() > 0 || !d.knownToAll(g) {
			continue
		}
		if leads := leadersOf(w, g); len(leads) > 0 {
			c.node = leads[d.rng.IntN(len(leads))]
			c.writeTo(g)
			return true
		}
	}
	return false
}

// leaders returns the nodes that consider themselves primary of the group.
func (d *scenario) leaders() []*node { return leadersOf(d.s.w, d.group) }

func leadersOf(w *world, group vsr.GroupID) (leads []*node) {
	for _, n := range w.nodes {
		if n.engine == nil || n.paused {
			continue
		}
		if s, ok := n.status(group); ok && s.Primary {
			leads = append(leads, n)
		}
	}
	return leads
}

// writeTo sends a request that appends to the log of a group.
func (c *client) writeTo(group vsr.GroupID) {
	if group == vsr.MetadataGroup {
		c.change(pick(c.rng, workCreate, workRename, workGroup, workGrow))
		return
	}
	c.sendTo(group, oneIn(c.rng, 2))
}

// end reconnects all nodes and schedules the next scenario.
func (d *scenario) end() {
	s := d.s
	if s.scenario != d {
		return
	}
	s.w.logf("the scenario ends with %d steps left", len(d.steps))
	if len(d.steps) == 0 {
		s.w.cover.Dances++
	}
	s.scenario = nil
	for _, n := range s.w.nodes {
		n.lags = false
	}
	s.beginScenario()
}
