package data

import (
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/partition/compaction"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
)

// rewrittenInFlight limits the records of a pass that are queued or uncommitted, so that a send waits behind few of them.
const rewrittenInFlight = 4

// cleaning is one pass of compaction over a partition. It compares its segments with the other replicas, marks the
// obsolete messages, rewrites the segments run by run, and records its end. Each step waits for the one before.
//
// A pass belongs to one view and one rule, and ends early if either changes. What it has swapped until then stays.
type cleaning struct {
	*cleaner
	lane    *cleanerLane
	ticks   int // since it began
	g       *dataGroup
	machine *partition.Machine
	term    vsr.Term
	rule    partition.Compaction
	work    partition.Cleaning
	marker  *compaction.Marker // nil until the segments are compared
	run     *compaction.Run    // the current one
	removed uint64             // messages

	restarted bool // see beginRewrites
	timeouts  int  // of the range that is being compared

	share  sched.Share
	parked func() // the next step, while it waits for the share or for a retry
	size   uint64 // of the partition when the pass began
}

func newCleaning(c *cleaner, l *cleanerLane, g *dataGroup, work partition.Cleaning, rule partition.Compaction) *cleaning {
	return &cleaning{
		cleaner: c, lane: l, g: g, machine: g.machine, term: g.replica.Core().View().Term(), rule: rule, work: work,
		share: sched.Share{Budget: c.cfg.Background}, size: g.machine.Store().Bytes(),
	}
}

func (p *cleaning) begin() {
	if n := p.work.Messages(); n > partition.CleaningMessagesMax {
		p.end(fmt.Errorf("it has %d messages, but a pass takes %d at most; use more partitions, or add a retention", n, uint64(partition.CleaningMessagesMax)))
		return
	}
	p.compare(p.work.Segments, nil, p.mark)
}

var errUnderRepair = errors.New("a segment is corrupt or differs between the replicas, and must be repaired first; see galgo cluster status")

// check returns an error if the pass must end.
func (p *cleaning) check() error {
	switch g := p.g; {
	case !p.mayClean(g), g.machine != p.machine, p.lostView(), g.machine.Generation() != p.work.Generation:
		return errInterrupted
	case p.retention.limitsOf(g).Compaction != p.rule:
		return errInterrupted
	case p.work.IsOutdated(p.machine):
		return errInterrupted
	case g.repair.ranges > 0:
		return errUnderRepair
	case p.cfg.peersAreFuller(g):
		return errPeersFull
	case !p.lane.long && p.ticks > shortPassTicks:
		return errNotShort
	}
	return nil
}

func (p *cleaning) lostView() bool { return p.g.replica.Core().View().Term() != p.term }

func (p *cleaning) end(err error) {
	if corrupt, ok := errors.AsType[*compaction.CorruptError](err); ok {
		p.repairer.suspect(p.g, corrupt.At)
	}
	if p.marker == nil {
		p.ended(p, err)
		return
	}
	p.exec.Go(sched.QueueCleaner, p.marker.Close, func(error) { p.ended(p, err) }) // the next spill removes what is left
}

// low returns the offset below which retention has dropped the segments.
func (p *cleaning) low() uint64 { return p.machine.Store().Low() }

// do runs a job, and then calls next unless the pass ends.
func (p *cleaning) do(job func() error, next func()) {
	if err := p.check(); err != nil {
		p.end(err)
		return
	}
	p.exec.Go(sched.QueueCleaner, job, func(err error) {
		if err != nil {
			p.end(err)
		} else {
			next()
		}
	})
}

// read is do for a job on the segment at a position. If retention drops that segment, it calls dropped instead of next.
// To start over would never get through a partition whose oldest segments expire faster than a pass takes.
func (p *cleaning) read(at segment.Position, job func(*segment.Scanner) (bytes uint64, _ error), next, dropped func()) {
	if p.yieldsToSlowReplica() {
		p.end(errPeerBehind)
		return
	}
	if p.awaitsBudget() {
		p.parked = func() { p.read(at, job, next, dropped) }
		return
	}
	x, stale, bytes := p.g.scan(at), false, uint64(0)
	p.do(func() (err error) {
		if x != nil {
			bytes, err = job(x)
		}
		if stale = x == nil || errors.Is(err, segment.ErrStale); stale {
			return nil
		}
		return err
	}, func() {
		p.share.Spend(bytes)
		switch {
		case at.Base < p.low():
			dropped()
		case stale:
			p.end(errInterrupted)
		default:
			next()
		}
	})
}

// yieldsToSlowReplica reports whether the pass must end, because a replica could not take its writes too. If the pass waited
// instead, it would keep the turn from the other partitions of the node.
func (p *cleaning) yieldsToSlowReplica() bool {
	if p.restarted {
		return false
	}
	return p.g.replica.Flow.Limited() && p.check() == nil && p.cfg.Space.Level() == space.Ample &&
		p.g.cleaning.wait.continues(p.term, p.host.Now(), p.machine.Store().Bytes())
}

// awaitsBudget reports whether the next step must wait for the budget of the node. A pass reads a partition
// three times, so within the budget it may fall behind the producers. It must not let them fill the disk.
func (p *cleaning) awaitsBudget() bool {
	return !p.share.Ready() && p.check() == nil && p.machine.Store().Bytes() < 2*p.size && p.cfg.Space.Level() == space.Ample
}

// pauseUntil calls next when the pass has that age in ticks, or as soon as it must end.
func (p *cleaning) pauseUntil(ticks int, next func()) {
	if p.ticks < ticks && p.check() == nil {
		p.parked = func() { p.pauseUntil(ticks, next) }
		return
	}
	next()
}

func (p *cleaning) tick() {
	p.ticks++
	if step := p.parked; step != nil {
		p.parked = nil
		step()
	}
}

func (p *cleaning) mark() {
	if p.marker == nil {
		cfg := p.shortPassConfig()
		if p.lane.long {
			cfg.Memory, cfg.Spill = p.cfg.CleanerMemory, layout.ShardSpill(p.cfg.Shard)
		}
		p.marker = compaction.NewMarker(p.work, cfg)
	}
	if at, ok := p.marker.Next(p.low()); ok {
		p.read(at, func(x *segment.Scanner) (uint64, error) {
			before := p.marker.Bytes()
			err := p.marker.Read(x)
			return p.marker.Bytes() - before, err
		}, p.mark, p.mark)
		return
	}
	complete := false
	p.do(func() (err error) {
		complete, err = p.marker.Merge()
		return err
	}, func() {
		if !complete {
			p.mark()
			return
		}
		p.stats.BytesRead += p.marker.Bytes()
		p.beginRewrites()
	})
}

// beginRewrites first restarts the retention of tombstones if a review may remove their values, because it can end halfway. A
// repetition can then remove only the values, so this one must not end for being long, nor yield.
func (p *cleaning) beginRewrites() {
	switch {
	case !p.marker.FoundSuperseded() || p.marker.NextRun(0) == nil:
		p.rewriteFrom(0)
	case !p.lane.long:
		p.end(errNotShort)
	default:
		p.commit(partition.OpCleaned, p.work.Done(true).Append(nil), func() {
			p.restarted = true
			p.machine.KeepReviewDue()
			p.rewriteFrom(0)
		})
	}
}

func (p *cleaning) commit(operation uint8, body []byte, next func()) {
	p.propose([]vsr.Request{{Operation: operation, Body: body}}, func(_ vsr.Op, err error) {
		if err != nil {
			p.end(err)
		} else {
			next()
		}
	})
}

// rewriteFrom begins the first run at or after an offset. After the last one it records the end of the pass.
func (p *cleaning) rewriteFrom(offset uint64) {
	run := p.marker.NextRun(max(offset, p.low()))
	if p.run = run; run == nil {
		p.propose(p.results(), func(_ vsr.Op, err error) {
			if err == nil {
				p.stats.Keyless += p.marker.Keyless
				p.work.Completed(p.machine, p.removed, p.retention.limitsOf(p.g).Uptime)
			}
			p.end(err)
		})
		return
	}
	begin := run.Begin()
	p.propose([]vsr.Request{{Operation: partition.OpRewrite, Body: begin.Append(nil)}}, func(edition vsr.Op, err error) {
		p.rewrite(run, begin.Base, edition, err)
	})
}

// results returns the ops that record the end of the pass.
func (p *cleaning) results() (ops []vsr.Request) {
	if len(p.work.Aborted) > 0 {
		ops = append(ops, vsr.Request{Operation: partition.OpAbortedRemoved, Body: p.marker.AbortedRemoved().Append(nil)})
	}
	if p.work.Kind.RemovesByKey() {
		ops = append(ops, vsr.Request{Operation: partition.OpCleaned, Body: p.work.Done(p.marker.Tombstones).Append(nil)})
	}
	return ops
}

// rewrite continues a run whose first offset is base, given the result of its last ops.
func (p *cleaning) rewrite(run *compaction.Run, base uint64, edition vsr.Op, err error) {
	at, more := run.Next()
	switch {
	case err == nil && !more:
		p.stats.BytesRead, p.stats.Removed = p.stats.BytesRead+run.Bytes(), p.stats.Removed+run.Removed()
		p.removed += run.Removed()
		p.rewriteFrom(run.End())
	case base < p.low() && p.check() == nil:
		p.rewriteFrom(base)
	case errors.Is(err, errPinned) && p.work.Pins != nil && p.work.Kind != partition.Thins: // Workers in one run must not stop the others.
		p.marker.Leave(base, run.End())
		p.commit(partition.OpRewrite, partition.Rewrite{}.Append(nil), func() { p.rewriteFrom(run.End()) })
	case err != nil:
		p.end(err)
	default:
		var records []batch.Batch
		p.read(at, func(x *segment.Scanner) (bytes uint64, err error) {
			before := run.Bytes()
			records, err = run.Read(x)
			for _, b := range records {
				bytes += 2 * uint64(len(b)) // for the log and for the segment
			}
			return bytes + run.Bytes() - before, err
		}, func() {
			requests := make([]vsr.Request, len(records))
			for i, b := range records {
				requests[i] = vsr.Request{Operation: partition.OpRewritten, Offset: uint64(edition), Body: b}
				p.stats.BytesWritten += uint64(len(b))
			}
			p.propose(requests, func(_ vsr.Op, err error) { p.rewrite(run, base, edition, err) })
		}, func() { p.rewriteFrom(base) })
	}
}

// propose commits some ops in order, and calls done with the last one. After an error it proposes no more, and calls
// done when the others have ended.
func (p *cleaning) propose(requests []vsr.Request, done func(last vsr.Op, err error)) {
	var (
		inFlight int
		last     vsr.Op
		failure  error
		fill     func()
	)
	over := func(err error) {
		if inFlight--; failure == nil {
			failure = err
		}
		fill()
	}
	fill = func() {
		if failure == nil && len(requests) > 0 {
			failure = p.check()
		}
		for ; failure == nil && len(requests) > 0 && inFlight < rewrittenInFlight; requests = requests[1:] {
			inFlight++
			p.enqueue(requests[0], &last, over)
		}
		if inFlight == 0 {
			done(last, failure)
		}
	}
	fill()
}

// enqueue queues an op even if the queue is full, because a busy partition needs compaction most.
func (p *cleaning) enqueue(req vsr.Request, applied *vsr.Op, over func(error)) {
	record := batch.Batch(req.Body)
	swaps := req.Operation == partition.OpRewritten && record.BaseOffset()+uint64(record.MessageCount()) == p.run.End()
	p.g.takeOver()
	p.groups.push(p.g, queuedRequest{
		kind: bulkRequest, afterPins: swaps || req.Operation == partition.OpCleaned,
		admit: func(ts uint64) (vsr.Request, bool) {
			if err := p.check(); err != nil {
				over(err)
				return vsr.Request{}, false
			}
			if swaps && p.machine.MayPin() && !p.work.MaySwap(p.machine, p.retention.currentRule(p.g), p.run.Begin().Base, p.run.End()) {
				over(errPinned)
				return vsr.Request{}, false
			}
			if swaps && p.run.Removed() > 0 && p.work.OvertakesScans(p.machine, p.retention.limitsOf(p.g), p.run.End()) {
				p.retention.warnOfOvertaking(p.g, &p.g.limits.overtakenScans, "compaction overtakes a queue that is full or far behind, which misses superseded messages even if they have a time of delivery; find it with galgo queue list, and add workers, or raise compaction_min_lag")
			}
			req.Timestamp = ts
			return req, true
		},
		done: func(prepare *vsr.Prepare, r partition.Result) {
			if *applied = prepare.Op; r.Code != galgo.CodeOK {
				over(errInterrupted)
			} else {
				over(nil)
			}
		},
		refuse: func(galgo.Code) { over(errInterrupted) },
	})
}
