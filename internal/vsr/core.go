package vsr

import (
	"errors"
	"fmt"
	"math"
)

// PipelineCeiling is the largest depth of the pipeline: a view change describes the whole
// uncommitted range in HeadersMax headers. A ceiling of 511 would commit a seventh more with
// 1,024 ops in flight, and make each vote of a view change four times as long.
const PipelineCeiling = 127

// viewMax is the largest view that a message may show. No group comes near it. The
// numbers above it are left free so that a replica can count on from any message.
const viewMax View = math.MaxUint32 / 2

// spareMax bounds the capacity that Reuse keeps of a slice, in elements.
const spareMax = 2 * windowMax

// windowMax bounds the ops between a backup's commit point and its head.
const windowMax = 2 * PipelineCeiling

// Status of a replica in its group.
type Status uint8

// Statuses, as the paper has them. Only a Normal replica acknowledges or proposes.
const (
	StatusNormal Status = iota
	StatusViewChange
	StatusRecovering
)

func (s Status) String() string {
	switch s {
	case StatusNormal:
		return "normal"
	case StatusViewChange:
		return "view-change"
	case StatusRecovering:
		return "recovering"
	default:
		return "unknown"
	}
}

// Errors of Propose. All are retriable: nothing was given a place in the log.
var (
	ErrNotPrimary   = errors.New("vsr: this replica is not the primary of the group")
	ErrPipelineFull = errors.New("vsr: too many operations are waiting for their quorum")
)

// Random is the source of jitter. *rand.Rand of math/rand/v2 is one.
type Random interface {
	Uint64N(n uint64) uint64
}

// Config fixes what a group is and how its replica behaves.
type Config struct {
	Cluster     [16]byte
	Group       GroupID
	Incarnation uint64 // of the group: the metadata revision that created it
	Replica     uint8
	Replicas    int // 1..ReplicasMax
	Pipeline    int // ops that may wait for their quorum, 1..PipelineCeiling
	// Boot numbers the lives of this replica, one for each start of its process. It
	// grows from life to life, also when the disk is replaced: peers ignore messages of
	// an earlier life. The time of the start in µs will do if it is above what the peers
	// know. It must not be 0 in a group of several.
	Boot   uint64
	Rand   Random // jitter; nil for none
	Timing Timing
}

// DoubtAll marks a replaced replica: it knows nothing of what it once promised.
const DoubtAll Op = math.MaxUint64

// State is what a replica has promised and must never forget.
type State struct {
	View    View
	LogView View
	// Doubt is the last op that this replica may have acknowledged and lost. About ops
	// above its head and up to Doubt its vote says "cannot tell". With DoubtAll it has
	// no vote at all. Doubt ends when the log of a view is installed.
	Doubt Op
}

// Recovered is what a replica found on its own disk.
type Recovered struct {
	// Fresh means that the group itself is new: neither this replica nor another one
	// in its place has ever been part of it. The replica is Normal at once.
	Fresh bool
	// State is what the disk holds. A Doubt that was found at this start is written
	// before the core begins.
	State         State
	Head          Op // last op in the log or, if that is empty, of the checkpoint
	HeadIdentity  Identity
	HeadTimestamp uint64 // µs; floor of the next timestamp
	Commit        Op     // applied by the host already: CommittedAtLeast
	Checkpoint    Op     // up to here the log may have been freed
	// Suffix holds the headers Commit+1..Head in order. It is empty where one
	// replica is a quorum.
	Suffix []Header
	// Holes are the ops of Suffix whose bodies are damaged, in order.
	Holes []Op
}

// Committed names a prepare that is chosen for ever.
type Committed struct {
	Op       Op
	Identity Identity
	Prepare  *Prepare // nil for an op that was in the log at start
}

// Read asks the host for what a peer needs from the log. With Low 0 it is the
// prepare Op, Identity; else the headers Low..Op, of which Op has Identity.
type Read struct {
	To       uint8
	Op       Op
	Identity Identity
	Low      Op
}

// Ready is the work that inputs caused. It belongs to the host once taken.
type Ready struct {
	Repair   []*Prepare // write each over its damaged body, before the truncation; answered by Mended
	Truncate *Op        // drop everything above it, before anything is appended; see Fits
	Append   []*Prepare
	Persist  *State
	Send     []Message
	Commit   []Committed
	Read     []Read
	Transfer []Transfer
}

// Fits reports whether the host's log ends below Truncate already, because the core
// dropped ops that it had never handed out. The host then has nothing to cut, but must
// still refuse those who wait for an op above Truncate.
func (r *Ready) Fits() bool { return len(r.Append) > 0 && r.Append[0].Op <= *r.Truncate }

// Empty reports whether there is nothing to do.
func (r *Ready) Empty() bool {
	return len(r.Append) == 0 && r.Truncate == nil && r.Persist == nil && len(r.Send) == 0 &&
		len(r.Commit) == 0 && len(r.Read) == 0 && len(r.Transfer) == 0 && len(r.Repair) == 0
}

// Core is the consensus of one group on one replica.
type Core struct {
	cfg     Config
	quorums Quorums
	status  Status
	timing  Timing

	// view is the current view, logView the last one whose log this replica has
	// installed. Invariant: logView <= view, durable <= present, none goes back.
	view, logView View
	doubt         Op // see State
	durable       State
	persisting    bool // Persist was handed out and is not answered yet

	log   log
	holes holes

	// verified is the last op of the log that is known to be in the log of the
	// view that commitMax was learned from. Nothing above it is applied.
	verified             Op
	commitMax, commitOut Op // known to be chosen; handed out in Ready.Commit
	checkpoint           Op // up to here the log may have been freed
	barrier              Op // reads wait for it: see Barrier

	peers    []peer
	now      uint64 // ticks since New, from 1: 0 is never
	doze     doze
	roll     rollCall
	entered  uint64 // tick at which the present view was entered
	cause    Cause  // why the view before it ended
	clocks   clocks
	election election
	target   *target
	transfer transfer
	// answers are the replicas that told a replaced one their views, answerView the
	// highest of those.
	answers    uint32
	answerView View

	withheld, frozen bool // see Withhold and Freeze

	acking bool // an acknowledgement is due with the next Ready
	heard  bool // somebody said in this life that the view runs: a group that seems new may be old
	reads  int  // Reads that the host has not answered yet
	nacked int  // see Nacked
	out    Ready
	spare  Ready // empty slices from Reuse, for the next Ready
}

// peer is what a replica remembers of another one. Its own entry stays empty.
type peer struct {
	heardAt     uint64 // tick of its last message in the present view; 0: never
	suspectAt   uint64 // tick at which it last said that it hears no primary; 0: never
	suspectView View   // its view then
	askedAt     uint64 // tick at which it last asked for the present view (a primary does not ask); 0: never
	installed   bool   // it has the log of the present view: it acknowledged in it
	held        Op     // the highest op that it acknowledged there
	boot        uint64 // the latest life of it that this replica knows of
}

// New starts the core of a group from what its disk held.
func New(cfg Config, r Recovered) *Core {
	cfg.check()
	r.check(cfg.Group)
	c := &Core{
		cfg: cfg, quorums: QuorumsOf(cfg.Replicas), timing: cfg.Timing.complete(),
		view: r.State.View, logView: r.State.LogView, doubt: r.State.Doubt, durable: r.State,
		log: newLog(r, 1<<cfg.Replica), now: 1, commitMax: r.Commit, commitOut: r.Commit, verified: r.Commit,
		checkpoint: r.Checkpoint,
	}
	if n := len(r.Suffix); n > 0 {
		// The commit point in a header is of the log that this header chains to, so
		// those ops are here.
		c.commitMax = max(c.commitMax, min(r.Suffix[n-1].Commit, r.Head))
	}
	c.verified = c.commitMax
	c.openHoles(r.Holes)
	if cfg.Replicas > 1 {
		c.peers = make([]peer, cfg.Replicas)
	}
	switch {
	case cfg.Replicas == 1:
		c.verified = r.Head
	case r.Fresh:
		c.verified = r.Head
		c.restartElectionClock()
		for i := range c.peers {
			c.peers[i].installed = true
		}
	default:
		c.recover()
	}
	c.advance()
	return c
}

func (cfg *Config) check() {
	if cfg.Pipeline < 1 || cfg.Pipeline > PipelineCeiling {
		panic(fmt.Sprintf("vsr: pipeline of %d, want 1..%d", cfg.Pipeline, PipelineCeiling))
	}
	if int(cfg.Replica) >= cfg.Replicas {
		panic(fmt.Sprintf("vsr: replica %d of %d", cfg.Replica, cfg.Replicas))
	}
	if cfg.Replicas > 1 && cfg.Boot == 0 {
		panic(fmt.Sprintf("vsr: group %d: replica %d of %d has no boot number", cfg.Group, cfg.Replica, cfg.Replicas))
	}
}

func (r *Recovered) check(g GroupID) {
	if r.Commit > r.Head {
		panic(fmt.Sprintf("vsr: group %d: recovered commit %d is above the head %d", g, r.Commit, r.Head))
	}
	if Op(len(r.Suffix)) != r.Head-r.Commit {
		panic(fmt.Sprintf("vsr: group %d: %d headers for ops %d..%d", g, len(r.Suffix), r.Commit+1, r.Head))
	}
	if r.State.LogView > r.State.View {
		panic(fmt.Sprintf("vsr: group %d: recovered log_view %d is above view %d", g, r.State.LogView, r.State.View))
	}
	if n := len(r.Suffix); n > 0 && !chain(r.Commit, r.Suffix[0].Parent, r.Suffix, r.HeadIdentity) {
		panic(fmt.Sprintf("vsr: group %d: recovered ops %d..%d are no chain that ends in %v", g, r.Commit+1, r.Head, r.HeadIdentity))
	}
}

// Due reports whether Ready has work to hand out.
func (c *Core) Due() bool {
	return c.acking || c.needsPersist() && !c.persisting || !c.out.Empty()
}

// Ready returns the work that is due. Each piece of work is returned once.
func (c *Core) Ready() Ready {
	c.assert()
	c.sendAck()
	if c.needsPersist() && !c.persisting {
		c.persisting = true
		s := c.state()
		c.out.Persist = &s
	}
	if c.out.Empty() {
		return Ready{}
	}
	r := c.out
	c.out, c.spare = c.spare, Ready{}
	return r
}

// Reuse gives back the slices of a Ready that was performed, so that a later Ready need
// not allocate. The host must not use the slices any more; it may keep what they pointed to.
func (c *Core) Reuse(r *Ready) {
	if r.Empty() {
		return
	}
	c.Wake()
	c.spare = Ready{Append: emptied(r.Append), Send: emptied(r.Send), Commit: emptied(r.Commit)}
}

// emptied returns the slice without elements, or nil if a burst made it too large to keep.
func emptied[T any](s []T) []T {
	if cap(s) > spareMax {
		return nil
	}
	clear(s)
	return s[:0]
}

// assert checks what must hold between inputs. It is on in production: a crash
// turns a wrong answer into a missing one.
func (c *Core) assert() {
	l := &c.log
	if l.base > c.commitOut || c.commitOut > l.held || l.held > l.head || l.base > c.commitMax || c.logView > c.view ||
		c.durable.View > c.view || c.durable.LogView > c.logView || c.commitOut > c.verified || c.verified > l.head ||
		c.leads() && c.commitMax > l.head {
		panic(fmt.Sprintf("vsr: group %d replica %d: commit_min %d, handed out %d, held %d, head %d, commit_max %d, verified %d, view %d, log_view %d, durable %+v",
			c.cfg.Group, c.cfg.Replica, l.base, c.commitOut, l.held, l.head, c.commitMax, c.verified, c.view, c.logView, c.durable))
	}
}

// StateDurable says that these values are on stable storage: those that were written,
// not what the core holds by now.
func (c *Core) StateDurable(s State) {
	if s.View > c.view || s.LogView > c.logView {
		panic(fmt.Sprintf("vsr: group %d: %v reported durable, but the replica is at view %d, log_view %d", c.cfg.Group, s, c.view, c.logView))
	}
	c.persisting = false
	c.durable.View = max(c.durable.View, s.View)
	c.durable.LogView = max(c.durable.LogView, s.LogView)
	c.durable.Doubt = s.Doubt
	c.announce()
}

// announce sends what waited for the present view to become durable. send drops it if
// the view is not durable yet. Nothing is queued for this: what to send follows from the
// present state, so it is never out of date.
func (c *Core) announce() {
	switch {
	case c.status == StatusViewChange:
		c.sendViewChange()
	case c.leads():
		c.sendStartViews()
	case c.settled():
		c.ack()
	}
	c.appendFetched()
	c.advance()
}

func (c *Core) state() State { return State{View: c.view, LogView: c.logView, Doubt: c.doubt} }

// needsPersist reports whether the state in memory differs from the one on disk. Commit
// points are not part of that state: they are only lower bounds.
func (c *Core) needsPersist() bool { return c.state() != c.durable }

// send is the only way out. A message that shows a view leaves only when the disk holds
// that view: a replica that forgets its view in a crash could vote twice. Until then the
// message is dropped, and announce sends it later. Questions and answers about bytes go
// out at any time and show the durable view.
func (c *Core) send(m *Message) {
	if m.Rest == nil {
		m.Rest = &emptyRest
	}
	m.From, m.Group, m.Incarnation, m.Boot = c.cfg.Replica, c.cfg.Group, c.cfg.Incarnation, c.cfg.Boot
	m.View, m.LogView = c.durable.View, c.durable.LogView
	if m.Kind.gated() && c.needsPersist() {
		return
	}
	if c.roll.open && (m.Kind == MessageCommit || m.Kind == MessageStartView) { // they would have a backup answer reads
		return
	}
	if m.Kind != MessageDoViewChange { // a vote names what its own log shows
		m.Commit = c.commitMax
	}
	c.out.Send = append(c.out.Send, *m)
}

// broadcast sends to all other replicas at once.
func (c *Core) broadcast(m *Message) {
	for i := range c.cfg.Replicas {
		if uint8(i) != c.cfg.Replica {
			m.To = uint8(i)
			c.send(m)
		}
	}
}

// Step takes a message from another replica. A message that does not fit the present
// state is dropped: the sender repeats what matters.
func (c *Core) Step(m Message) {
	if !c.FromPeer(&m) || m.View > viewMax {
		return
	}
	if !c.ofPresentLife(m.From, m.Boot) {
		return
	}
	if m.View == c.view && m.Kind != MessageRequestStartView { // a replica that asks for the view cannot acknowledge in it
		c.peers[m.From].heardAt = c.now
	}
	if m.Rest == nil {
		m.Rest = &emptyRest
	}
	c.Wake()
	if c.tookRollCall(&m) {
		return
	}
	switch m.Kind {
	case MessageSuspect:
		c.onSuspect(&m)
	case MessagePrepare:
		c.onPrepare(&m)
	case MessagePrepareOk:
		c.onPrepareOk(&m)
	case MessageCommit:
		c.onCommit(&m)
	case MessageStartViewChange:
		c.onStartViewChange(&m)
	case MessageDoViewChange:
		c.onDoViewChange(&m)
	case MessageStartView:
		c.onStartView(&m)
	case MessagePresentView:
		c.onPresentView(&m)
	case MessageRequestStartView:
		c.onRequestStartView(&m)
	case MessageRequestPrepares:
		c.onRequestPrepares(&m)
	case MessageRepairPrepare:
		c.onRepairPrepare(&m)
	case MessageRequestHeaders:
		c.onRequestHeaders(&m)
	case MessageHeaders:
		c.onHeaders(&m)
	case MessageGone:
		c.onGone(&m)
	case MessageRequestOffer:
		c.onRequestOffer(&m)
	case MessageOffer:
		c.onOffer(&m)
	case MessageRequestChunk:
		c.onRequestChunk(&m)
	case MessageChunk:
		c.onChunk(&m)
	}
}

func (c *Core) self() uint32 { return 1 << c.cfg.Replica }

func (c *Core) primaryOf(v View) uint8 { return uint8(int(v) % c.cfg.Replicas) }

// settled reports whether this replica's log is the log of its view, and has all that
// the replica ever acknowledged. Only a settled replica acknowledges.
func (c *Core) settled() bool {
	return c.status == StatusNormal && c.logView == c.view && c.doubt == 0 && (c.target == nil || !c.target.install)
}

// leads reports whether this replica started its view and has not left it.
func (c *Core) leads() bool { return c.settled() && c.primaryOf(c.view) == c.cfg.Replica }

// Primary returns the index of the replica that leads the present view.
func (c *Core) Primary() uint8 { return c.primaryOf(c.view) }

// IsPrimary reports whether this replica may propose: it leads a view that is
// durable, and has heard a replication quorum within the election timeout.
func (c *Core) IsPrimary() bool {
	if c.roll.open {
		return false
	}
	return c.leads() && !c.needsPersist() && !c.election.suspecting
}

// Barrier returns the op that must be applied before this replica answers reads, 0 for
// none. Everything up to there may have been answered already: by this replica before a
// restart, or by others while it did not hear them.
func (c *Core) Barrier() Op {
	if c.log.base >= c.barrier {
		return 0
	}
	return c.barrier
}

// Hears reports whether the replica has heard of its view within the election timeout:
// as a backup its primary, as the primary a quorum.
func (c *Core) Hears() bool {
	if c.roll.open {
		return false
	}
	return c.cfg.Replicas == 1 || c.heard && c.settled() && !c.election.suspecting && c.clocks.silent < c.timing.ElectionTicks
}

// Current reports whether clients may read what is applied here. Three things must hold:
// the replica hears of its view; it has applied all up to Barrier; and it has applied what
// it knew to be committed an election timeout ago.
func (c *Core) Current() bool {
	return !c.withheld && c.Hears() && c.Barrier() == 0 && c.clocks.behind < c.timing.ElectionTicks
}

// Status returns the replica's status.
func (c *Core) Status() Status { return c.status }

// View returns the present view and log_view. They need not be durable yet.
func (c *Core) View() State { return c.state() }

// Head returns the last op in the log, applied or not.
func (c *Core) Head() Op { return c.log.head }

// HeadIdentity returns the identity of the last op in the log.
func (c *Core) HeadIdentity() Identity { return c.log.headIdentity }

// CommitMin returns the last op that the host has applied.
func (c *Core) CommitMin() Op { return c.log.base }

// CommitMax returns the last op that is known to be chosen.
func (c *Core) CommitMax() Op { return c.commitMax }

// Nacked counts the merges of this life that dropped an op which a voter had, because a
// nack quorum never had it.
func (c *Core) Nacked() int { return c.nacked }

// Room returns how many more ops Propose takes now.
func (c *Core) Room() int { return c.cfg.Pipeline - int(c.log.head-c.log.base) }
