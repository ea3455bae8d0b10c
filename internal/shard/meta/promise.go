package meta

import (
	"fmt"

	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
)

// unsavedPromise is a promise that the log has and the superblock still lacks.
type unsavedPromise struct {
	state vsr.State
	done  func()
}

// persist makes the promises of the replica durable: first in the log, which keeps them in
// order with its other records, then in the superblock. An operator reads the superblock, and
// a start compares it with the log to notice that the end of the log is lost.
func (m *Shard) persist(s vsr.State, done func()) {
	if m.promise.Doubt == vsr.DoubtAll && s.Doubt != vsr.DoubtAll {
		// This disk now has the log of a view: the disk before it took part in no group
		// that is created from here on.
		m.promise.Replaced = m.group.Core().Head()
		m.updateReplaced(m.group.Core().CommitMin())
	}
	m.promise.State = s
	m.writer.Append(m.promise.Record(vsr.MetadataGroup), true, func() {
		m.unsavedPromises = append(m.unsavedPromises, unsavedPromise{s, done})
		m.savePromise()
	})
}

// persistReplaced records, as soon as it is known, the revision below which groups may have
// promises of the disk before this one.
func (m *Shard) persistReplaced(applied vsr.Op) {
	if m.updateReplaced(applied) {
		m.writer.Append(m.promise.Record(vsr.MetadataGroup), true, nil)
	}
}

// updateReplaced puts that revision into the promise; false if it is not known yet, or there
// already.
func (m *Shard) updateReplaced(applied vsr.Op) (news bool) {
	if m.promise.Replaced == 0 || m.promise.Revision != 0 || applied < m.promise.Replaced {
		return false
	}
	m.promise.Revision = m.machine.View().Revision() + 1
	return true
}

// savePromise writes to the superblock what the log has of promises. After a failure the next
// ticks try again.
func (m *Shard) savePromise() {
	if len(m.unsavedPromises) == 0 || m.superblockBackoff.Waiting() {
		return
	}
	u := m.unsavedPromises[0]
	m.unsavedPromises = m.unsavedPromises[1:]
	m.super.update(func(s *superblock.State) { s.View, s.LogView = uint32(u.state.View), uint32(u.state.LogView) }, func(err error) {
		if m.superblockWritten(err) {
			u.done()
		} else {
			m.unsavedPromises = append([]unsavedPromise{u}, m.unsavedPromises...)
		}
		m.savePromise()
	})
}

// superblockWritten takes the outcome of a write of the superblock that is not a
// checkpoint's. If such writes keep failing the node stops, as other replicas wait for its
// vote.
func (m *Shard) superblockWritten(err error) bool {
	if err == nil {
		m.superblockBackoff.Reset()
		return true
	}
	wedged := m.superblockBackoff.Failed(err)
	if sched.ShouldLog(m.superblockBackoff.Failures()) {
		m.cfg.Note("the superblock was not written; until it is, this replica makes no promises", "attempt", m.superblockBackoff.Failures(), "err", err)
	}
	if wedged {
		m.cfg.Fail(fmt.Errorf("%w: superblock: %w", shard.ErrCheckpointsFailing, err))
	}
	return false
}

// Doubts reports whether the disk that this replica had before may have promised something in
// a group that this revision created.
func (m *Shard) Doubts(created uint64) bool {
	return m.promise.Doubts(created)
}
