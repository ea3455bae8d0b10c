package data

import (
	"encoding/binary"
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/partition/compaction"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
)

// cleaner schedules the compaction of the partitions whose primary is this node; see "Compaction" in docs/internals/partitions.md.
//
// A pass first counts as short. If it exceeds the time or the memory of a short pass, it starts again as a long one. Sizes
// would not tell the two apart, because the work depends on the uncompressed bytes.
type cleaner struct {
	*env
	cfg       *Config
	retention *retention
	peers     *rangeClient
	repairer  *repairer

	short, long cleanerLane
	stopped     bool
	forecasts   int // that are reading
	stats       shard.CleanerStats
}

// cleanerLane holds the passes of a shard for one queue of Config.Cleaners.
type cleanerLane struct {
	long    bool
	waiting []*dataGroup // groups with a pass that is due, oldest first
	entered bool         // the shard waits in the queue, or has the turn
	running *cleaning
}

// A short pass takes two seconds at most.
const shortPassTicks = 200

// groupCleaning is the cleaner's state for one group.
type groupCleaning struct {
	listed   bool   // it is waiting or running
	sealed   uint64 // offset after the sealed segments at the last look
	expired  bool   // a truncation since then may have left segments to thin
	recalls  bool   // a pass is due, and waits for its uploaded segments to be confirmed
	failures int    // consecutive passes
	wait     peerWait
	kinds    [partition.PassKinds]passHistory
}

// passHistory is kept for each kind of pass. Quick reviews would otherwise make a long compaction begin as a short one, and
// fail, every time.
type passHistory struct {
	long bool // the next pass is a long one
	lost lostPasses
}

// noteSealed looks at a group as soon as it has another sealed segment. A busy partition would otherwise grow until the
// next pass of retention.
func (c *cleaner) noteSealed(g *dataGroup) {
	r := c.retention.limitsOf(g)
	if g.cleaning.expired || (r.Compaction.Enabled || g.machine.Queues.Len() > 0) && g.machine.SealedBelow() != g.cleaning.sealed {
		g.cleaning.sealed, g.cleaning.expired = g.machine.SealedBelow(), false
		c.consider(g, *r)
	}
}

// consider schedules a pass if one is due. It also drops a replacement that no pass is building, such as that of an
// earlier primary.
func (c *cleaner) consider(g *dataGroup, r partition.Retention) {
	if g.cleaning.listed || !c.mayClean(g) {
		return
	}
	c.dropReplacement(g)
	if work, due := g.dueCleaning(c.ruleOf(g, r)); due {
		l := &c.short
		if g.cleaning.kinds[work.Kind].long {
			l = &c.long
		}
		g.cleaning.listed, l.waiting = true, append(l.waiting, g)
		c.enter(l)
	}
}

// dueCleaning returns the pass that is due, once its uploaded segments have been recalled or compared with their uploads. It keeps all from being
// evicted until it is called again (O8).
func (g *dataGroup) dueCleaning(r partition.Retention) (partition.Cleaning, bool) {
	work, due := g.machine.DueCleaning(r)
	if !due {
		work = partition.Cleaning{}
	}
	g.cleaning.recalls = !g.tier().Need(work.Offsets())
	return work, due && !g.cleaning.recalls
}

func (c *cleaner) noteConfirmed(g *dataGroup) {
	if g.cleaning.recalls {
		c.consider(g, *c.retention.limitsOf(g))
	}
}

// ruleOf completes a rule for thinning, which must know all consumers that hold back retention.
func (c *cleaner) ruleOf(g *dataGroup, r partition.Retention) partition.Retention {
	if g.machine.Queues.Len() == 0 {
		return r
	}
	return c.retention.currentRule(g)
}

// mayClean reports whether this replica may propose the ops of compaction. The cached rule of a group does not change
// when the metadata comes into question, so that is checked here.
func (c *cleaner) mayClean(g *dataGroup) bool {
	if c.cfg.Cleaners == nil || c.stopped || c.cfg.MetadataSound != nil && !c.cfg.MetadataSound() {
		return false
	}
	return !g.gone && g.replica.Core().Serving() && g.replica.Verdict().Sound() && !g.replica.Contested()
}

func (c *cleaner) dropReplacement(g *dataGroup) {
	if _, ok := g.machine.Store().Rewriter().Replacement(); ok && c.mayClean(g) && !c.writer.Full() {
		g.takeOver()
		c.groups.enqueue(g, queuedRequest{
			admit: func(ts uint64) (vsr.Request, bool) {
				return vsr.Request{Operation: partition.OpRewrite, Timestamp: ts, Body: partition.Rewrite{}.Append(nil)}, true
			},
			refuse: func(galgo.Code) {}, // the next pass of retention tries again
		})
	}
}

func (c *cleaner) queueOf(l *cleanerLane) *shard.CleanerQueue {
	if l.long {
		return &c.cfg.Cleaners.Long
	}
	return &c.cfg.Cleaners.Short
}

func (c *cleaner) enter(l *cleanerLane) {
	if !l.entered && len(l.waiting) > 0 {
		l.entered = true
		c.queueOf(l).Enter(func() { c.cfg.Post(func() { c.begin(l) }) })
	}
}

// begin starts the first pass that is still due, now that the shard has the turn.
func (c *cleaner) begin(l *cleanerLane) {
	for len(l.waiting) > 0 {
		g := l.waiting[0]
		l.waiting[0], l.waiting = nil, l.waiting[1:]
		if c.mayClean(g) {
			r := c.ruleOf(g, *c.retention.limitsOf(g))
			if work, due := g.dueCleaning(r); due {
				l.running = newCleaning(c, l, g, work, r.Compaction)
				l.running.begin()
				return
			}
		}
		g.cleaning.listed = false
	}
	c.leave(l)
}

func (c *cleaner) leave(l *cleanerLane) {
	l.entered, l.running = false, nil
	c.queueOf(l).Leave()
	c.enter(l)
}

func (c *cleaner) ticking() bool { return c.short.running != nil || c.long.running != nil }

func (c *cleaner) tick() {
	for _, p := range [...]*cleaning{c.short.running, c.long.running} {
		if p != nil {
			p.tick()
		}
	}
}

// errNotShort ends a short pass that has used up its time.
var errNotShort = errors.New("the pass is not short")

// errInterrupted ends a pass for a reason that is no failure, such as a view change or a purge.
var errInterrupted = errors.New("the pass was interrupted")

// errPinned gives up a run, because a message that it may remove is needed again.
var errPinned = fmt.Errorf("%w by a queue", errInterrupted)

var errViewChanges = errors.New("its leader changes more often than a pass takes; find the cause of the view changes in the log")

// lostPasses counts the passes that a view change has ended since any primary last completed one.
type lostPasses struct {
	progress uint64 // see partition.Cleaning.Progress
	count    int
}

// lostPassesMax is the number of such passes that maintenance or a failure of a node can explain.
const lostPassesMax = 2

// add counts another pass, and reports whether there are too many. A review that has restarted has moved progress itself.
func (l *lostPasses) add(progress uint64, restarted bool) bool {
	if l.progress != progress && !restarted {
		l.count = 0
	}
	l.progress = progress
	l.count++
	return l.count > lostPassesMax
}

// ended is called once for each pass, when none of its jobs is running.
func (c *cleaner) ended(p *cleaning, err error) {
	g, k, h := p.g, &p.g.cleaning, &p.g.cleaning.kinds[p.work.Kind]
	k.listed = false
	if errors.Is(err, errInterrupted) && !g.gone && (p.lostView() || !g.replica.Core().IsPrimary()) && h.lost.add(p.work.Progress(g.machine), p.restarted) {
		err = errViewChanges
	}
	switch {
	case err == nil:
		c.stats.Passes++
		k.failures, k.wait, *h = 0, peerWait{}, passHistory{long: p.ticks > shortPassTicks/2}
		c.consider(g, *c.retention.limitsOf(g))
	case errors.Is(err, errNotShort), errors.Is(err, compaction.ErrNeedsSpill):
		h.long = true
		c.consider(g, *c.retention.limitsOf(g))
	case errors.Is(err, errPeerBehind) && k.wait.tries <= quickRetries:
		c.host.Retries().Add(func() { c.consider(g, *c.retention.limitsOf(g)) })
	case !errors.Is(err, errInterrupted):
		c.stats.Failures++
		g.replica.Touch() // A turn repairs a batch that the pass has found corrupt in memory, even in an idle partition.
		if k.failures++; sched.ShouldLog(k.failures) {
			c.note("cannot compact a partition now; it keeps its old messages, and the node retries after data_maintenance.messages.interval", "group", g.spec.ID, "attempt", k.failures, "err", err)
		}
	}
	if err != nil && !k.listed {
		c.dropReplacement(g)
	}
	c.leave(p.lane)
}

// shortPassConfig returns the resources of a short pass, with a new salt.
func (c *cleaner) shortPassConfig() compaction.Config {
	cfg := compaction.Config{Memory: c.cfg.CleanerMemory / shard.ShortPassDivisor, Disk: c.cfg.Disk, CheckSpace: c.checkSpace, Reproducible: c.cfg.Reproducible}
	if c.cfg.Level != nil {
		level := c.cfg.Level()
		cfg.Formats = compaction.Formats{Times: level.Has(schema.IndexedTimes), RecordBlocks: level.Has(schema.RecordBlocks)}
	}
	binary.LittleEndian.PutUint64(cfg.Salt[:], c.cfg.Random())
	binary.LittleEndian.PutUint64(cfg.Salt[8:], c.cfg.Random())
	return cfg
}

func (c *cleaner) checkSpace(n uint64) error { return c.cfg.Space.Check(space.Freeing, n) }

// removeSpill removes the temporary file that a crash during a pass has left.
func (c *cleaner) removeSpill() {
	if err := compaction.RemoveSpill(c.cfg.Disk, layout.ShardSpill(c.cfg.Shard)); err != nil {
		c.note("cannot remove a temporary file of compaction; it only uses disk space", "err", err)
	}
}

// close removes the spill of a running pass, when the node stops. It blocks.
func (c *cleaner) close() error {
	if p := c.long.running; p != nil && p.marker != nil {
		return p.marker.Close()
	}
	return nil
}

func (c *cleaner) snapshot() shard.CleanerStats {
	s := c.stats
	for _, l := range [...]*cleanerLane{&c.short, &c.long} {
		if s.Partitions += len(l.waiting); l.running != nil {
			s.Partitions++
		}
	}
	return s
}
