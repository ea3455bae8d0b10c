package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// Limits of the imports on one node.
const (
	// importsMax bounds the partitions that are imported at a time. Small ones mostly wait for the store and for commits.
	importsMax = 32
	// readBytesMax bounds the bytes that were requested from the store and are not proposed yet.
	readBytesMax = 64 << 20
	// proposedBytesMax bounds the bytes that are proposed and not committed. A producer's send waits behind no more.
	proposedBytesMax = 8 << 20
)

// lookInterval is how often Run looks for the partitions that this node has come to lead, or that others have finished.
const lookInterval = 100 * time.Millisecond

// Local is the node's engine.
type Local interface {
	Stats(group uint64) (partition.Snapshot, bool)
	Leads(group uint64) bool
	// Import commits a request, and then calls done, which must not wait. Requests for one group keep their order.
	Import(req partition.ImportRequest, done func(error))
	// CheckImportSpace returns an error unless the disk has room for n more bytes, beside a reserve.
	CheckImportSpace(n uint64) error
}

// ImporterOptions holds the dependencies of an Importer.
type ImporterOptions struct {
	Local Local
	Clock clock.Clock
	Rate  uint64 // bytes per second that it imports; 0 means no limit
	// Memory limits the bytes that are read ahead, unless it is 0. A node's share has no room for two oversize reads, of which the
	// later could take the turn from the earlier.
	Memory uint64
}

// Importer fills new partitions from backups, through their logs. It is safe for concurrent use.
type Importer struct {
	ImporterOptions
	limiter *clock.Limiter
	delay   atomic.Pointer[error]
}

// NewImporter returns an importer. It starts nothing.
func NewImporter(o ImporterOptions) *Importer {
	return &Importer{ImporterOptions: o, limiter: clock.NewLimiter(o.Clock, o.Rate)}
}

// importRun holds what the imports of one call of Run share.
type importRun struct {
	*Importer
	reading, proposed *clock.Semaphore
}

// Run imports the tasks whose primary is this node, also those that it comes to lead. It returns nil once all tasks are
// imported, on the local replica or, without one, on another node. Any other result is the cause of ctx's end, or an error that waiting does not cure.
func (im *Importer) Run(ctx context.Context, tasks []Task) error {
	defer im.delay.Store(nil)
	run := importRun{im, clock.NewSemaphore(im.Clock, im.readAhead()), clock.NewSemaphore(im.Clock, proposedBytesMax)}
	group, groupCtx := clock.NewGroup(ctx, im.Clock, importsMax)
	left, running := make([]int, len(tasks)), make([]atomic.Bool, len(tasks))
	for i := range left {
		left[i] = i
	}
	for {
		if left = slices.DeleteFunc(left, func(i int) bool { return im.isImported(&tasks[i]) }); len(left) == 0 {
			break
		}
		for _, i := range left {
			if groupCtx.Err() == nil && im.Local.Leads(tasks[i].Group) && running[i].CompareAndSwap(false, true) {
				group.Go(func() error {
					defer running[i].Store(false)
					return run.importWhileLeading(groupCtx, &tasks[i])
				})
			}
		}
		if !clock.Sleep(groupCtx, im.Clock, lookInterval) {
			break
		}
	}
	if err := group.Wait(); err != nil || len(left) == 0 {
		return err
	}
	return context.Cause(ctx)
}

// readAhead returns the bytes that may be read before they are imported. The rate limits the imports, so a second's worth
// makes it limit the reads too.
func (im *Importer) readAhead() uint64 {
	return min(cmp.Or(im.Rate, readBytesMax), cmp.Or(im.Memory, readBytesMax), readBytesMax)
}

func (im *Importer) isImported(t *Task) bool {
	s, _ := im.Local.Stats(t.Group)
	return s.Imported
}

// importWhileLeading returns nil when the task is imported, or when another node must go on.
func (r importRun) importWhileLeading(ctx context.Context, t *Task) error {
	var retry clock.Backoff
	for reached := uint64(0); ; {
		s, _ := r.Local.Stats(t.Group)
		if s.Imported || !r.Local.Leads(t.Group) {
			return nil
		}
		if s.EndOffset > reached {
			reached = s.EndOffset
			retry.Reset()
		}
		switch err := r.importFrom(ctx, t, s.EndOffset); {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case isPermanent(err):
			return fmt.Errorf("import %s: %w", t.Name, withAdvice(err))
		default:
			r.pause(ctx, &retry, err)
		}
	}
}

// isPermanent reports whether the error of an import is about the backup or the partition, so that a retry cannot help.
func isPermanent(err error) bool {
	code, _ := galgo.CodeOf(err)
	return archive.IsPermanent(err) || errors.Is(err, errOtherMessages) ||
		code == partition.CodeNotImportable || code == galgo.CodeInvalidFormat || code == galgo.CodeFeatureUnavailable
}

// withAdvice adds the next step to the error of an object that is missing or corrupt.
func withAdvice(err error) error {
	if errors.Is(err, archive.ErrCorrupt) || errors.Is(err, objstore.ErrNotFound) {
		return fmt.Errorf("%w. %s", err, archive.AdviceFor(err.Error()))
	}
	return err
}

const (
	pauseMin = 20 * time.Millisecond
	pauseMax = 10 * time.Second
	// pauseReported is the pause from which Delay reports its cause. A change of primary takes less.
	pauseReported = time.Second
)

// pause waits before the next attempt. It returns false if ctx has ended.
func (im *Importer) pause(ctx context.Context, b *clock.Backoff, cause error) bool {
	pause := b.Next(pauseMin, pauseMax)
	if pause >= pauseReported {
		im.delay.Store(&cause)
	}
	return clock.Sleep(ctx, im.Clock, pause)
}

// Delay returns why this node's imports wait, such as a store that is away or a full disk, or nil if they do not.
func (im *Importer) Delay() error {
	if cause := im.delay.Load(); cause != nil {
		return *cause
	}
	return nil
}

// Progress reads the statistics of the partitions. imported counts the finished tasks.
func (im *Importer) Progress(tasks []Task) (doneBytes, totalBytes uint64, imported int) {
	for i := range tasks {
		size := tasks[i].bytes()
		totalBytes += size
		if s, _ := im.Local.Stats(tasks[i].Group); s.Imported {
			doneBytes, imported = doneBytes+size, imported+1
		} else {
			doneBytes += min(s.SizeBytes, size)
		}
	}
	return doneBytes, totalBytes, imported
}
