package restore

import (
	"context"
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
// It reads ahead, and waits for a store that is away.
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
	for e := range t.extents(from) {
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
			read.blocks, read.err = r.readExtent(ctx, e)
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

// readExtent reads an extent once the disk has room for all that is being read, and retries what is not permanent.
func (r importRun) readExtent(ctx context.Context, e taskExtent) (blocks [][]byte, err error) {
	var retry clock.Backoff
	for {
		if err = r.Local.CheckImportSpace(readBytesMax); err == nil {
			err = e.source.Series.ConfirmAbsence(ctx, func() (err error) {
				blocks, err = e.source.Series.ReadExtent(ctx, e.source.Partition, e.Extent)
				return err
			})
		}
		if err == nil || archive.IsPermanent(err) {
			return blocks, err
		}
		if ctx.Err() != nil || !r.pause(ctx, &retry, err) {
			return nil, context.Cause(ctx)
		}
	}
}
