package shard

import (
	"galgo/internal/metadata"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
)

// groupChanges are changes of groups that this node has still to make. It begins when it is
// durable that their op is committed.
type groupChanges struct {
	op      vsr.Op
	changes []metadata.Change
	done    func()
}

// answer tells the client the outcome of an applied op, once this node has made the groups
// that the op asks for: a client that reads "created" may use them at once.
func (m *Metadata) answer(a answer[metadata.Output]) {
	done := func() {
		if a.done != nil {
			a.done(a.prepare, a.result)
		}
	}
	if len(a.result.Changes) == 0 || a.prepare.Op <= m.groupsAt { // the recovery of the partitions makes those
		done()
		return
	}
	finished := m.held.op(a.prepare.Op)
	answer := done
	done = func() { finished(); answer() }
	if m.cfg.Replicas == 1 {
		m.cfg.Changed(a.result.Changes, done)
		return
	}
	m.unannounced = append(m.unannounced, groupChanges{a.prepare.Op, a.result.Changes, done})
	m.announceChanges()
}

// announceChanges has the node change its groups once the superblock knows the op of the
// change as committed. So at any start the metadata is at least as new as the groups on disk,
// although no other replica may have said yet what else of the log is committed.
func (m *Metadata) announceChanges() {
	if !m.group.compare.sound() { // they may be changes that no other replica makes
		return
	}
	for len(m.unannounced) > 0 && uint64(m.unannounced[0].op) <= m.super.state.CommitMax {
		o := m.unannounced[0]
		m.unannounced = m.unannounced[1:]
		m.cfg.Changed(o.changes, o.done)
	}
	if len(m.unannounced) == 0 || m.super.busy || m.superblockBackoff.pause > 0 {
		return // the next tick comes back here
	}
	op := uint64(m.group.core().CommitMin())
	m.super.update(func(s *superblock.State) { s.CommitMax = max(s.CommitMax, op) }, func(err error) {
		if m.superblockWritten(err) {
			m.announceChanges()
		}
	})
}

// BehindGroups reports whether a hole in the log keeps the metadata older than the groups on this disk may
// be. They cannot be recovered from it then. Neither Changed nor Installed is called before CaughtUp.
func (m *Metadata) BehindGroups() bool { return m.behindGroups }

// catchUp is told each op that the machine reaches.
func (m *Metadata) catchUp(applied vsr.Op) {
	if m.behindGroups && applied >= m.groupsAt {
		m.behindGroups = false
		m.cfg.Publish(m.machine.View(), applied)
		m.cfg.CaughtUp()
	}
}

// fitGroups has the node make its groups fit a snapshot from a peer.
func (m *Metadata) fitGroups(op vsr.Op, done func()) {
	if m.catchUp(op); m.behindGroups {
		done()
		return
	}
	m.cfg.Installed(done)
}
