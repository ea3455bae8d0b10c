package meta

import (
	"fmt"

	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/superblock"
)

// superblockWriter writes the node's superblock, one write at a time. Updates that arrive during a
// write are batched into the next one.
type superblockWriter struct {
	store superblock.Store
	exec  sched.Executor
	note  func(msg string, args ...any)
	fail  func(error)

	backoff sched.Backoff    // of the writes that are passed to noteResult
	state   superblock.State // as last written
	waiting []superblockUpdate
	busy    bool
}

type superblockUpdate struct {
	change func(*superblock.State)
	done   func(error)
}

// update makes a change durable and calls done on the event loop. If the write fails, none of the
// updates in its batch takes effect.
func (w *superblockWriter) update(change func(*superblock.State), done func(error)) {
	w.waiting = append(w.waiting, superblockUpdate{change, done})
	w.flush()
}

func (w *superblockWriter) flush() {
	if w.busy || len(w.waiting) == 0 {
		return
	}
	w.busy = true
	batch, next := w.waiting, w.state
	w.waiting = nil
	for _, u := range batch {
		u.change(&next)
	}
	w.exec.Go(sched.QueueCheckpoint, func() error { return w.store.Write(next.Append(nil)) }, func(err error) {
		w.busy = false
		if err == nil {
			w.state = next
		}
		for _, u := range batch {
			u.done(err)
		}
		w.flush()
	})
}

// noteResult handles the result of a superblock write other than a checkpoint's, and reports
// whether it succeeded. If such writes keep failing, it stops the node, because other replicas are
// waiting for its vote.
func (w *superblockWriter) noteResult(err error) bool {
	if err == nil {
		w.backoff.Reset()
		return true
	}
	giveUp := w.backoff.Failed(err)
	if sched.ShouldLog(w.backoff.Failures()) {
		w.note("cannot write the superblock; this node cannot vote in the metadata group until a retry succeeds: check the disk", "attempt", w.backoff.Failures(), "err", err)
	}
	if giveUp {
		w.fail(fmt.Errorf("%w: superblock: %w", shard.ErrCheckpointsFailing, err))
	}
	return false
}
