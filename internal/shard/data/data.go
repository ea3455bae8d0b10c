package data

import (
	"errors"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Config is what the driver of a shard's partition groups needs to know.
type Config struct {
	Disk     disk.Disk
	Clock    sched.Clock
	Executor sched.Executor
	Cluster  [16]byte
	Shard    uint32
	replica.Replication
	Pipeline int // ops of a group that wait for their quorum; twice as many requests may wait behind them

	WALFileSize int64
	WALSpare    int
	Salt        uint64        // unguessable; see wal.Options
	SyncApart   int           // a log write of so many bytes is synced beside the next one; 0: 256 KiB
	Vault       *cipher.Vault // seals log, table and segments; nil: all is in the clear
	// WALLimit is the size of the live log in bytes at which a checkpoint is due.
	WALLimit int64
	// DirectFrom is the size in bytes from which a batch is written to its segment alone, and
	// not to the log; 0: none is.
	DirectFrom int
	// TailBytes is how much each partition keeps in memory for polls, TailsBytes
	// how much all of the shard together.
	TailBytes  int
	TailsBytes int64
	Files      *partition.FileCache
	// UnsyncedMax is how many groups may have segments written and not synced, which
	// keeps their files open, before a checkpoint is due; 0: any number.
	UnsyncedMax int

	// GroupDeleted reports whether the metadata has deleted a consumer group of the
	// partition's topic; nil: none is ever deleted.
	GroupDeleted func(partition vsr.GroupID, group uint32) bool
	// MetadataSound reports whether deletions may follow from the metadata here; nil: always.
	MetadataSound func() bool
	// Limits is nil if retention is applied only by Retain.
	Limits Limits
	// Producers is partition.Config.Producers.
	Producers int
	// Moved tells that Stats returns another object for a group from now on.
	Moved   func(vsr.GroupID)
	Observe func(*vsr.Prepare) // see MetadataConfig
	Fail    func(error)
	Note    func(msg string, args ...any)
}

// Shard drives the partition groups of one shard. Every method runs on the shard's loop.
type Shard struct {
	cfg      Config
	host     *replica.Host
	log      *wal.Log
	writer   *replica.LogWriter
	groups   map[vsr.GroupID]*dataGroup
	sorted   []*dataGroup // the same, by number
	schedule tickSchedule // of the same groups, in the same order
	pauses   *sched.PauseDetector
	// active are the groups with input since the last turn: an idle group costs
	// nothing, however many there are.
	active        []*dataGroup
	paused        []*dataGroup // whose last segment write failed: see resumePaused
	blockedGroups []*dataGroup // with requests that may not go into the log now: see blocked
	placers       []*placer    // with batches that are placed and not synced
	backlog       backlog
	placing       []*dataGroup // that have placed a batch lately
	ckpt          dataCheckpoint
	retries       *sched.RetryQueue
	findings      *corruption.Tracker

	unsynced int  // groups with segments written since their last sync
	noRoom   bool // the last segment job or checkpoint that failed had no room

	memory  memoryUse
	surplus surplusProducers

	unrecovered     *wal.Recovered           // what the log has held; nil once the groups are recovered
	unrecoveredRows map[vsr.GroupID]tableRow // and the table that it names

	mender mender
	scrub  scrub
}

// dataGroup is one partition on this node.
type dataGroup struct {
	spec      shard.GroupSpec
	machine   *partition.Machine
	group     *replica.Group[partition.Result]
	sync      bool // an op counts towards the quorum only once it is synced
	placer    placer
	run       placingRun
	queue     []dataCall
	active    bool
	sleeps    bool // it is not looked at with each tick: see tickSchedule
	inBlocked bool // it is in Data.blockedGroups
	gone      bool // removed: completions that are still under way find this
	pause     int  // ticks until its segments are written again
	failures  int  // in a row, of jobs on its segments
	unsynced  bool // counted in Data.unsynced
	// anchored: the log durably holds the first op above the newest checkpoint, or will
	// before the segment write that is under way begins. See runAnchored.
	anchored bool

	memory    memoryShare
	rereading rereading
	pinned    int64 // bytes of log that checkpoints have kept for it: see mayCheckpoint

	toldOp  vsr.Op // highest op that a client of this node was told of: see Told
	readers replica.Readers
	watches map[*watch]struct{}

	head   vsr.Header      // of the last applied op
	synced groupCheckpoint // newest; goes into the next table
	saved  groupCheckpoint // in the table that counts

	ledView vsr.View // view in which the machine took over what its log holds
	purged  uint64   // generation of the last purge that was queued or taken over
	waiting []waitingCall
	deletions
	limits   groupLimits
	surplus  int // as counted in Data.surplus
	transfer *replica.Transfer
	install  groupInstall
	mending  groupMending
}

func (d *Shard) activate(g *dataGroup) {
	d.wake(g)
	if !g.active {
		g.active = true
		d.active = append(d.active, g)
	}
}

// Turn does what the inputs since the last turn made due.
func (d *Shard) Turn() {
	d.watchPauses(0)
	d.unblock()
	d.tend()
	d.forgetProducers()
	for len(d.active) > 0 {
		batch := d.active
		d.active = nil
		for _, g := range batch {
			g.active = false
			if g.gone {
				d.forgetInLog(g)
			} else {
				d.turnGroup(g)
			}
		}
	}
	d.limitMemory()
	d.maybeCheckpoint()
	d.writer.Flush()
}

func (d *Shard) turnGroup(g *dataGroup) {
	for {
		d.propose(g)
		answers := g.group.Turn()
		if len(answers) == 0 {
			break
		}
		for _, a := range answers {
			a.Respond()
		}
		g.answerWaiting(false)
	}
	d.enforceLimits(g)
	d.restoreWhenIdle(g)
	g.answerWaiting(false)
	g.runReaders(d.pauses)
	g.endWatches(false)
	d.writePatches(g)
	d.mendTail(g)
	d.startSegmentJob(g)
	d.memory.measure(g)
	d.surplus.measure(&g.surplus, g.machine.Surplus())
}

// apply runs a committed operation: live, and when the log is replayed.
func (d *Shard) apply(g *dataGroup, p *vsr.Prepare) partition.Result {
	if d.cfg.Observe != nil {
		d.cfg.Observe(p)
	}
	g.head = p.Header
	d.ckpt.bytes += int64(len(p.Body)) + vsr.HeaderSize
	entry := entryOf(p)
	if p.Op <= g.placer.highest {
		entry.Direct = d.placementOf(p)
	}
	result := g.machine.Apply(entry)
	d.noteWritten(g, p)
	switch p.Operation {
	case partition.OpPurge, partition.OpDeleteRecords:
		g.limits.recheckAt = 0
		d.noteDropped(g)
	case partition.OpTruncate:
		d.noteDropped(g)
	}
	return result
}

// entryOf is a prepare in the form that the machine takes.
func entryOf(p *vsr.Prepare) partition.Entry {
	return partition.Entry{
		Op: uint64(p.Op), Operation: p.Operation, Timestamp: p.Timestamp, Offset: p.Offset,
		Client: p.Client, Request: p.Request, Idempotent: p.RequestSum != [16]byte{}, Body: p.Body, BodySum: p.BodySum,
	}
}

// PartitionStats returns a group's figures, readable from any goroutine; nil if the group
// is not here.
func (d *Shard) PartitionStats(id vsr.GroupID) *partition.Stats {
	if g := d.groups[id]; g != nil {
		return g.machine.Stats()
	}
	return nil
}

// Groups lists the groups of the shard in order.
func (d *Shard) Groups() []vsr.GroupID {
	ids := make([]vsr.GroupID, len(d.sorted))
	for i, g := range d.sorted {
		ids[i] = g.spec.ID
	}
	return ids
}

// Tick passes one unit of time, some 10 ms.
func (d *Shard) Tick() {
	d.watchPauses(1)
	d.writer.Tick()
	for _, p := range d.placers {
		p.tick()
	}
	d.backlog.tick()
	d.tickPlacing()
	d.ckpt.tick()
	d.resumePaused()
	if d.cfg.Replicas == 1 {
		return
	}
	d.retries.Tick()
	d.mender.tick()
	d.host.Tick()
	for at := 0; at < len(d.schedule.due); at++ {
		if d.schedule.due[at] <= d.host.Now() {
			d.tickGroup(d.sorted[at])
		}
	}
}

func (d *Shard) tickGroup(g *dataGroup) {
	if g.group.Tick(); g.hasWork() {
		d.activate(g)
	}
	g.readers.Tick()
	d.sleep(g)
}

// hasWork reports whether the group has something to do as soon as it gets a primary, or
// loses it.
func (g *dataGroup) hasWork() bool {
	return len(g.queue) > 0 || g.spec.PurgeGeneration > g.machine.Generation()
}

// Ticking reports whether the driver needs ticks: an idle one need not be woken.
func (d *Shard) Ticking() bool {
	return d.cfg.Replicas > 1 || d.writer.Ticking() || d.ckpt.backoff.Waiting() || d.ckpt.dueIn > 0 || len(d.paused) > 0 || len(d.placers) > 0 || len(d.placing) > 0
}

// Close syncs the placed batches, marks the end of the log and closes it. No job may be running.
// Segments are not closed: the log has what they lack.
func (d *Shard) Close() (err error) {
	for _, p := range d.placers {
		err = errors.Join(err, p.close())
	}
	return errors.Join(err, d.log.Close())
}

// Deliver hands a partition group a message from another replica. One for a group
// that is not here, yet or any more, is dropped: the sender repeats what matters.
func (d *Shard) Deliver(msg vsr.Message) {
	d.mender.questions.heard(&msg)
	switch g := d.groups[msg.Group]; {
	case g != nil && !g.group.Valid(&msg):
	case msg.Kind.AboutRange():
		d.deliverRange(msg)
	case g != nil:
		g.group.Step(msg)
	}
}

// LinkDown says that the connection to a replica broke.
func (d *Shard) LinkDown(replica uint8) {
	for _, g := range d.sorted {
		g.group.LinkDown(replica)
	}
}
