package meta

import (
	"sync/atomic"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Config is what the driver of the metadata group needs to know.
type Config struct {
	Disk     disk.Disk
	Clock    sched.Clock
	Executor sched.Executor
	Cluster  [16]byte
	replica.Replication
	Pipeline int // ops that wait for their quorum
	// PartitionsMax bounds the partitions of all topics together; 0: no limit. Ops in the pipeline may exceed it.
	PartitionsMax int

	WALFileSize int64
	WALSpare    int
	Salt        uint64 // unguessable; see wal.Options
	SyncApart   int    // as in DataConfig
	Vault       *cipher.Vault

	// A checkpoint is due when CheckpointSlots - CheckpointMargin ops, or
	// CheckpointBytes of log, have come since the last.
	CheckpointSlots  uint64
	CheckpointMargin uint64
	CheckpointBytes  int64

	// Publish makes a new view visible. It is called before the answers that
	// depend on it are given.
	Publish func(*metadata.View, vsr.Op)
	// Changed tells the node which groups have to be made, removed or purged.
	// done is to be called on the loop when that has happened: the client's
	// answer waits for it.
	Changed func(changes []metadata.Change, done func())
	// Busy lists the partitions of a consumer group whose owners may have messages that
	// they have not committed, as of now; nil: none ever is.
	Busy func(*metadata.ConsumerGroup) []uint32
	// HandOvers lists the partitions on their way to other members that may be handed
	// over; nil: none ever may.
	HandOvers func(v *metadata.View, now uint64) []metadata.Completion
	// AbsenceTicks is after how long without a sign of a node the sessions of its connections
	// are detached; 0: not before it comes back in another life.
	AbsenceTicks uint64
	// Installed tells the node that the metadata was replaced by a later state,
	// which came from a peer and is published: the groups have to be made to fit it.
	Installed func(done func())
	// CaughtUp tells the node to recover its partitions from the published view: see BehindGroups.
	CaughtUp func()
	// Leads is told after each turn who leads the group, as far as is known here, and
	// whether the metadata here is recent enough to be read; nil where nobody asks.
	Leads func(primary uint8, known, readable bool)
	// Observe is told of each operation before it is applied, live and when the log is
	// replayed; nil where nobody watches.
	Observe func(*vsr.Prepare)
	// Fail reports that the node must stop, with the reason.
	Fail func(error)
	// Note reports what an operator may want to read.
	Note func(msg string, args ...any)
}

// Shard drives the metadata group. Every method runs on its loop.
type Shard struct {
	cfg     Config
	machine *metadata.Machine
	log     *wal.Log
	writer  *replica.LogWriter
	group   *replica.Group[metadata.Output]
	host    *replica.Host
	pauses  *sched.PauseDetector
	queue   requestQueue
	refused refusedRequests
	ckpt    checkpointState

	super            superblockWriter
	promises         promiseKeeper
	unannounced      []groupChanges
	groupsAt         vsr.Op // the groups on this disk are those of this op at the latest, as of the start
	behindGroups     bool
	held             heldResponses
	transfer         *replica.Transfer
	install          installState
	retries          *sched.RetryQueue
	scrub            *shard.FileScrubber
	identity         *superblock.Identity // for the scrub; nil until that has read it
	findings         *corruption.Tracker
	handOversPending int // hand-overs under way
	liveness         liveness
	readers          replica.Readers
	unsound          atomic.Bool // see Sound
}

// Turn does what the inputs since the last turn made due. The owner of the loop
// calls it after each batch of inputs.
func (m *Shard) Turn() {
	m.watchPauses(0)
	for {
		m.propose()
		answers := m.group.Turn()
		if len(answers) == 0 {
			break
		}
		m.cfg.Publish(m.machine.View(), m.group.Core().CommitMin())
		for _, a := range answers {
			m.respond(a)
		}
	}
	m.verifyStaged()
	m.unsound.Store(!m.group.Verdict().Sound())
	m.readers.RunApplied(m.group.Core().CommitMin())
	if m.cfg.Leads != nil {
		primary, known := m.Primary()
		m.cfg.Leads(primary, known, m.Readable())
	}
	m.endRevalidation()
	m.maybeCheckpoint()
	m.writer.Flush()
}

// apply runs a committed operation: the only way in which metadata changes, live
// and when the log is replayed.
func (m *Shard) apply(p *vsr.Prepare) metadata.Output {
	if m.cfg.Observe != nil {
		m.cfg.Observe(p)
	}
	m.ckpt.note(p)
	out := m.machine.Apply(metadata.Input{
		Op: uint64(p.Op), Timestamp: p.Timestamp, Operation: schema.Operation(p.Operation), Client: p.Client,
		Session: p.Session, Request: p.Request, RequestSum: p.RequestSum, User: p.User, Body: p.Body,
	})
	m.refused.note(m.machine.View(), p, &out)
	m.promises.persistReplaced(p.Op)
	m.catchUp(p.Op)
	return out
}

// Tick passes one unit of time, some 10 ms.
func (m *Shard) Tick() {
	m.watchPauses(1)
	m.writer.Tick()
	m.ckpt.backoff.Tick()
	m.handOver()
	if m.cfg.Replicas == 1 {
		return
	}
	m.proposeDeparture()
	m.retries.Tick()
	m.readers.Tick()
	m.super.backoff.Tick()
	m.promises.savePromise()
	m.announceChanges()
	m.host.Tick()
	m.group.Tick()
}

// Ticking reports whether the driver waits for time to pass: an idle one need not
// be woken.
func (m *Shard) Ticking() bool {
	return m.cfg.Replicas > 1 || m.writer.Ticking() || m.ckpt.backoff.Waiting() || m.machine.View().IsRevoking()
}

// handOver completes the hand-over of partitions whose owners are done with them, or were
// given time enough. Only the primary decides this by its clock; what it decides is in the
// log.
func (m *Shard) handOver() {
	if m.handOversPending > 0 || m.cfg.HandOvers == nil || !m.machine.View().IsRevoking() || !m.group.Core().Serving() {
		return
	}
	for _, c := range m.cfg.HandOvers(m.machine.View(), m.cfg.Clock.Now()) {
		m.handOversPending++
		m.Submit(metadata.Request{Operation: schema.OperationCompleteGroupRevocation, Body: c.Encode()}, func(metadata.Response) { m.handOversPending-- })
	}
}

// AnnounceCommit has a primary tell its commit point now, and not with the next tick.
func (m *Shard) AnnounceCommit() {
	m.group.Core().AnnounceCommit()
	m.group.Touch()
}

// View returns the metadata as of the last applied op.
func (m *Shard) View() *metadata.View { return m.machine.View() }

// CommitMin returns the last applied op.
func (m *Shard) CommitMin() vsr.Op { return m.group.Core().CommitMin() }

// Close marks and closes the log. Nothing may be under way.
func (m *Shard) Close() error { return m.log.Close() }

// LogFirst returns the lowest op that the log still holds.
func (m *Shard) LogFirst() vsr.Op { return m.log.First(vsr.MetadataGroup) }

// Deliver hands the metadata group a message from another replica.
func (m *Shard) Deliver(msg vsr.Message) {
	if !m.group.Valid(&msg) {
		return
	}
	m.liveness.heard(msg.From, msg.Boot)
	m.group.Step(msg)
}

// LinkDown says that the connection to a replica broke.
func (m *Shard) LinkDown(replica uint8) {
	m.group.LinkDown(replica)
}
