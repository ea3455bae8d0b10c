package restore

import (
	"context"
	"fmt"
	"iter"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/sys/clock"
)

// readsMax bounds the extents that one partition reads ahead. A quiet partition has a small one for each backup.
const readsMax = 8

// extentRead is a read from the store.
type extentRead struct {
	taskExtent
	done   chan struct{}
	blocks [][]byte
	err    error
}

// readExtents passes the extents of a task from an offset on to visit, in order, until that returns false or an error.
// It reads ahead, and waits for a store that is away. An upload that is to be adopted has no blocks.
func (r importRun) readExtents(ctx context.Context, t *Task, from uint64, visit func(taskExtent, [][]byte) (more bool, _ error)) error {
	ctx, cancel := context.WithCancel(ctx)
	group, _ := clock.NewGroup(ctx, r.Clock, readsMax)
	var reads []*extentRead
	defer func() {
		cancel()
		_ = group.Wait() // The reads keep their errors.
		for _, read := range reads {
			r.reading.Release(read.Length)
		}
	}()
	visitOldest := func() (more bool, err error) {
		read := reads[0]
		if !r.Clock.Wait(ctx, read.done, time.Time{}) {
			return false, context.Cause(ctx)
		}
		reads[0], reads = nil, reads[1:]
		defer r.reading.Release(read.Length)
		if read.err != nil {
			return false, read.err
		}
		return visit(read.taskExtent, read.blocks)
	}
	for e, err := range r.steps(ctx, t, from) {
		if err != nil {
			return err
		}
		// To wait for the budget while holding some of it could deadlock.
		for len(reads) == readsMax || len(reads) > 0 && !r.reading.TryAcquire(e.Length) {
			if more, err := visitOldest(); !more {
				return err
			}
		}
		if len(reads) == 0 {
			if err := r.reading.Acquire(ctx, e.Length); err != nil {
				return err
			}
		}
		read := &extentRead{taskExtent: e, done: make(chan struct{})}
		reads = append(reads, read)
		group.Go(func() error {
			defer close(read.done)
			read.blocks, read.err = r.readExtent(ctx, t, e)
			return nil
		})
	}
	for len(reads) > 0 {
		if more, err := visitOldest(); !more {
			return err
		}
	}
	return nil
}

// steps yields the extents of a task for a partition that ends at an offset, with the pieces in the place of each upload that
// is not adopted.
func (r importRun) steps(ctx context.Context, t *Task, end uint64) iter.Seq2[taskExtent, error] {
	return func(yield func(taskExtent, error) bool) {
		for e := range t.extents(end) {
			parts := []taskExtent{e}
			if e.isUpload() && !(t.isAdoptable(e, end) && t.adopter.allows(ctx)) {
				err := r.persist(ctx, e.source.Series, func() (err error) {
					parts, err = e.pieces(ctx, max(end, t.start().Partition.First))
					return err
				})
				if err != nil {
					yield(e, err)
					return
				}
			}
			for _, part := range parts {
				if !yield(part, nil) {
					return
				}
			}
			end = e.Next
		}
	}
}

// readExtent reads an extent once the disk has room for all that is being read.
func (r importRun) readExtent(ctx context.Context, t *Task, e taskExtent) (blocks [][]byte, err error) {
	if e.isUpload() {
		return nil, nil
	}
	err = r.persist(ctx, e.source.Series, func() (err error) {
		if err = r.Local.CheckImportSpace(readBytesMax); err == nil {
			blocks, err = e.read(ctx)
		} else if t.ownSeries != nil {
			if _, refusal := t.ownSeries(ctx); refusal != nil {
				err = fmt.Errorf("%w, and local_retention makes no room until this node can write to store.url: %v", err, refusal)
			}
		}
		return err
	})
	return blocks, err
}

// persist retries a read until it succeeds, or its error is permanent.
func (r importRun) persist(ctx context.Context, series *archive.Series, read func() error) error {
	var retry clock.Backoff
	for {
		err := series.ConfirmAbsence(ctx, read)
		if err == nil || archive.IsPermanent(err) {
			return err
		}
		if ctx.Err() != nil || !r.pause(ctx, &retry, err) {
			return context.Cause(ctx)
		}
	}
}
