package data

import (
	"errors"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// GatherConfig says which batches may share a direct write.
type GatherConfig struct {
	From    int         // the smallest size in bytes; 0 turns gathering off
	Allowed func() bool // reports whether every release that may open the directory can recover from such writes
	// LevelKnown says that Allowed is true from the start if it has ever been. Recovery can then be stricter while it is false.
	LevelKnown bool
	// ToggleTicks, unless 0, turns gathering on and off at this interval whatever the load is, so that a simulation reaches it.
	ToggleTicks int
}

// gatherer writes batches of a medium size only once, while the disk is too slow to take them twice. The partitions then take
// turns, and each writes all batches that it has gathered since its last turn, with one write and one sync. So the more the
// disk falls behind, the larger the writes become. They are direct writes, and keep the rules of a directWriter.
type gatherer struct {
	dw     *directWrites
	cfg    GatherConfig
	policy gatherPolicy
	on     bool
	ticks  int

	waiting []*directWriter         // for their turn, oldest first
	running [sched.GatherQueues]int // for each queue: 0 if it is free, or else 1 and the ticks of its job

	// The batches that could be gathered and are not durable yet, whichever way they take.
	bytes, groups int
}

// gathered is the gatherer's state for one group.
type gathered struct {
	records []*pendingRecord // While there are any, the group waits for its turn or has it.
	since   int              // the tick at which it began to wait
	bytes   int              // its part of gatherer.bytes

	// undurable has those batches in order. One callback does for all, so a batch allocates none.
	undurable []undurableBatch
	onDurable func()
}

type undurableBatch struct {
	size int
	done func()
}

func (ga *gatherer) covers(prepare *vsr.Prepare) bool {
	return ga.cfg.From > 0 && len(prepare.Body) >= ga.cfg.From && prepare.Operation == partition.OpSend
}

// add stores a prepare that must be synced, in the way that is faster at present.
func (ga *gatherer) add(p *directWriter, prepare *vsr.Prepare, done func()) {
	if p.gather.onDurable == nil {
		p.gather.onDurable = func() { ga.durable(p) }
	}
	ga.count(p, len(prepare.Body))
	p.gather.undurable = append(p.gather.undurable, undurableBatch{len(prepare.Body), done})
	rec := logRecord{replica.PrepareRecord(prepare), true, p.gather.onDurable}
	var place *segment.DirectWriteJob
	if ga.on {
		place = p.beginDirectWrite(prepare)
	}
	if place == nil {
		p.Append(rec.rec, rec.sync, rec.done)
		return
	}
	j := &pendingRecord{logRecord: rec, op: prepare.Op, write: place, waits: true}
	p.pending, p.gather.records, p.highest = append(p.pending, j), append(p.gather.records, j), max(p.highest, prepare.Op)
	ga.dw.extendRun(p.g)
	if len(p.gather.records) == 1 {
		ga.queue(p)
	}
}

func (ga *gatherer) durable(p *directWriter) {
	b := p.gather.undurable[0]
	p.gather.undurable = replica.DropFirst(p.gather.undurable)
	ga.count(p, -b.size)
	b.done()
}

func (ga *gatherer) queue(p *directWriter) {
	p.gather.since, ga.waiting = ga.ticks, append(ga.waiting, p)
}

func (ga *gatherer) count(p *directWriter, bytes int) {
	if p.gather.bytes == 0 {
		ga.groups++
	}
	if ga.bytes, p.gather.bytes = ga.bytes+bytes, p.gather.bytes+bytes; p.gather.bytes == 0 {
		ga.groups--
	}
}

// turn gives the free queues to the groups that have waited longest.
func (ga *gatherer) turn() {
	for queue := 0; queue < len(ga.running) && len(ga.waiting) > 0; queue++ {
		if ga.running[queue] == 0 {
			ga.start(ga.waiting[0], queue)
			ga.waiting[0], ga.waiting = nil, ga.waiting[1:]
		}
	}
}

func (ga *gatherer) start(p *directWriter, queue int) {
	jobs := jobsOf(p.gather.records)
	ga.running[queue] = 1
	ga.dw.exec.Go(sched.QueueGather+sched.Queue(queue), func() error { return segment.WriteGathered(jobs) }, func(err error) {
		if errors.Is(err, segment.ErrSync) {
			ga.dw.fail(err)
			return
		}
		ga.running[queue] = 0
		ga.finish(p, len(jobs), err)
	})
}

// finish passes the first n records of a group on to the WAL, after an error with their batches.
func (ga *gatherer) finish(p *directWriter, n int, err error) {
	for _, j := range p.gather.records[:n] {
		p.endWrite(j, err)
		j.waits = false
	}
	if p.gather.records = slices.Delete(p.gather.records, 0, n); len(p.gather.records) > 0 {
		ga.queue(p)
	}
	p.advance()
}

// tick takes the bytes of the batches that were applied since the last tick, and of all that are not in their segments yet.
func (ga *gatherer) tick(applied uint64, unwritten int64) {
	for queue, age := range ga.running {
		if age > 0 {
			ga.running[queue]++
		}
		if age >= sched.SlowWriteTicks {
			ga.dw.background.NoteSlowWrite()
		}
	}
	if len(ga.waiting) > 0 && ga.ticks-ga.waiting[0].gather.since >= gatherWaitMax {
		ga.giveUp()
	}
	ga.on = ga.policy.tick(diskLoad{applied: int64(applied), unwritten: unwritten, bytes: int64(ga.bytes), groups: int64(ga.groups)}, ga.dw.clock)
	if ga.ticks++; ga.cfg.ToggleTicks > 0 {
		ga.on = ga.ticks/ga.cfg.ToggleTicks%2 == 1
	}
	ga.on = ga.on && ga.cfg.Allowed()
}

func (ga *gatherer) ticking() bool { return ga.bytes > 0 || ga.policy.ticks > 0 }

// gatherWaitMax is the number of ticks for which a group may wait for its turn. With thousands of partitions or slow syncs a
// round would take seconds, and a primary whose ops wait for that long takes its disk for stuck.
const gatherWaitMax = 30

var errNoTurn = errors.New("the gathered batches have had no turn")

// giveUp sends the batches of all waiting groups through the WAL.
func (ga *gatherer) giveUp() {
	for _, p := range ga.waiting {
		ga.finish(p, len(p.gather.records), errNoTurn)
	}
	ga.waiting = nil
	if ga.policy.on {
		ga.policy.turnOff()
	}
}
