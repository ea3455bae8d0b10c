package meta

import (
	"sync/atomic"

	"galgo/internal/replica"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
)

// unsavedPromise is a view state that is in the log, but not yet in the superblock.
type unsavedPromise struct {
	state vsr.State
	done  func()
}

// promiseKeeper makes the view state of the metadata replica durable, in the log and in the superblock.
type promiseKeeper struct {
	writer   *replica.LogWriter
	super    *superblockWriter
	shard    *Shard
	unproven atomic.Bool // promise.Unproven, for other goroutines

	promise replica.Promise // as last passed to the log
	unsaved []unsavedPromise
}

// persist makes a view state durable. It writes the log first, which orders the state with the
// other records, and then the superblock. Operators read the superblock, and recovery compares it
// with the log to detect a lost end of the log.
func (k *promiseKeeper) persist(p replica.Promise, core *vsr.Core, done func()) {
	s := p.State
	if k.promise.Doubt == vsr.DoubtAll && s.Doubt != vsr.DoubtAll {
		// This replacement disk has caught up with a view. The previous disk cannot have voted in
		// any group that is created after the current head.
		k.promise.Replaced = core.Head()
		k.updateReplaced(core.CommitMin())
	}
	k.promise.State, k.promise.MemberID, k.promise.Membership = s, p.MemberID, p.Membership
	k.writer.Append(k.promise.Record(vsr.MetadataGroup), true, func() {
		k.unsaved = append(k.unsaved, unsavedPromise{s, done})
		k.savePromise()
	})
}

// persistReplaced writes Promise.Revision to the log as soon as it is known.
func (k *promiseKeeper) persistReplaced(applied vsr.Op) {
	if k.updateReplaced(applied) {
		k.writer.Append(k.promise.Record(vsr.MetadataGroup), true, nil)
	}
}

// updateReplaced sets Promise.Revision once the op Promise.Replaced has been applied. It reports
// whether it changed the promise.
func (k *promiseKeeper) updateReplaced(applied vsr.Op) (changed bool) {
	if k.promise.Replaced == 0 || k.promise.Revision != 0 || applied < k.promise.Replaced {
		return false
	}
	view, cfg := k.shard.View(), &k.shard.cfg
	err := cfg.Owner.CheckInherited(view, k.promise.Replaced)
	if err != nil {
		cfg.Fail(err)
		return false
	}
	k.promise.Revision = view.Revision() + 1
	k.unproven.Store(false)
	return true
}

// savePromise copies view states from the log to the superblock. After a failure, a later tick
// retries.
func (k *promiseKeeper) savePromise() {
	if len(k.unsaved) == 0 || k.super.backoff.Waiting() {
		return
	}
	u := k.unsaved[0]
	k.unsaved = k.unsaved[1:]
	k.super.update(func(s *superblock.State) {
		s.Epoch, s.View, s.LogView = uint32(u.state.Epoch), uint32(u.state.View), uint32(u.state.LogView)
	}, func(err error) {
		if k.super.noteResult(err) {
			u.done()
		} else {
			k.unsaved = append([]unsavedPromise{u}, k.unsaved...)
		}
		k.savePromise()
	})
}

// Unproven reports whether the disk may have taken the id of a lost one, and has not yet passed shard.Disk.CheckInherited.
// Any goroutine may call it.
func (m *Shard) Unproven() bool { return m.cfg.Founders == 2 && m.promises.unproven.Load() }

// Doubts reports whether the node's previous disk may have voted in a group. created is the
// metadata revision that created the group.
func (m *Shard) Doubts(created uint64) bool {
	return m.promises.promise.Doubts(created)
}
