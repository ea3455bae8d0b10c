package data

import (
	"errors"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// dataGroup is one partition on this node.
type dataGroup struct {
	spec         shard.GroupSpec
	machine      *partition.Machine
	replica      *replica.Group[partition.Result]
	sync         bool // an op counts towards the quorum only once it is synced
	directWriter directWriter
	run          directRun
	queue        []queuedRequest
	active       bool
	sleeps       bool // it is not looked at with each tick: see tickSchedule
	inBlocked    bool // it is in Data.blockedGroups
	gone         bool // removed: completions that are still under way find this
	pause        int  // ticks until its segments are written again
	failures     int  // in a row, of jobs on its segments
	unsynced     bool // counted in Data.unsynced
	// anchored: the log durably holds the first op above the newest checkpoint, or will
	// before the segment write that is under way begins. See runAnchored.
	anchored bool

	memory    tailUsage
	rereading rereading
	pinned    int64 // bytes of log that checkpoints have kept for it: see mayCheckpoint

	reportedOp vsr.Op // highest op that a client of this node was told of: see Told
	readers    replica.Readers
	watches    map[*watch]struct{}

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
	repair   groupRepair
}

// hasWork reports whether the group has something to do as soon as it gets a primary, or
// loses it.
func (g *dataGroup) hasWork() bool {
	return len(g.queue) > 0 || g.spec.PurgeGeneration > g.machine.Generation()
}

// entryOf is a prepare in the form that the machine takes.
func entryOf(p *vsr.Prepare) partition.Entry {
	return partition.Entry{
		Op: uint64(p.Op), Operation: p.Operation, Timestamp: p.Timestamp, Offset: p.Offset,
		Client: p.Client, Request: p.Request, Idempotent: p.RequestSum != [16]byte{}, Body: p.Body, BodySum: p.BodySum,
	}
}

// removeFiles removes the directory of a deleted group. If a job of the group is under way,
// the completion of that job comes back here.
func (g *dataGroup) removeFiles(e *env) {
	j := g.machine.Store().Remove()
	if j == nil {
		return
	}
	e.exec.Go(sched.QueueSegments, j.Run, func(err error) {
		g.machine.Store().RemoveDone(j, err)
		if errors.Is(err, segment.ErrSync) {
			e.fail(err)
		} else if err != nil {
			e.note("files of a deleted partition were not removed; the next start removes them", "group", g.spec.ID, "err", err)
		}
	})
}

// stateMachine implements replica.StateMachine for one partition.
type stateMachine struct {
	d *Shard
	g *dataGroup
}

func (s stateMachine) Apply(p *vsr.Prepare) partition.Result { return s.d.apply(s.g, p) }

func (s stateMachine) Hash(done func(vsr.Identity)) { done(s.g.machine.Hash()) }

func (s stateMachine) Install(o vsr.Offer, reset bool) { s.d.transfers.beginInstall(s.g, o, reset) }

func (s stateMachine) Checkpoint(above vsr.Op, done func(vsr.Header, replica.Parts)) {
	s.d.transfers.newestCheckpoint(s.g, above, done)
}

func (s stateMachine) ProposeNoop() {
	s.g.takeOver()
	s.d.groups.enqueue(s.g, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			return vsr.Request{Operation: partition.OpNone, Timestamp: ts}, true
		},
		refuse: func(galgo.Code) {}, // the peer repeats its request
	})
}
