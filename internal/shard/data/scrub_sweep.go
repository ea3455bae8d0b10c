package data

import (
	"errors"
	"path"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// How much is read and compared at a time, in bytes: by the scrub, and by a sweep for which somebody waits.
const (
	scrubBytes = 1 << 20
	sweepBytes = 8 << 20
)

// fileCost is what it counts, in bytes, to look at a file however small.
const fileCost = 16 << 10

// trustTicks is how long a sweep counts for offers of checkpoints: ten minutes.
const trustTicks = 60_000

// cursor is a place on the way through the segments of a group.
type cursor struct {
	partition.Position
	below uint64 // the next offset when the way began: a busy partition must not keep it for ever
}

func (g *dataGroup) firstCursor() cursor {
	return cursor{partition.Position{Generation: g.machine.Generation()}, g.machine.NextOffset()}
}

// checkNext reads and compares the next stretch, and at the end of a segment its index. Then it moves the cursor and
// calls done with the cost in bytes. At the end of the way it does nothing, and returns false.
func (d *Shard) checkNext(g *dataGroup, c *cursor, size uint64, done func(cost uint64)) bool {
	at, ok := g.machine.Seek(c.Position)
	if !ok || g.gone || at.Base >= c.below {
		return false
	}
	x, machine, below := g.machine.Scan(at), g.machine, c.below
	var s partition.ScanResult
	var index []partition.Patch
	ended := func() bool { return s.Next.Pos >= x.End() || s.Next.Offset >= below }
	d.cfg.Executor.Go(sched.QueueScrub, func() (err error) {
		if s, err = x.Check(at, min(at.Pos+size, x.End())); err == nil && ended() {
			index, _ = x.CheckIndex() // while the log is damaged the index waits for the next time, or for a poll
		}
		return err
	}, func(err error) {
		switch {
		case errors.Is(err, partition.ErrStale) || g.machine != machine:
			done(0)
			return
		case err != nil:
			d.suspectRest(g, at, x.End())
		case s.Corrupt != nil:
			d.suspect(g, *s.Corrupt)
		}
		cost := max(s.Next.Pos, at.Pos) - at.Pos
		if c.Position = s.Next; err != nil || ended() {
			c.Position, cost = partition.Position{Generation: at.Generation, Base: at.Base + 1}, cost+fileCost
		}
		d.patch(g, index)
		d.compareSums(g, at, s.Sums, func() { done(cost) })
	})
	return true
}

// suspectRest leaves a segment that cannot be opened to the mender, which tries again.
func (d *Shard) suspectRest(g *dataGroup, from partition.Position, end uint64) {
	if w := d.suspect(g, from); w != nil {
		w.until = max(w.until, end)
	}
}

// compareSums asks the others for the hash of what was read here. They may have only a part of it.
func (d *Shard) compareSums(g *dataGroup, from partition.Position, sums []partition.RangeSum, done func()) {
	if len(sums) == 0 {
		done()
		return
	}
	end := sums[len(sums)-1].End
	d.ask(vsr.MessageRequestSum, rangeOf(from, end), &question{
		g: g, wanted: vsr.MessageSum, ticks: d.cfg.Timing.Election(),
		done: func(answers []vsr.Message, _ bool) {
			for i := range answers {
				if r := answers[i].Range; r.End > 0 && !slices.Contains(sums, partition.RangeSum{End: r.End, Sum: r.Sum}) {
					d.contest(g, from, end)
				}
			}
			done()
		},
	})
}

// sweep is the examination of a whole group, without pauses.
type sweep struct {
	cursor
	waiting []func(sound bool)
}

// sweepWaitersMax bounds those who wait for a sweep. Each holds one of the core's reads, which repair needs too.
const sweepWaitersMax = 20

func (g *dataGroup) unhurt() bool { return g.mending.wounds == 0 && g.machine.Patched() == 0 }

// whenExamined calls done when the group was examined lately, with whether its files may be given to a peer.
func (d *Shard) whenExamined(g *dataGroup, done func(sound bool)) {
	if g.mending.sweep == nil && d.host.Now() < g.mending.trusted {
		done(g.unhurt())
		return
	}
	d.beginSweep(g, done)
}

// distrust has a group examined of which something is wrong, and nobody knows where.
func (d *Shard) distrust(g *dataGroup) {
	g.transfer.ForgetOffer()
	d.shedDropped(g)
	d.beginSweep(g)
}

// shedDropped has a checkpoint made if the last one may name segments that are dropped since. Nobody examines or mends
// those, so damage in them would spoil every offer.
func (d *Shard) shedDropped(g *dataGroup) {
	d.ckpt.wanted = d.ckpt.wanted || g.machine.Obsolete() > 0
}

// offerUnreadable is distrust, unless a purge or retention explains why a file of a checkpoint cannot be read.
func (d *Shard) offerUnreadable(g *dataGroup, p replica.Parts) {
	if len(p) < 2 {
		return
	}
	oldest, _ := partition.ParseSegmentName(path.Base(p[1].Name))
	if g.examine(partition.Position{Generation: oldest.Generation, Base: oldest.Base}) == nil {
		d.shedDropped(g)
		return
	}
	d.distrust(g)
}

func (d *Shard) beginSweep(g *dataGroup, waiting ...func(bool)) {
	if s := g.mending.sweep; s != nil {
		if s.waiting = append(s.waiting, waiting...); len(s.waiting) > sweepWaitersMax {
			oldest := s.waiting[0]
			s.waiting = s.waiting[1:]
			oldest(false) // who asks repeats the question
		}
		return
	}
	g.mending.sweep = &sweep{g.firstCursor(), waiting}
	d.mender.sweeps = append(d.mender.sweeps, g)
	d.sweepOn()
}

// sweepsAtOnce bounds the stretches of sweeps that are under way.
const sweepsAtOnce = 4

// sweepOn reads the next stretch of the group whose turn it is: a large one must not hold up the others.
func (d *Shard) sweepOn() {
	for m := &d.mender; len(m.sweeps) > 0 && m.sweeping < sweepsAtOnce; {
		g := m.sweeps[0]
		s := g.mending.sweep
		m.sweeps = m.sweeps[1:]
		again := func(uint64) {
			m.sweeping, m.sweeps = m.sweeping-1, append(m.sweeps, g)
			d.sweepOn()
		}
		if d.checkNext(g, &s.cursor, sweepBytes, again) {
			m.sweeping++
			continue
		}
		g.mending.sweep, g.mending.trusted = nil, d.host.Now()+trustTicks
		for _, done := range s.waiting {
			done(g.unhurt())
		}
	}
}
