package shard

import (
	"sync/atomic"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// MetadataConfig is what the driver of the metadata group needs to know.
type MetadataConfig struct {
	Disk     disk.Disk
	Clock    Clock
	Executor Executor
	Cluster  [16]byte
	Replication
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

// Metadata drives the metadata group. Every method runs on its loop.
type Metadata struct {
	cfg     MetadataConfig
	machine *metadata.Machine
	log     *wal.Log
	writer  logWriter
	group   group[metadata.Output]
	ticks   uint64
	pauses  pauseWatch
	queue   []metadataCall
	queued  int // bytes of bodies in the queue
	// busy holds the clients with a request in the pipeline or the queue: each
	// may have one, so that numbers commit in order.
	busy    map[galgo.ClientID]struct{}
	refused refusedRequests
	ckpt    metadataCheckpoint

	super             superblockWriter
	superblockBackoff backoff // of the superblock's writes
	promise           promise // as last given to the log
	unsavedPromises   []unsavedPromise
	unannounced       []groupChanges
	groupsAt          vsr.Op // the groups on this disk are those of this op at the latest, as of the start
	behindGroups      bool
	held              heldAnswers
	transfer          checkpointTransfer
	install           metadataInstall
	retries           retryQueue
	reports           reportLimit
	events            Events
	scrub             fileScrub
	identity          *superblock.Identity // for the scrub; nil until that has read it
	findings          Findings
	handOversPending  int // hand-overs under way
	liveness          liveness
	readers           readers
	unsound           atomic.Bool // see Sound
}

// Turn does what the inputs since the last turn made due. The owner of the loop
// calls it after each batch of inputs.
func (m *Metadata) Turn() {
	m.watchPauses(0)
	for {
		m.propose()
		answers := m.group.turn()
		if len(answers) == 0 {
			break
		}
		m.cfg.Publish(m.machine.View(), m.group.core().CommitMin())
		for _, a := range answers {
			m.answer(a)
		}
	}
	m.verifyStaged()
	m.unsound.Store(!m.group.compare.sound())
	m.readers.runApplied(m.group.core().CommitMin())
	if m.cfg.Leads != nil {
		primary, known := m.Primary()
		m.cfg.Leads(primary, known, m.Readable())
	}
	m.endWaking()
	m.maybeCheckpoint()
	m.writer.flush()
}

// apply runs a committed operation: the only way in which metadata changes, live
// and when the log is replayed.
func (m *Metadata) apply(p *vsr.Prepare) metadata.Output {
	if m.cfg.Observe != nil {
		m.cfg.Observe(p)
	}
	m.ckpt.note(p)
	out := m.machine.Apply(metadata.Input{
		Op: uint64(p.Op), Timestamp: p.Timestamp, Operation: schema.Operation(p.Operation), Client: p.Client,
		Session: p.Session, Request: p.Request, RequestSum: p.RequestSum, User: p.User, Body: p.Body,
	})
	m.noteRefused(p, &out)
	m.persistReplaced(p.Op)
	m.catchUp(p.Op)
	return out
}

// Tick passes one unit of time, some 10 ms.
func (m *Metadata) Tick() {
	m.watchPauses(1)
	m.writer.tick()
	m.ckpt.tick()
	m.handOver()
	if m.cfg.Replicas == 1 {
		return
	}
	m.proposeDeparture()
	m.retries.tick()
	m.reports.tick(m.cfg.Note)
	m.readers.tick()
	m.superblockBackoff.tick()
	m.savePromise()
	m.announceChanges()
	m.ticks++
	m.group.tick()
}

// Ticking reports whether the driver waits for time to pass: an idle one need not
// be woken.
func (m *Metadata) Ticking() bool {
	return m.cfg.Replicas > 1 || m.writer.ticking() || m.ckpt.pause > 0 || m.machine.View().IsRevoking()
}

// handOver completes the hand-over of partitions whose owners are done with them, or were
// given time enough. Only the primary decides this by its clock; what it decides is in the
// log.
func (m *Metadata) handOver() {
	if m.handOversPending > 0 || m.cfg.HandOvers == nil || !m.machine.View().IsRevoking() || !m.group.core().Serving() {
		return
	}
	for _, c := range m.cfg.HandOvers(m.machine.View(), m.cfg.Clock.Now()) {
		m.handOversPending++
		m.Submit(metadata.Request{Operation: schema.OperationCompleteGroupRevocation, Body: c.Encode()}, func(metadata.Response) { m.handOversPending-- })
	}
}

// AnnounceCommit has a primary tell its commit point now, and not with the next tick.
func (m *Metadata) TellCommit() {
	m.group.core().AnnounceCommit()
	m.group.touch()
}

// View returns the metadata as of the last applied op.
func (m *Metadata) View() *metadata.View { return m.machine.View() }

// CommitMin returns the last applied op.
func (m *Metadata) CommitMin() vsr.Op { return m.group.core().CommitMin() }

// Close marks and closes the log. Nothing may be under way.
func (m *Metadata) Close() error { return m.log.Close() }

// LogFirst returns the lowest op that the log still holds.
func (m *Metadata) LogFirst() vsr.Op { return m.log.First(vsr.MetadataGroup) }
