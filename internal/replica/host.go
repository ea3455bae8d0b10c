package replica

import (
	"fmt"
	"sync/atomic"

	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Network sends frames to other nodes. It may lose, delay, duplicate and reorder them. Send is
// called on an event loop and must not block. The memory that a frame refers to is immutable. If it has a prepare, the
// network may release its Memory once, when it no longer needs the body.
type Network interface{ Send(f membership.Frame) }

// Replication holds the replication settings that all groups of a node share.
type Replication struct {
	Node membership.NodeID // this node
	// Founders is the number of nodes with which the cluster began, or 0 if this node has joined it later.
	Founders int
	// Peers returns the other nodes, and IsFounder reports whether the metadata names this disk as that of a founder. A disk
	// that has replaced one by rule 23 must not stand for its promises in a later epoch. A single node needs neither.
	Peers     func() membership.NodeSet
	IsFounder func() bool
	// Boot is the boot number of this node, which increases with every start; see vsr.Config.
	Boot    uint64
	Network Network // nil for a single node
	Rand    vsr.Random
	Timing  vsr.Timing
	Pauses  sched.PauseLimits
	// HeartbeatLimit is the longest time between two heartbeats, in µs of the monotonic clock of Pauses, however slow
	// the ticks are. 0 means no limit.
	HeartbeatLimit int64
	// Liveness guides elections; see vsr.Config. It may be nil.
	Liveness func() membership.Liveness
	// Lagging, unless it is nil, counts the groups that are far behind; see vsr.Core.FarBehind.
	Lagging *atomic.Int64
	// Background is shared by all work that must give way to the logs. It may be nil.
	Background *sched.Budget
	// Refused is called for each invalid message. It may be nil.
	Refused func(from membership.NodeID, err error)
	// RepairLogs lets a node start with corrupt ops in a log, which it then fetches from other
	// replicas.
	RepairLogs bool
	// CompareTicks is the longest interval between two state comparisons of a group. 0 disables
	// them.
	CompareTicks uint64
	// RecordTicks is how long the end of a reassignment waits for the last of the new members.
	RecordTicks uint64
	// OversizeAbove is that of vsr.Config.
	OversizeAbove uint32
	// Loaded, if set, is called when an oversize op has been read again to be applied.
	Loaded func()
	// RefusesTurn, if set, lets a simulation deny the memory for an op that is about to be read from the log.
	RefusesTurn func(size uint32) bool
}

// IsOversize reports whether a body must not wait in memory.
func (r *Replication) IsOversize(size uint32) bool {
	return r.OversizeAbove > 0 && size > r.OversizeAbove
}

// InCluster reports whether there are, or may be, other nodes. Whether a group has other members is a question for the group.
func (r *Replication) InCluster() bool { return r.Network != nil }

// CountNodes returns the number of nodes in the cluster.
func (r *Replication) CountNodes() int {
	if !r.InCluster() {
		return 1
	}
	return 1 + r.Peers().Len()
}

// IsOtherNode reports whether an id is that of another node of the cluster.
func (r *Replication) IsOtherNode(node membership.NodeID) bool {
	return r.InCluster() && r.Peers().Has(node)
}

// HostConfig configures a Host.
type HostConfig struct {
	Replication
	Cluster  [16]byte
	Pipeline int // maximum number of uncommitted ops in a group
	// Shard is the index of the event loop among the Shards that have partition groups. If Shards is 0, no group quiesces.
	Shard, Shards uint32

	Disk       disk.Disk
	Vault      *cipher.Vault // encrypts staged checkpoints; nil means no encryption
	VerdictDir string        // holds the verdict files of the groups
	StagingDir string        // holds checkpoints while they are received

	Executor sched.Executor
	Note     func(msg string, args ...any) // logs an event for the operator
	Fail     func(error)                   // stops the node
}

// Host is the environment that the groups of one event loop share: the tick counter, the pause detector, the retry
// queue, the corruption findings and the rate limit of log lines.
type Host struct {
	cfg        HostConfig
	now        uint64 // ticks since the start
	pauses     *sched.PauseDetector
	interval   sched.Interval // between heartbeats
	retries    sched.RetryQueue
	findings   *corruption.Tracker
	reports    reportLimit
	events     Events
	compareEnv compareEnv
	links      shardLinks
	spares     vsr.Spares

	nextSlowNote uint64 // see slowNoteTicks
}

// NewHost returns a host without groups. It does no I/O.
func NewHost(cfg HostConfig) *Host {
	h := &Host{cfg: cfg, pauses: sched.NewPauseDetector(cfg.Pauses), findings: corruption.NewTracker(cfg.Note)}
	h.interval = sched.Interval{Ticks: cfg.Timing.Heartbeat(), Limit: cfg.HeartbeatLimit, Clocks: cfg.Pauses.Clocks}
	h.links = newShardLinks(&h.cfg, &h.now)
	h.compareEnv = compareEnv{
		now: &h.now, interval: cfg.CompareTicks, timeout: uint64(cfg.Timing.Repair()), files: verdictFiles{cfg.Disk, cfg.VerdictDir},
		exec: cfg.Executor, retries: &h.retries, findings: h.findings, note: cfg.Note,
	}
	return h
}

// LoadVerdicts reads the verdicts that the groups had when the node stopped. Call it before starting a group.
func (h *Host) LoadVerdicts() (err error) {
	if h.cfg.InCluster() {
		h.compareEnv.found, err = h.compareEnv.files.read()
	}
	return err
}

// LoadedVerdict returns the verdict that LoadVerdicts found for a group.
func (h *Host) LoadedVerdict(id vsr.GroupID) Verdict { return h.compareEnv.found[id] }

// ForgetVerdict drops the verdict that LoadVerdicts has found for a group, because that was of a former replica. It returns a
// job that durably removes the files.
func (h *Host) ForgetVerdict(id vsr.GroupID) func() error {
	delete(h.compareEnv.found, id)
	return func() error { return h.compareEnv.files.write(id, 0) }
}

// Staging returns the files in which a group collects a checkpoint from a peer.
func (h *Host) Staging(id vsr.GroupID) Staging {
	return NewStaging(h.cfg.Disk, h.cfg.StagingDir, id, h.cfg.Vault)
}

// Tick advances the clock of all groups by one tick. A group catches up when it is next used.
//
// An overloaded event loop ticks slowly. That makes it wait longer for the heartbeats of others, which is right, but it
// must not delay its own, or healthy backups would elect another primary. So while the ticks are slow, Tick returns
// the age in ticks at which a heartbeat is overdue, and the shard calls Group.SendOverdueHeartbeat. Otherwise it returns 0.
func (h *Host) Tick() (overdue int) {
	h.reports.tick(h.cfg.Note)
	h.now++
	due, overdue := h.interval.Tick()
	h.links.tick(due)
	return overdue
}

// An event loop defers at most deferredMax ticks, and at most the fraction idleShare of the election timeout. Either is
// a quarter of the delay that counts as a pause, or less. Retries may be that much late.
const (
	deferredMax = 12
	idleShare   = 12
)

// IdleTicks returns the number of ticks that the event loop may defer, if no group needs a tick before the tick due.
func (h *Host) IdleTicks(due uint64) int {
	if due <= h.now {
		return 0
	}
	ticks := int(min(due-h.now-1, h.links.timeout/idleShare, deferredMax))
	if len(h.links.all) > 0 {
		ticks = h.links.idleTicks(min(ticks, h.interval.Left()-1))
	}
	return max(ticks, 0)
}

// StepHeartbeat handles a heartbeat from a shard of another node. It belongs to no group.
func (h *Host) StepHeartbeat(f *membership.Frame) {
	self := vsr.Config{Self: vsr.Member{Node: uint8(h.cfg.Node)}, Boot: h.cfg.Boot}
	if h.valid(f, vsr.CheckShardHeartbeat(&f.Message, &self, h.links.beat)) {
		h.links.onHeartbeat(f)
	}
}

// send passes a message of a replica to the network. Beyond epoch 0, a replica with the member id 0, or any of one of two
// founders, appears as a learner unless Replication.IsFounder, so it can still fetch the metadata that may prove that.
func (h *Host) send(m *vsr.Message, self vsr.Member) {
	m.Learner = m.Learner || m.Epoch > 0 && (self.ID == 0 || h.cfg.Founders == 2) && !h.cfg.IsFounder()
	if !m.Learner || !m.Kind.NeedsMember() {
		h.cfg.Network.Send(membership.Frame{Message: *m})
	}
}

// valid reports the result of the validation of a message to Replication.Refused, and returns whether it is valid.
func (h *Host) valid(f *membership.Frame, err error) bool {
	if err == nil && !h.cfg.IsOtherNode(f.From()) {
		err = fmt.Errorf("%w: %v of group %d: its sender is no node of the cluster", vsr.ErrInvalidMessage, f.Kind, f.Group)
	}
	if err != nil && h.cfg.Refused != nil {
		h.cfg.Refused(f.From(), err)
	}
	return err == nil
}

// LinkDown reports that the connection to a node broke. It counts as silent until its next message.
func (h *Host) LinkDown(node membership.NodeID) {
	if int(node) < len(h.links.nodes) {
		h.links.nodes[node].heardAt = 0
	}
}

// Paused ends the quiescence of all groups after a pause of the event loop. They may have lost their views meanwhile,
// so the next heartbeat must not confirm them. The shard then calls Group.Paused for each.
func (h *Host) Paused() { h.links.reset() }

// Now returns the number of ticks since the start.
func (h *Host) Now() uint64 { return h.now }

// Pauses returns the pause detector of the event loop. The shard calls its Observe before each turn and tick.
func (h *Host) Pauses() *sched.PauseDetector { return h.pauses }

// Retries returns the retry queue of the event loop. The shard ticks it.
func (h *Host) Retries() *sched.RetryQueue { return &h.retries }

// Findings returns the corruption findings of the event loop.
func (h *Host) Findings() *corruption.Tracker { return h.findings }

// Events returns the replication events of all groups since the start.
func (h *Host) Events() Events { return h.events }
