package data

import (
	"errors"

	"galgo"
	"galgo/internal/compaction"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/layout"
	"galgo/internal/vsr"
)

// cleaner schedules the compaction of the partitions whose primary is this node, one pass at a time; see "Compaction"
// in docs/protocol.md.
type cleaner struct {
	*env
	cfg       *Config
	retention *retention
	peers     *rangeClient
	repairer  *repairer

	waiting []*dataGroup // groups with a pass that is due, oldest first
	entered bool         // the shard waits in Config.Cleaners, or has the turn
	running *cleaning
	stopped bool
	stats   shard.CleanerStats
}

// groupCleaning is the cleaner's state for one group.
type groupCleaning struct {
	listed   bool   // it is waiting or running
	sealed   uint64 // offset after the sealed segments at the last look
	failures int    // consecutive passes
	wait     peerWait
}

// noteSealed looks at a group as soon as it has another sealed segment. A busy partition would otherwise grow until the
// next pass of retention.
func (c *cleaner) noteSealed(g *dataGroup) {
	if r := c.retention.limitsOf(g); r.Compaction.Enabled && g.machine.SealedBelow() != g.cleaning.sealed {
		g.cleaning.sealed = g.machine.SealedBelow()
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
	if _, due := g.machine.DueCleaning(r); due {
		g.cleaning.listed, c.waiting = true, append(c.waiting, g)
		c.enter()
	}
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

func (c *cleaner) enter() {
	if !c.entered && len(c.waiting) > 0 {
		c.entered = true
		c.cfg.Cleaners.Enter(func() { c.cfg.Post(c.begin) })
	}
}

// begin starts the first pass that is still due, now that the shard has the turn.
func (c *cleaner) begin() {
	for len(c.waiting) > 0 {
		g := c.waiting[0]
		c.waiting[0], c.waiting = nil, c.waiting[1:]
		if c.mayClean(g) {
			r := *c.retention.limitsOf(g)
			if work, due := g.machine.DueCleaning(r); due {
				c.running = newCleaning(c, g, work, r.Compaction)
				c.running.begin()
				return
			}
		}
		g.cleaning.listed = false
	}
	c.leave()
}

func (c *cleaner) leave() {
	c.entered, c.running = false, nil
	c.cfg.Cleaners.Leave()
	c.enter()
}

// errInterrupted ends a pass for a reason that is no failure, such as a view change or a purge.
var errInterrupted = errors.New("the pass was interrupted")

// ended is called once for each pass, when none of its jobs is running.
func (c *cleaner) ended(g *dataGroup, err error) {
	k := &g.cleaning
	k.listed = false
	switch {
	case err == nil:
		c.stats.Passes++
		k.failures, k.wait = 0, peerWait{}
		c.consider(g, *c.retention.limitsOf(g))
	case errors.Is(err, errPeerBehind) && k.wait.tries <= quickRetries:
		c.host.Retries().Add(func() { c.consider(g, *c.retention.limitsOf(g)) })
	case !errors.Is(err, errInterrupted):
		c.stats.Failures++
		if k.failures++; sched.ShouldLog(k.failures) {
			c.note("cannot compact a partition now; it keeps its old messages, and the node retries after data_maintenance.messages.interval", "group", g.spec.ID, "attempt", k.failures, "err", err)
		}
	}
	if err != nil {
		c.dropReplacement(g)
	}
	c.leave()
}

// checkSpace returns an error unless n more bytes leave a hundredth of the disk free, or 256 MiB. That is less than a
// transfer leaves, because compaction may be what frees a disk that is nearly full.
func (c *cleaner) checkSpace(n uint64) error { return c.cfg.checkReserve(n, 100, 256<<20) }

// removeSpill removes the temporary file that a crash during a pass has left.
func (c *cleaner) removeSpill() {
	if err := compaction.RemoveSpill(c.cfg.Disk, layout.ShardSpill(c.cfg.Shard)); err != nil {
		c.note("cannot remove a temporary file of compaction; it only uses disk space", "err", err)
	}
}

// close frees what the running pass holds, when the node stops. It blocks.
func (c *cleaner) close() error {
	if c.running == nil || c.running.marker == nil {
		return nil
	}
	return c.running.marker.Close()
}

func (c *cleaner) snapshot() shard.CleanerStats {
	s := c.stats
	if s.Partitions = len(c.waiting); c.running != nil {
		s.Partitions++
	}
	return s
}
