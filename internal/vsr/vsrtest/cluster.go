package vsrtest

import (
	"fmt"
	"slices"

	"galgo/internal/vsr"
)

// Group is the group id of every test cluster.
const (
	group       = vsr.GroupID(7)
	incarnation = 3
)

// chunkBytes is how much of a checkpoint a replica reads at once. It is small, so that even small
// checkpoints take several chunks.
const chunkBytes = 64

// replica is a core with its host.
type replica struct {
	id      uint8     // its node
	core    *vsr.Core // nil while it is down or absent
	boot    uint64
	disk    disk
	writes  []write // handed out and not durable yet, in order
	jobs    []job   // other work that was handed out, if it waits
	history []vsr.Identity
	handed  vsr.Op // last op that was handed out to be applied
	skew    uint64 // of its clock
	seen    observed
	held    bool // its writes wait for the script
	// noState makes each write of the state record fail.
	noState bool

	absent     bool // its node has no replica of the group
	down       bool // its node has crashed
	metadataOp int  // the last one that its node has applied
}

func (r *replica) member() vsr.Member { return vsr.Member{Node: r.id, ID: r.disk.id} }

// job is a host's work other than writing. Ops are applied in order; reads and transfer steps
// complete in any order.
type job struct {
	apply    *vsr.Committed
	read     *vsr.Read
	transfer *vsr.Transfer
}

// packet is a message in flight.
type packet struct {
	message vsr.Message
	sent    int // number, in order of sending
}

// Cluster is a group of replicas in memory.
type Cluster struct {
	config   vsr.Config
	replicas []*replica
	net      []packet
	cut      map[[2]uint8]bool // from, to
	sent     int
	clock    uint64
	proposed int
	stepped  int                     // primaries that stepped down
	names    map[vsr.Identity]string // of prepares, for the trace
	checks   checks
	events   []string // since the last command
	quiet    bool     // keep no events
	frames   bool     // messages are encoded and decoded
	async    bool     // jobs wait for work
	wakeful  bool     // cores never skip idle ticks

	metadata         *metadata // nil if the members are fixed
	reconfigurations map[vsr.Identity]*vsr.Membership
}

// New returns a cluster of n fresh replicas.
func New(n int, config vsr.Config) *Cluster { return newCluster(n, n, nil, config) }

// newCluster returns a cluster of n nodes. The first of them are the members of epoch 0, and the others have no replica.
func newCluster(n, founders int, m *metadata, config vsr.Config) *Cluster {
	config.Group, config.Incarnation = group, incarnation
	c := &Cluster{
		config: config, cut: map[[2]uint8]bool{}, names: map[vsr.Identity]string{}, checks: newChecks(),
		metadata: m, reconfigurations: map[vsr.Identity]*vsr.Membership{},
	}
	first := &vsr.Membership{}
	for i := range n {
		r := &replica{id: uint8(i), absent: i >= founders}
		if c.replicas = append(c.replicas, r); !r.absent {
			first.Members, r.disk.membership = append(first.Members, r.member()), first
		}
	}
	if c.checks.epochs[0] = first; m != nil {
		m.ops = []assignment{{members: first.Members}}
	}
	for _, r := range c.replicas {
		c.start(r.id)
	}
	return c
}

func (c *Cluster) eventf(format string, args ...any) {
	if !c.quiet {
		c.events = append(c.events, fmt.Sprintf(format, args...))
	}
}

// start boots a replica from its disk. Formatting is durable from then on.
func (c *Cluster) start(i uint8) {
	r := c.replicas[i]
	if r.down = false; r.absent {
		return
	}
	recovered, history, membership := c.recover(r)
	c.checks.restarted(c, r, recovered)
	r.boot++
	config := c.config
	config.Self, config.Membership, config.Boot = r.member(), membership, r.boot
	r.core, r.history, r.writes, r.jobs = vsr.New(config, recovered), history, nil, nil
	r.handed, r.seen = recovered.Commit, observed{}
	r.disk.formatted = true
	if c.metadata != nil {
		c.passMetadata(r)
	}
	c.perform(i)
}

// recover replays the ops of a replica that are known to be committed.
func (c *Cluster) recover(r *replica) (vsr.Recovered, []vsr.Identity, *vsr.Membership) {
	d := &r.disk
	seen := d.checkpoint.op
	for _, p := range d.log {
		seen = max(seen, p.Commit)
	}
	m := d.membership.Or(c.membershipAfter(d.checkpoint.history))
	recovered, history := d.recovered(m.CommittedAtLeast(r.member(), d.head(), seen, d.checkpoint.op))
	return recovered, history, m.Or(c.membershipAfter(history))
}

// crash stops a replica. Of the writes that were not durable, the first `kept` survive. The state
// record survives if stateKept is set, as it may be on another device, unless a truncation before
// it was lost.
func (c *Cluster) crash(i uint8, kept int, stateKept bool) {
	r := c.replicas[i]
	lostTruncation := false
	for n, w := range r.writes {
		switch {
		case w.persist != nil:
			if stateKept && !lostTruncation {
				c.must(i, r.disk.perform(w))
			}
		case n < kept:
			c.must(i, r.disk.perform(w))
		default:
			lostTruncation = lostTruncation || w.truncate != nil
		}
	}
	r.core, r.writes, r.jobs, r.history, r.down = nil, nil, nil, nil, true
	c.eventf("%d crashes: head %d, %s", i, r.disk.head(), stateString(r.disk.state))
}

// replace gives a node an empty disk. With fixed members its replica has DoubtAll; otherwise it has none.
func (c *Cluster) replace(i uint8) {
	r := c.replicas[i]
	c.checks.deleted(r)
	c.checks.lost(r)
	r.core, r.writes, r.jobs, r.history, r.down = nil, nil, nil, nil, true
	r.disk = disk{formatted: true, membership: c.checks.epochs[0], state: vsr.State{Doubt: vsr.DoubtAll}}
	if c.metadata != nil {
		c.metadata.admit(i)
		r.disk, r.absent = disk{}, true
	}
}

// corrupt makes the log of a stopped replica unreadable from an op on. The host knows that the log
// was longer, so it sets State.Doubt.
func (c *Cluster) corrupt(r *replica, from vsr.Op) {
	c.checks.lost(r)
	r.disk.state.Doubt = max(r.disk.state.Doubt, r.disk.head())
	r.disk.log = r.disk.log[: from-r.disk.first() : from-r.disk.first()]
}

func (c *Cluster) must(i uint8, err error) {
	if err != nil {
		c.checks.failf("replica %d: %v", i, err)
	}
}

// perform executes the Readys of a replica's core, as a host would.
func (c *Cluster) perform(i uint8) {
	r := c.replicas[i]
	for r.core != nil {
		due := r.core.Due()
		ready := r.core.Ready()
		if !due && !ready.Empty() {
			panic(fmt.Sprintf("replica %d has pending work, but Due returned false", r.id))
		}
		c.checks.sees(c, r)
		if ready.Empty() {
			return
		}
		if ready.Truncate != nil && !ready.Fits() {
			r.writes = append(r.writes, write{truncate: ready.Truncate})
			c.eventf("%d truncates to %d", i, *ready.Truncate)
		}
		for _, p := range ready.Append {
			c.name(p)
			c.checks.appends(c, r, p)
			r.writes = append(r.writes, write{append: p})
			c.eventf("%d appends %s", i, c.of(p.Op, p.Identity))
		}
		if ready.Persist != nil {
			r.writes = append(r.writes, write{persist: ready.Persist, membership: r.core.Membership()})
			c.eventf("%d persists %s", i, stateString(*ready.Persist))
		}
		for _, m := range ready.Send {
			c.post(r, m)
		}
		for _, committed := range ready.Commit {
			c.checks.applies(c, r, committed)
			r.jobs = append(r.jobs, job{apply: &committed})
		}
		for _, read := range ready.Read {
			r.jobs = append(r.jobs, job{read: &read})
		}
		for _, t := range ready.Transfer {
			r.jobs = append(r.jobs, job{transfer: &t})
		}
		for !c.async && len(r.jobs) > 0 {
			c.work(r, 0)
		}
	}
}

// work does one of the jobs of a replica.
func (c *Cluster) work(r *replica, n int) {
	j := r.jobs[n]
	r.jobs = slices.Delete(r.jobs, n, n+1)
	switch {
	case j.apply != nil:
		c.apply(r, *j.apply)
	case j.read != nil:
		r.core.Fetched(*j.read, r.fetch(*j.read))
	default:
		c.serve(r, *j.transfer)
	}
}

// workable returns the jobs that may be done now: the first apply job, and the jobs of other kinds.
// A checkpoint is installed only when no op is being applied.
func (r *replica) workable() []int {
	var ready []int
	applying := false
	for n, j := range r.jobs {
		if j.apply == nil || !applying {
			ready = append(ready, n)
		}
		applying = applying || j.apply != nil
	}
	return ready
}

func (c *Cluster) name(p *vsr.Prepare) {
	c.names[p.Identity] = string(p.Body)
	if p.Operation == vsr.OperationReconfigure && c.reconfigurations[p.Identity] == nil {
		m, err := vsr.DecodeReconfiguration(p)
		if err != nil {
			panic(err)
		}
		c.reconfigurations[p.Identity] = m
	}
	if m := c.reconfigurations[p.Identity]; m != nil {
		c.names[p.Identity] = fmt.Sprintf("e%d=%s", m.Epoch, membersString(m.Members))
	}
}

// post puts a message on the network, or loses it on a cut link.
func (c *Cluster) post(r *replica, m vsr.Message) {
	c.checks.leaves(c, r, m)
	if c.cut[[2]uint8{m.From, m.To}] {
		return
	}
	c.sent++
	if c.frames {
		m = c.framed(m)
	}
	c.net = append(c.net, packet{m, c.sent})
	c.eventf("%s", c.messageString(m))
}

// framed encodes and decodes a message: every message that a core sends must be readable.
func (c *Cluster) framed(m vsr.Message) vsr.Message {
	head, body := vsr.AppendFrame(nil, &m)
	got, err := vsr.DecodeFrame(append(head, body...))
	if err != nil {
		c.checks.failf("%s: %v", c.messageString(m), err)
		return m
	}
	return got
}

func (c *Cluster) apply(r *replica, committed vsr.Committed) {
	r.history = append(r.history, committed.Identity)
	if m := c.reconfigurations[committed.Identity]; m != nil {
		r.core.Reconfigured(m)
	}
	r.core.Applied(committed.Op)
	c.eventf("%d applies %s", r.id, c.of(committed.Op, committed.Identity))
}

// fetch reads from a replica's log. It does not see writes that are not durable yet.
func (r *replica) fetch(read vsr.Read) []*vsr.Prepare {
	if read.Low == 0 {
		if p := r.disk.at(read.Op); p != nil {
			return []*vsr.Prepare{p}
		}
		return nil
	}
	var found []*vsr.Prepare
	for op := max(read.Low, r.disk.first()); op <= read.Op; op++ {
		if p := r.disk.at(op); p != nil {
			found = append(found, p)
		}
	}
	return found
}

// takeCheckpoint makes a checkpoint of what is applied and frees the log up to
// keep ops below it.
func (c *Cluster) takeCheckpoint(i uint8, keep vsr.Op) {
	r := c.replicas[i]
	op := min(r.core.CommitMin(), r.disk.head())
	if op <= r.disk.checkpoint.op {
		return
	}
	r.disk.checkpoint = checkpoint{op: op, timestamp: r.disk.at(op).Timestamp, history: slices.Clone(r.history[:op])}
	if op > keep && op-keep > r.disk.freed {
		r.disk.log = slices.Clone(r.disk.log[op-keep-r.disk.freed:])
		r.disk.freed = op - keep
	}
	if freed := r.disk.freed; freed > 0 {
		r.core.CheckpointDone(freed, r.history[freed-1])
	}
	c.eventf("%d checkpoints %d, log from %d", i, op, r.disk.first())
}

// serve does one step of a transfer.
func (c *Cluster) serve(r *replica, t vsr.Transfer) {
	switch t.Action {
	case vsr.TransferOffer:
		if r.disk.checkpoint.op <= t.Offer.Op {
			c.takeCheckpoint(r.id, 0)
		}
		offer := vsr.Offer{}
		if r.disk.checkpoint.op > t.Offer.Op {
			offer = r.disk.checkpoint.offer()
		}
		r.core.Offered(t.To, offer)
	case vsr.TransferRead:
		var data []byte
		if r.disk.checkpoint.offer() == t.Offer {
			b := r.disk.checkpoint.bytes()
			data = b[t.Offset:min(t.Offset+chunkBytes, t.Offset+uint64(t.Length), uint64(len(b)))]
		}
		r.core.ChunkRead(t, data)
	case vsr.TransferBegin:
		if r.disk.stagedOf != t.Offer {
			r.disk.staged, r.disk.stagedOf = nil, t.Offer
		}
		r.core.TransferStored(t.Offer, uint64(len(r.disk.staged)))
	case vsr.TransferWrite:
		r.disk.staged = append(r.disk.staged, t.Data...)
		r.core.TransferStored(t.Offer, uint64(len(r.disk.staged)))
	case vsr.TransferInstall:
		c.install(r, t)
	}
}

// install makes a fetched checkpoint the state. Pending writes complete first, as on a host with
// one log.
func (c *Cluster) install(r *replica, t vsr.Transfer) {
	for len(r.writes) > 0 {
		c.complete(r.id, 0)
	}
	cp, ok := parse(t.Offer, r.disk.staged)
	r.disk.staged, r.disk.stagedOf = nil, vsr.Offer{}
	if !ok {
		r.core.TransferDone(t.Offer, false)
		return
	}
	r.disk.checkpoint = cp
	if t.Reset {
		r.disk.log = nil
	} else {
		r.disk.log = slices.Clone(r.disk.log[cp.op-r.disk.freed:])
	}
	r.disk.freed = cp.op
	r.history, r.handed = slices.Clone(cp.history), cp.op
	c.eventf("%d installs checkpoint %d", r.id, cp.op)
	c.checks.installs(c, r, cp)
	if m := c.membershipAfter(cp.history); m != nil {
		r.core.Reconfigured(m)
	}
	r.core.TransferDone(t.Offer, true)
}

// complete makes a write durable and reports it to the core.
func (c *Cluster) complete(i uint8, n int) {
	r := c.replicas[i]
	w := r.writes[n]
	r.writes = slices.Delete(r.writes, n, n+1)
	c.must(i, r.disk.perform(w))
	switch {
	case w.append != nil:
		c.checks.holds(c, r, w.append)
		r.core.AppendDone(w.append.Op, w.append.Identity)
	case w.persist != nil:
		r.core.StateDurable(*w.persist)
	}
}

// next returns the writes that may become durable now: the log is written in
// order; the state record may overtake appends, but no truncation.
func (r *replica) next() []int {
	var ready []int
	logged := false
	for n, w := range r.writes {
		switch {
		case w.persist != nil:
			if !r.noState {
				ready = append(ready, n)
			}
		case !logged:
			ready = append(ready, n)
			logged = true
			if w.truncate != nil {
				return ready
			}
		case w.truncate != nil:
			return ready
		}
	}
	return ready
}

// deliver hands a packet to its receiver.
func (c *Cluster) deliver(p packet) {
	r := c.replicas[p.message.To]
	if r.core == nil || c.cut[[2]uint8{p.message.From, p.message.To}] {
		return
	}
	c.must(p.message.To, r.core.Check(&p.message))
	r.core.Step(p.message)
	c.perform(p.message.To)
}

// Propose gives the replica a request with this body.
func (c *Cluster) Propose(i uint8, body string) error {
	r := c.replicas[i]
	if r.core == nil {
		return fmt.Errorf("replica %d is down", i)
	}
	c.clock++
	_, _, err := r.core.Propose(vsr.Request{Operation: 160, Timestamp: r.core.NextTimestamp(c.clock + r.skew), Body: []byte(body)})
	c.perform(i)
	return err
}

// tick advances a replica's clock.
func (c *Cluster) tick(i uint8) {
	if r := c.replicas[i]; r.core != nil {
		if c.wakeful {
			r.core.Wake()
		}
		r.core.Tick()
		if c.metadata != nil {
			c.driveReassignment(r)
		}
		c.perform(i)
	}
}
