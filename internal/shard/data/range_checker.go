package data

import (
	"errors"

	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/segment"
)

// The number of bytes that the scrub and a full scan verify at a time.
const (
	scrubBytes    = 1 << 20
	fullScanBytes = 8 << 20
)

// fileCost is the fixed cost of opening a file, counted in bytes of scrub budget.
const fileCost = 16 << 10

// noMemoryPauses is the number of retry delays after a batch has got no turn. Each attempt holds up the range requests of peers.
const noMemoryPauses = 20

// cursor is the position of a scan within the segments of a group.
type cursor struct {
	segment.Position
	below uint64 // the next offset when the scan started; it ends there, even if the partition keeps growing
}

func (g *dataGroup) firstCursor() cursor {
	return cursor{segment.Position{Generation: g.machine.Generation()}, g.machine.NextOffset()}
}

// rangeChecker verifies ranges of segments against their checksums and against the other replicas. It passes what it
// finds to the repairer.
type rangeChecker struct {
	exec     sched.Executor
	retries  *sched.RetryQueue
	peers    *rangeClient
	repairer *repairer
}

// checkNext verifies up to size bytes at the cursor, and the index at the end of a segment. It then
// advances the cursor and calls done with the cost in bytes. At the end of the scan it does nothing
// and returns false.
func (rk *rangeChecker) checkNext(g *dataGroup, c *cursor, size uint64, done func(cost uint64)) bool {
	at, ok := g.machine.Store().Seek(c.Position)
	if !ok || g.gone || at.Base >= c.below {
		return false
	}
	x, machine, below := g.machine.Store().Scan(at), g.machine, c.below
	var s segment.ScanResult
	var index []segment.Patch
	ended := func() bool { return s.Next.Pos >= x.End() || s.Next.Offset >= below }
	rk.exec.Go(sched.QueueScrub, func() (err error) {
		if s, err = x.Check(at, min(at.Pos+size, x.End())); err == nil && ended() {
			index, _ = x.CheckIndex() // if the segment is corrupt, the next scan or a poll checks the index
		}
		return err
	}, func(err error) {
		switch {
		case errors.Is(err, partition.ErrStale) || g.machine != machine:
			done(0)
			return
		case errors.Is(err, partition.ErrNoMemory):
			rk.retries.AddAfter(noMemoryPauses, func() { done(0) })
			return
		case err != nil:
			rk.suspectRest(g, at, x.End())
		case s.Corrupt != nil:
			rk.repairer.suspect(g, *s.Corrupt)
		}
		cost := max(s.Next.Pos, at.Pos) - at.Pos
		c.Position = s.Next
		if err != nil || ended() {
			c.Position, cost = segment.Position{Generation: at.Generation, Base: at.Base + 1}, cost+fileCost
		}
		rk.repairer.patch(g, index)
		rk.compareSums(g, at, s.Sums, func() { done(cost) })
	})
	return true
}

// suspectRest passes the rest of an unreadable segment to the repairer, which retries it.
func (rk *rangeChecker) suspectRest(g *dataGroup, from segment.Position, end uint64) {
	if w := rk.repairer.suspect(g, from); w != nil {
		w.until = max(w.until, end)
	}
}

// compareSums compares the hash of a range with those of the other replicas, which may have only a
// prefix of it.
func (rk *rangeChecker) compareSums(g *dataGroup, from segment.Position, sums []segment.RangeSum, done func()) {
	if len(sums) == 0 {
		done()
		return
	}
	own := scannedRange(from, sums)
	rk.peers.compare(g, own, func(c comparison) {
		if !c.different.Empty() {
			rk.repairer.contest(g, from, own.end)
		}
		done()
	})
}
