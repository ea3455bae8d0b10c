package meta

import (
	"sync/atomic"

	"galgo/internal/metadata"
	"galgo/internal/metadata/feed"
	"galgo/internal/metadata/schema"
	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/sys/atomicvalue"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Config configures the metadata shard. Its callbacks run on the shard's event loop, or within
// Open.
type Config struct {
	Disk     disk.Disk
	Clock    sched.Clock
	Executor sched.Executor
	Cluster  [16]byte
	replica.Replication
	Owner    *shard.Disk
	Pipeline int // maximum number of uncommitted ops
	// PartitionsMax limits the total number of partitions; 0 means no limit. Ops that are already
	// in the pipeline may exceed it.
	PartitionsMax int
	Feed          feed.Capacity

	WALFileSize int64
	WALSpare    int
	Salt        uint64 // unguessable; see wal.Options
	SyncApart   int    // see replica.LogWriterConfig
	Vault       *cipher.Vault

	// A checkpoint is due after CheckpointSlots - CheckpointMargin ops, or after CheckpointBytes of
	// log.
	CheckpointSlots  uint64
	CheckpointMargin uint64
	CheckpointBytes  int64

	// Publish makes a new view of the metadata visible. It is called before any response that
	// depends on the view.
	Publish func(*metadata.View, vsr.Op)
	// Changed has the node create, remove or purge partition groups. The node calls done on the
	// event loop afterwards, and only then does the client get its response. A restart recovers at least v, unlike the
	// published view.
	Changed func(v *metadata.View, changes []metadata.Change, done func())
	// Busy lists the partitions of a consumer group whose owners may have polled messages that they
	// have not committed yet. It may be nil.
	Busy func(*metadata.ConsumerGroup) []uint32
	// ChooseNodes chooses the nodes of new partitions. A shard that never runs needs none.
	ChooseNodes metadata.ChooseNodes
	// LevelServed is the feature level below which the shard takes no request but the raise.
	LevelServed schema.Level
	MinReplicas int // see schema.ReplicaRules.Floor
	// DeletesUnread is the opposite of data_maintenance.messages.keep_unread; see metadata.WithoutKeepingUnread.
	DeletesUnread bool
	// Single says that the node is going to serve without links, which the metadata of a cluster does not allow.
	Single bool
	// FirstOffset returns where a partition begins for a new group, or metadata.UnknownStart. It may be nil.
	FirstOffset func(p *metadata.Partition, now uint64) uint64
	// HandOvers lists the revoked partitions that may now pass to their new owners. It may be nil.
	HandOvers func(v *metadata.View, now uint64) []metadata.Completion
	// AbsenceTicks is the silence after which the sessions of a node's connections are detached.
	// With 0, they are detached only when the node restarts.
	AbsenceTicks uint64
	// Absent returns the nodes that are known to serve no clients. Their members of consumer groups
	// are detached without waiting for AbsenceTicks. It may be nil.
	Absent func() membership.NodeSet
	// Installed reports that a peer's snapshot has replaced the metadata and has been published.
	// The node adjusts its groups to it, and then calls done.
	Installed func(done func())
	// CaughtUp has the node recover its partitions from the published view; see Shard.BehindGroups.
	CaughtUp func()
	// OnPrimary gets the results of Shard.Primary and Shard.Readable after each turn. It may be nil.
	OnPrimary func(primary membership.NodeID, known, readable bool)
	// Observe is called before each op is applied, including during recovery. It may be nil.
	Observe func(*vsr.Prepare)
	// Fail stops the node.
	Fail func(error)
	// Note logs an event for the operator.
	Note func(msg string, args ...any)
}

// Shard drives the metadata group. Unless stated otherwise, its methods must run on its event loop.
type Shard struct {
	cfg     Config
	machine *metadata.Machine
	feed    *feed.Log // applies the ops to machine
	log     *wal.Log
	writer  *replica.LogWriter
	group   *replica.Group[metadata.Output]
	host    *replica.Host
	pauses  *sched.PauseDetector
	queue   requestQueue
	refused refusedRequests
	ckpt    checkpointState
	members assignmentWatch
	Cutter  Cutter

	super            superblockWriter
	promises         promiseKeeper
	unannounced      []groupChanges
	groupsAt         vsr.Op // at startup, the groups on disk reflected no op after this one
	behindGroups     bool
	held             heldResponses
	transfer         *replica.Transfer
	install          installState
	retries          *sched.RetryQueue
	scrub            *shard.FileScrubber
	identity         *superblock.Identity // content of FORMAT, from which the scrub rewrites it; nil until read
	findings         *corruption.Tracker
	handOversPending int // proposed and not yet committed
	liveness         liveness
	readers          replica.Readers
	voters           atomicvalue.Of[membership.NodeSet]
	followed         atomic.Int32 // see FollowedPrimary: the node plus 1, or 0
	unsound          atomic.Bool  // see Sound
}

// Turn does the work that has become due since the last turn. The event loop calls it after each
// batch of inputs.
func (m *Shard) Turn() {
	m.watchPauses(0)
	for {
		m.propose()
		applied := m.group.Turn()
		if len(applied) == 0 {
			break
		}
		m.feed.Publish()
		m.cfg.Publish(m.machine.View(), m.group.Core().CommitMin())
		for _, a := range applied {
			m.respond(a)
		}
	}
	m.members.follow(m.machine.View(), m.group, &m.cfg)
	m.verifyStaged()
	m.unsound.Store(!m.group.Verdict().Sound())
	m.readers.RunApplied(m.group.Core().CommitMin())
	m.voters.Store(m.group.Members().Set())
	m.publishFollowed()
	if m.cfg.OnPrimary != nil {
		primary, known := m.Primary()
		m.cfg.OnPrimary(primary, known, m.Readable())
	}
	m.endRevalidation()
	m.maybeCheckpoint()
	m.writer.Flush()
}

// apply applies a committed op, both in normal operation and during recovery.
func (m *Shard) apply(p *vsr.Prepare) metadata.Output {
	if m.cfg.Observe != nil {
		m.cfg.Observe(p)
	}
	m.Cutter.keepMarked()
	m.ckpt.note(p)
	out := m.feed.Apply(p.Identity, metadata.Input{
		Op: uint64(p.Op), Timestamp: p.Timestamp, Operation: schema.Operation(p.Operation), Client: p.Client,
		Session: p.Session, Request: p.Request, RequestSum: p.RequestSum, User: p.User, Body: p.Body,
	})
	m.refused.note(m.machine, p, &out)
	m.promises.persistReplaced(p.Op)
	m.catchUp(p.Op)
	return out
}

// Tick advances the shard's timers by one tick, which is about 10 ms.
func (m *Shard) Tick() {
	m.watchPauses(1)
	m.writer.Tick()
	m.ckpt.backoff.Tick()
	m.handOver()
	if !m.cfg.InCluster() {
		return
	}
	m.members.follow(m.machine.View(), m.group, &m.cfg)
	m.proposeDeparture()
	m.retries.Tick()
	m.readers.Tick()
	m.super.backoff.Tick()
	m.promises.savePromise()
	m.announceChanges()
	overdue := m.host.Tick()
	if overdue > 0 {
		m.group.SendOverdueHeartbeat(overdue)
	}
	m.group.Tick()
}

// Ticking reports whether the shard needs ticks. If not, the event loop may sleep until the next input.
func (m *Shard) Ticking() bool {
	return m.cfg.InCluster() || m.writer.Ticking() || m.ckpt.backoff.Waiting() || m.machine.View().IsRevoking()
}

// IdleTicks returns the number of ticks that the event loop may defer until its next input.
func (m *Shard) IdleTicks() int {
	if !m.cfg.InCluster() || m.writer.Ticking() || m.machine.View().IsRevoking() || len(m.readers) > 0 {
		return 0
	}
	return m.host.IdleTicks(m.group.SleepUntil())
}

// handOver passes revoked partitions to their new owners once the old owners have finished or timed
// out. Only the primary consults its clock for that, and it proposes the decision as an op.
func (m *Shard) handOver() {
	if m.handOversPending > 0 || m.cfg.HandOvers == nil || !m.machine.View().IsRevoking() || !m.group.Core().Serving() {
		return
	}
	for _, c := range m.cfg.HandOvers(m.machine.View(), m.cfg.Clock.Now()) {
		m.handOversPending++
		m.Submit(metadata.Request{Operation: schema.OperationCompleteGroupRevocation, Body: c.Encode()}, func(metadata.Response) { m.handOversPending-- })
	}
}

// AnnounceCommit makes a primary send its commit point to the backups now, instead of with the next
// tick.
func (m *Shard) AnnounceCommit() {
	m.group.Core().AnnounceCommit()
	m.group.Touch()
}

// View returns the metadata as of the last applied op.
func (m *Shard) View() *metadata.View { return m.machine.View() }

// Feed returns the recent changes of the metadata. Any goroutine may call it.
func (m *Shard) Feed() *feed.Snapshot { return m.feed.Snapshot() }

// CommitMin returns the last applied op.
func (m *Shard) CommitMin() vsr.Op { return m.group.Core().CommitMin() }

// Close marks the end of the log and closes it. No job may be running.
func (m *Shard) Close() error { return m.log.Close() }

// LogFirst returns the lowest op that the log still holds.
func (m *Shard) LogFirst() vsr.Op { return m.log.First(vsr.MetadataGroup) }

// Deliver handles a frame from another node.
func (m *Shard) Deliver(msg membership.Frame) {
	if !m.group.Valid(&msg) {
		return
	}
	m.liveness.heard(msg.From(), msg.Boot)
	m.group.Step(&msg)
}

// LinkDown reports that the connection to a node broke.
func (m *Shard) LinkDown(node membership.NodeID) {
	m.group.LinkDown(node)
}
