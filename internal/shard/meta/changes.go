package meta

import (
	"galgo/internal/metadata"
	"galgo/internal/replica"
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

// respond tells the client the outcome of an applied op, once this node has made the groups
// that the op asks for: a client that reads "created" may use them at once.
func (m *Shard) respond(a replica.Applied[metadata.Output]) {
	done := a.Respond
	if len(a.Result.Changes) == 0 || a.Prepare.Op <= m.groupsAt { // the recovery of the partitions makes those
		done()
		return
	}
	finished := m.held.op(a.Prepare.Op)
	response := done
	done = func() { finished(); response() }
	if m.cfg.Replicas == 1 {
		m.cfg.Changed(a.Result.Changes, done)
		return
	}
	m.unannounced = append(m.unannounced, groupChanges{a.Prepare.Op, a.Result.Changes, done})
	m.announceChanges()
}

// announceChanges has the node change its groups once the superblock knows the op of the
// change as committed. So at any start the metadata is at least as new as the groups on disk,
// although no other replica may have said yet what else of the log is committed.
func (m *Shard) announceChanges() {
	if !m.group.Verdict().Sound() { // they may be changes that no other replica makes
		return
	}
	for len(m.unannounced) > 0 && uint64(m.unannounced[0].op) <= m.super.state.CommitMax {
		o := m.unannounced[0]
		m.unannounced = m.unannounced[1:]
		m.cfg.Changed(o.changes, o.done)
	}
	if len(m.unannounced) == 0 || m.super.busy || m.super.backoff.Waiting() {
		return // the next tick comes back here
	}
	op := uint64(m.group.Core().CommitMin())
	m.super.update(func(s *superblock.State) { s.CommitMax = max(s.CommitMax, op) }, func(err error) {
		if m.super.noteResult(err) {
			m.announceChanges()
		}
	})
}

// BehindGroups reports whether a hole in the log keeps the metadata older than the groups on this disk may
// be. They cannot be recovered from it then. Neither Changed nor Installed is called before CaughtUp.
func (m *Shard) BehindGroups() bool { return m.behindGroups }

// catchUp is told each op that the machine reaches.
func (m *Shard) catchUp(applied vsr.Op) {
	if m.behindGroups && applied >= m.groupsAt {
		m.behindGroups = false
		m.cfg.Publish(m.machine.View(), applied)
		m.cfg.CaughtUp()
	}
}

// fitGroups has the node make its groups fit a snapshot from a peer.
func (m *Shard) fitGroups(op vsr.Op, done func()) {
	if m.catchUp(op); m.behindGroups {
		done()
		return
	}
	m.cfg.Installed(done)
}
