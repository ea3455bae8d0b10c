package data

import "galgo/internal/replica/sched"

// Eraser replaces all files of the WAL with a new one. That removes the last copies of deleted messages, and gives back
// the space of a WAL that has grown.
type Eraser struct {
	*env
	ckpt  *checkpointer
	after int // see Config.EraseAfter

	waiting   bool // messages may have been deleted since the last erasure began
	passes    int  // of retention, since then
	inherited bool // the WAL has records of an earlier process, and no erasure has begun

	shrinkAt int64 // the value of checkpointer.total from which a full disk causes another erasure
	erasing  bool  // expired files may be left
	busy     bool  // a job is running
}

func (e *Eraser) noteDeleted() { e.waiting = true }

// noteDropped has the messages that an op may have deleted removed from the segment files and from the WAL.
func (e *Eraser) noteDropped(g *dataGroup) {
	e.ckpt.noteDropped(g)
	e.noteDeleted()
}

// pass is called with each pass of retention. It also repeats an erasure that has failed, or that had to leave files with
// ops that were still needed.
func (e *Eraser) pass() {
	if e.waiting && e.after > 0 {
		if e.passes++; e.passes >= e.after {
			e.begin()
		}
	}
	e.resume()
}

// EraseInherited makes the next pass erase the files of the previous process, unless that has been done. Nothing says how
// long their deleted messages have waited, and to count from each start would let restarts keep them for ever.
func (e *Eraser) EraseInherited() {
	if e.inherited {
		e.passes = e.after
	}
}

// NoteFullDisk makes the shard give up the space that it holds only to be fast. Call it regularly while the disk is full.
func (e *Eraser) NoteFullDisk() {
	if e.ckpt.total >= e.shrinkAt {
		e.begin()
		e.resume()
	}
}

func (e *Eraser) begin() {
	if e.busy || e.groups.recovering { // The caller comes again.
		return
	}
	e.log.ExpireFiles()
	e.waiting, e.inherited, e.passes, e.erasing = false, false, 0, true
	e.shrinkAt = e.ckpt.total + e.ckpt.walFileSize
}

func (e *Eraser) resume() {
	if !e.erasing || e.busy {
		return
	}
	var left bool
	e.run(sched.QueueLog, func() error { left = e.log.HasExpired(); return nil }, func() {
		if e.erasing = left; left {
			e.removeSpares()
		}
	})
}

func (e *Eraser) removeSpares() {
	var removed bool
	e.run(sched.QueueLog, func() (err error) { removed, err = e.log.RemoveExpiredSpare(); return err }, func() {
		if removed {
			e.removeSpares()
			return
		}
		// One spare becomes the current file. A start after a crash needs the other, in case the disk is full by then.
		var failed error
		e.run(sched.QueueCheckpoint, func() error { failed = e.log.EnsureSpare(2); return failed }, func() {
			if failed != nil {
				e.ckpt.force()
			} else {
				e.run(sched.QueueLog, e.log.LeaveExpired, e.ckpt.force)
			}
		})
	})
}

// run goes on after a failure, because each step is of use without the others.
func (e *Eraser) run(queue sched.Queue, job func() error, next func()) {
	e.busy = true
	e.exec.Go(queue, job, func(err error) {
		e.busy = false
		e.writer.CheckPoisoned(err)
		next()
	})
}
