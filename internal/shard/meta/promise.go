package meta

import (
	"galgo/internal/replica"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
)

// unsavedPromise is a promise that the log has and the superblock still lacks.
type unsavedPromise struct {
	state vsr.State
	done  func()
}

// promiseKeeper makes the view state of the metadata replica durable, in the log and in the superblock.
type promiseKeeper struct {
	writer   *replica.LogWriter
	super    *superblockWriter
	revision func() uint64 // of the applied metadata

	promise replica.Promise // as last passed to the log
	unsaved []unsavedPromise
}

// persist makes the promises of the replica durable: first in the log, which keeps them in
// order with its other records, then in the superblock. An operator reads the superblock, and
// a start compares it with the log to notice that the end of the log is lost.
func (k *promiseKeeper) persist(s vsr.State, core *vsr.Core, done func()) {
	if k.promise.Doubt == vsr.DoubtAll && s.Doubt != vsr.DoubtAll {
		// This disk now has the log of a view: the disk before it took part in no group
		// that is created from here on.
		k.promise.Replaced = core.Head()
		k.updateReplaced(core.CommitMin())
	}
	k.promise.State = s
	k.writer.Append(k.promise.Record(vsr.MetadataGroup), true, func() {
		k.unsaved = append(k.unsaved, unsavedPromise{s, done})
		k.savePromise()
	})
}

// persistReplaced records, as soon as it is known, the revision below which groups may have
// promises of the disk before this one.
func (k *promiseKeeper) persistReplaced(applied vsr.Op) {
	if k.updateReplaced(applied) {
		k.writer.Append(k.promise.Record(vsr.MetadataGroup), true, nil)
	}
}

// updateReplaced puts that revision into the promise; false if it is not known yet, or there
// already.
func (k *promiseKeeper) updateReplaced(applied vsr.Op) (changed bool) {
	if k.promise.Replaced == 0 || k.promise.Revision != 0 || applied < k.promise.Replaced {
		return false
	}
	k.promise.Revision = k.revision() + 1
	return true
}

// savePromise writes to the superblock what the log has of promises. After a failure the next
// ticks try again.
func (k *promiseKeeper) savePromise() {
	if len(k.unsaved) == 0 || k.super.backoff.Waiting() {
		return
	}
	u := k.unsaved[0]
	k.unsaved = k.unsaved[1:]
	k.super.update(func(s *superblock.State) { s.View, s.LogView = uint32(u.state.View), uint32(u.state.LogView) }, func(err error) {
		if k.super.noteResult(err) {
			u.done()
		} else {
			k.unsaved = append([]unsavedPromise{u}, k.unsaved...)
		}
		k.savePromise()
	})
}

// Doubts reports whether the disk that this replica had before may have promised something in
// a group that this revision created.
func (m *Shard) Doubts(created uint64) bool {
	return m.promises.promise.Doubts(created)
}
