package importer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
	"galgo/internal/sys/buffer"
)

const (
	// fetchWait is how long the source holds a fetch for which it has no records.
	fetchWait = 400 * time.Millisecond
	// A fetch that has taken all records is followed by a pause. Without it each send at the source would cost a request that
	// names all partitions, and an op.
	paceMin          = 20 * time.Millisecond
	pacePerPartition = 50 * time.Microsecond
	paceMax          = 400 * time.Millisecond
)

// fetcher makes the fetches from one broker, one at a time, and proposes their records.
type fetcher struct {
	*Importer
	broker  int32
	running atomic.Bool
	idle    bool // as Importer.Run has last seen it

	copier     records.Copier
	asked      time.Time                       // when the fetch began
	retentions map[string]uint64               // of tombstones, by topic, as read after its response
	served     []source.Partition              // those with records in the response
	ends       map[source.Partition]source.End // of these, as read after it
	hasWaited  bool                            // for their prerequisites
	lacking    error                           // the result of that
}

func (f *fetcher) fetch(ctx context.Context, req source.FetchRequest, copies []*partitionCopy) {
	req.Positions = make([]source.Position, len(copies))
	for i, c := range copies {
		req.Positions[i] = c.position()
	}
	full := f.o.Local.CheckImportSpace(uint64(req.Bytes))
	if full != nil { // Retention needs the first offsets to free space.
		req.Bytes = 1
	}
	f.asked, f.retentions = f.o.Clock.Now(), map[string]uint64{}
	fetched, err := f.o.Source.Fetch(ctx, req)
	if errors.Is(err, source.ErrThrottled) {
		f.throttledAt.Store(f.asked.UnixNano())
		f.o.Clock.Wait(ctx, nil, f.asked.Add(paceMin))
		return
	}
	f.served, f.ends, f.hasWaited = nil, nil, false
	for i := range fetched {
		if len(fetched[i].Records) > 0 {
			f.served = append(f.served, copies[i].name)
		}
	}
	more := false
	for i := 0; i < len(copies) && ctx.Err() == nil; i++ {
		c, got := copies[i], source.Fetched{Err: err}
		if err == nil {
			got = fetched[i]
		}
		before := c.Next
		if err := f.take(ctx, c, &got, full); err != nil {
			c.fail(f.o.Clock.Now(), err)
		} else if c.Next > before {
			c.turn, more = f.turns.Add(1), true
		}
	}
	f.copier.Reset(nil, nil, records.Target{})
	if !more || !isAnyBehind(copies, fetched) {
		f.o.Clock.Wait(ctx, nil, f.asked.Add(min(paceMin+time.Duration(len(copies))*pacePerPartition, paceMax)))
	}
}

func isAnyBehind(copies []*partitionCopy, fetched []source.Fetched) bool {
	for i, c := range copies {
		if fetched[i].Err == nil && c.base+c.Next < fetched[i].Stable {
			return true
		}
	}
	return false
}

// take handles the result of one partition. full says why the disk takes no records, or is nil.
func (f *fetcher) take(ctx context.Context, c *partitionCopy, got *source.Fetched, full error) error {
	end := c.base + c.Next
	if got.Err == nil {
		c.report(func(p *Progress) { p.Confirmed = f.asked })
	}
	switch {
	case errors.Is(got.Err, source.ErrTruncated) && c.hasBegun():
		return f.halt(ctx, c, mirrors.Stop{Reason: mirrors.Truncated})
	case got.Err != nil:
		f.directory.outdated.Notify()
		c.valid.CompareAndSwap(true, c.hasBegun()) // Otherwise its start may no longer exist.
		return got.Err
	case got.First > end && !metadata.InOneOffsetEpoch(end, got.First):
		return f.halt(ctx, c, mirrors.Stop{Reason: mirrors.Purged, To: got.First})
	case got.First > end:
		return f.passDeleted(ctx, c, got.First)
	}
	first, stable := got.First-min(got.First, c.base), max(got.Stable, end)-c.base
	c.sourceEnd = max(c.sourceEnd, stable)
	f.o.Local.HoldFrom(c.group, first)
	c.report(func(p *Progress) {
		p.Measured, p.SourceFirst, p.SourceEnd = true, first, stable
		p.Thinned, p.ThinnedAt = got.Thinned-min(got.Thinned, c.base), got.ThinnedAt
	})
	switch behind := stable > c.Next; {
	case full != nil && behind:
		return full
	case len(got.Records) == 0:
		if c.succeed(); behind && !c.hasBegun() { // Until its turn comes, retention at the source may move its start.
			return nil
		}
	}
	if !c.hasBegun() && c.Source.ThinnedAt != got.ThinnedAt { // It does not miss what was gone before it began.
		c.acceptThinning(got)
		if got.Thinned > end { // These records may be older than that time, and the next are not.
			return nil
		}
	}
	if !c.hasBegun() || c.Next == c.Source.Start { // It has no value whose tombstone it could miss.
		c.freshness = freshness{at: micros(f.asked), retention: c.rules.Load().tombstoneRetention}
	}
	if err := f.importRecords(ctx, c, got); err != nil || c.stop != nil {
		return err
	}
	return f.noteCurrent(ctx, c, got, stable)
}

// passDeleted handles a source whose first offset is above the end of the copy.
func (f *fetcher) passDeleted(ctx context.Context, c *partitionCopy, first uint64) error {
	c.sourceEnd = max(c.sourceEnd, first-c.base)
	deleteBelow := c.toDelete()
	switch {
	case !c.hasBegun():
		c.Next = first - c.base
		return nil
	case c.mayPassExpired(first):
	case c.rules.Load().repartition:
		return f.halt(ctx, c, mirrors.Stop{Reason: mirrors.Expired, To: first, AcceptedAt: micros(f.asked)})
	case c.wasComplete():
		return f.halt(ctx, c, mirrors.Stop{Reason: mirrors.Expired, To: first})
	default:
		// A first copy starts in the segment that its source deletes next. Without its records so far it has merely begun later.
		deleteBelow = c.Deletable(c.Next)
	}
	err := f.storeAndDelete(ctx, c, source.NoEpoch, deleteBelow) // The last epoch may have ended among the deleted offsets.
	if err != nil {
		return err
	}
	return f.importRun(ctx, c, records.Skip(f.targetOf(c), first-c.base))
}

func (f *fetcher) targetOf(c *partitionCopy) records.Target {
	to := records.Target{
		Partition: uint32(c.name.Index), EpochBase: c.base, Next: c.Next, Time: c.Time,
		Now: micros(f.o.Clock.Now()), Seed: f.o.Random(), Limit: f.o.BatchMax,
	}
	if f.o.Compress != nil {
		to.Compress = func(b []byte) []byte { return f.o.Compress(c.group, b) }
	}
	return to
}

// tooLargeAdvice has the size of the batch only if that is the cause. A compressed one does not tell what it would take.
func (f *fetcher) tooLargeAdvice() string {
	const limits = "; a node takes up to message_bus.max_message_size, and a sixteenth of its memory"
	size := f.copier.NextSize()
	if size <= f.o.BatchMax {
		return limits
	}
	return fmt.Sprintf("%s; the batch has %d bytes, and needs at least %d MiB of memory", limits, size, buffer.MebibytesFor(size))
}

func (f *fetcher) importRecords(ctx context.Context, c *partitionCopy, got *source.Fetched) error {
	if len(got.Records) == 0 {
		return nil
	}
	f.o.Count(len(got.Records))
	if err := f.limiter.Wait(ctx, len(got.Records)); err != nil {
		return err
	}
	if LacksKeyNotes(f.o.View(), c.group, got.Keys) {
		return errors.New("records of Iggy's SDKs wait until the configs of their topic are copied")
	}
	wasEmpty := !c.hasBegun() || c.Next == c.Source.Start
	for f.copier.Reset(got.Records, got.Aborted, f.targetOf(c)); c.valid.Load(); {
		run, err := f.copier.Next()
		switch {
		case errors.Is(err, records.ErrCorrupt): // The next response may be whole.
			return fmt.Errorf("at offset %d: %w", c.base+c.Next, err)
		case errors.Is(err, records.ErrTooLarge):
			return f.halt(ctx, c, mirrors.Stop{Reason: mirrors.Unreadable, Detail: err.Error() + f.tooLargeAdvice()})
		case err != nil:
			return f.halt(ctx, c, mirrors.Stop{Reason: mirrors.Unreadable, Detail: err.Error()})
		case len(run.Batches) == 0:
			return nil
		case run.Holes:
			if err := f.checkHoles(ctx, c, got, c.base+run.Next, wasEmpty); err != nil || c.stop != nil {
				return err
			}
		}
		err = f.awaitReady(ctx, c, got, c.base+run.Next)
		if err != nil {
			return err
		}
		epoch := got.Epoch
		if epoch == source.NoEpoch {
			epoch = int64(run.Epoch)
		}
		if !c.hasBegun() || epoch != c.Source.Epoch {
			if err := f.store(ctx, c, epoch); err != nil {
				return err
			}
		}
		if err := f.importRun(ctx, c, run); err != nil {
			return err
		}
	}
	return nil
}

// awaitReady returns when the records below an offset have their prerequisites (M10). One wait serves all that the source had at the
// response, so a backlog waits once.
func (f *fetcher) awaitReady(ctx context.Context, c *partitionCopy, got *source.Fetched, below uint64) error {
	if c.ready.leader == c.leader && below <= c.ready.below {
		return nil
	}
	if !f.hasWaited {
		f.hasWaited, f.lacking = true, f.o.AwaitPrerequisites(ctx)
	}
	if f.lacking == nil {
		c.ready = readyRecords{c.leader, got.Stable}
	}
	return f.lacking
}

// checkHoles stops a copy that must not pass the absent offsets between its end and another.
func (f *fetcher) checkHoles(ctx context.Context, c *partitionCopy, got *source.Fetched, to uint64, wasEmpty bool) error {
	if to > got.Stable { // No checksum covers the offset of a batch.
		return fmt.Errorf("the source has sent a batch that ends at offset %d, beyond its own end at %d; if that lasts, check its disk", to, got.Stable)
	}
	if err := f.checkThinning(ctx, c, got); err != nil || c.stop != nil || wasEmpty {
		return err
	}
	return f.checkTombstones(ctx, c, got.Stable)
}

// checkThinning stops a copy whose next records retention may have removed at the source. While a queue there pins an old message,
// the first offset does not show that.
func (f *fetcher) checkThinning(ctx context.Context, c *partitionCopy, got *source.Fetched) error {
	if got.Thinned <= c.base+c.Next || got.ThinnedAt <= c.Source.ThinnedAt {
		return nil
	}
	isHarmless := !c.wasComplete() && c.rules.Load().tombstoneRetention == galgo.Never // No tombstone is among them.
	if !isHarmless && !c.mayPassExpired(got.Thinned) {
		return f.halt(ctx, c, mirrors.Stop{Reason: mirrors.Expired, To: got.Thinned})
	}
	c.acceptThinning(got)
	return f.store(ctx, c, c.position().Epoch)
}

// acceptThinning lets the copy go on without what retention has removed at the source. The next store records that.
func (c *partitionCopy) acceptThinning(got *source.Fetched) {
	c.Source.ThinnedAt = got.ThinnedAt
	if got.Thinned > c.base+c.Next {
		c.thinned = got.Thinned - c.base
	}
}

// mayPassExpired reports whether an administrator has accepted the loss of the records from the end of the copy up to an offset.
// While the copy has not moved, that covers what the source has removed since the stop, or nobody would be quick enough.
func (c *partitionCopy) mayPassExpired(to uint64) bool {
	a := c.accepted
	return a != nil && a.Reason == mirrors.Expired && (a.Offset == c.base+c.Next || to <= a.To)
}

// checkTombstones stops a copy if one of the offsets that the source lacks may have been a tombstone that it needs.
func (f *fetcher) checkTombstones(ctx context.Context, c *partitionCopy, stable uint64) (err error) {
	retention, known := f.retentions[c.name.Topic]
	if !known {
		if retention, err = tombstoneRetentionAt(ctx, f.o.Source, c.name.Topic); err != nil {
			return err
		}
		f.retentions[c.name.Topic] = retention
	}
	if c.freshness.observe(retention); c.freshness.mayMissTombstones(micros(f.o.Clock.Now())) && !c.excusesLossSince(c.freshness.at) {
		return f.halt(ctx, c, mirrors.Stop{Reason: mirrors.Tombstones})
	}
	// Policy and retention may have been different between any two looks at them, so only a comparison can tell (M24).
	if c.accepted != nil && (c.accepted.Reason != mirrors.Unverified || c.base+c.Next < c.accepted.To) {
		return nil
	}
	if overtaken, err := f.mayBeOvertaken(ctx, c); err != nil || !overtaken {
		return err
	}
	return f.halt(ctx, c, mirrors.Stop{Reason: mirrors.Unverified, To: stable, AcceptedAt: micros(f.asked)})
}

// mayBeOvertaken reports whether compaction can explain an absent offset. galgo also leaves out its gaps and aborted records.
func (f *fetcher) mayBeOvertaken(ctx context.Context, c *partitionCopy) (bool, error) {
	if !f.o.Mirror.IsGalgo {
		return true, nil
	}
	if f.ends == nil {
		ends, err := f.o.Source.Ends(ctx, f.served, 0)
		f.ends = make(map[source.Partition]source.End, len(f.served))
		for i, p := range f.served {
			if f.ends[p] = (source.End{Offset: source.Offset{Err: err}}); err == nil {
				f.ends[p] = ends[i]
			}
		}
	}
	end := f.ends[c.name]
	return end.Cleaned > c.base+c.Next, end.Err
}

// excusesLossSince reports whether an administrator has accepted a loss after a time. That holds until the copy has caught up.
func (c *partitionCopy) excusesLossSince(at uint64) bool {
	return c.accepted != nil && c.accepted.Reason != mirrors.Unverified && c.accepted.AcceptedAt > at
}

func (f *fetcher) noteCurrent(ctx context.Context, c *partitionCopy, got *source.Fetched, stable uint64) error {
	before := c.freshness.at
	c.freshness.advance(stable, micros(f.asked), c.Next, c.rules.Load().tombstoneRetention)
	if c.freshness.at != before || c.Next >= stable {
		c.report(func(p *Progress) { p.Current = time.UnixMicro(int64(c.freshness.at)) })
	}
	epoch := got.Epoch
	if epoch == source.NoEpoch && c.hasBegun() {
		epoch = c.Source.Epoch
	}
	excuseEnded := c.excusesLossSince(c.Source.Current) && !c.excusesLossSince(c.freshness.at)
	beyondGap := c.sourceEnd > max(c.Source.End, c.Next)+partition.GapMin/2 // The gap after a lost source must pass its end (M14).
	if !c.hasBegun() || epoch != c.Source.Epoch || beyondGap || excuseEnded || c.toDelete() > 0 || c.freshness.differsFrom(&c.Source) {
		return f.store(ctx, c, epoch)
	}
	return nil
}

// halt has a stop recorded once an op has confirmed that the copy ends where this node believes.
func (f *fetcher) halt(ctx context.Context, c *partitionCopy, stop mirrors.Stop) error {
	stop.Group, stop.Offset = c.group, c.base+c.Next
	stop.Detail = strings.ToValidUTF8(stop.Detail[:min(len(stop.Detail), mirrors.DetailMax)], "")
	c.stop = &stop
	return f.store(ctx, c, c.position().Epoch)
}

// store proposes what the next primary must know of the source. The first such op begins the copy.
func (f *fetcher) store(ctx context.Context, c *partitionCopy, epoch int64) error {
	return f.storeAndDelete(ctx, c, epoch, c.toDelete())
}

func (f *fetcher) storeAndDelete(ctx context.Context, c *partitionCopy, epoch int64, below uint64) error {
	next := partition.Source{
		Version: c.Source.Version + 1, Epoch: epoch, Current: c.freshness.at, TombstoneRetention: c.freshness.retention, Start: c.Source.Start, End: c.sourceEnd,
		ThinnedAt: c.Source.ThinnedAt,
	}
	req := partition.ImportRequest{Group: c.group, After: c.Next, DeleteBelow: below, SourceVersion: c.Source.Version, Source: &next}
	if c.thinned > 0 && f.o.View().Level().Has(schema.CopiedLosses) {
		req.Thinned = c.thinned
	}
	if !c.hasBegun() {
		next.Start, req.After = c.Next, 0
	}
	c.Source, c.First = next, max(c.First, below)
	return f.propose(ctx, c, req)
}

func (f *fetcher) importRun(ctx context.Context, c *partitionCopy, run records.Run) error {
	req := partition.ImportRequest{Group: c.group, After: c.Next, SourceVersion: c.Source.Version, Batches: run.Batches}
	c.Next, c.Time = run.Next, run.Time
	return f.propose(ctx, c, req)
}

// propose does not wait for the result. If the request fails, so do those behind it.
func (im *Importer) propose(ctx context.Context, c *partitionCopy, req partition.ImportRequest) error {
	size, end := int64(max(len(req.Batches), requestBytesMin)), c.Next
	if err := im.proposed.Acquire(ctx, uint64(size)); err != nil {
		return err
	}
	c.inFlight.Add(size)
	im.o.Local.Import(req, func(err error) {
		if err == nil {
			c.succeed()
			c.report(func(p *Progress) { p.End = end })
		} else if c.valid.Swap(false) {
			c.noteFailure(im.o.Clock.Now(), err)
		}
		im.proposed.Release(uint64(size))
		if left := c.inFlight.Add(-size); left <= partitionBytesMax && left+size > partitionBytesMax {
			im.wake.Notify()
		}
	})
	return nil
}

func micros(t time.Time) uint64 { return uint64(t.UnixMicro()) }
