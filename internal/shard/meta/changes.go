package meta

import (
	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
)

// groupChanges holds the changes to partition groups that an op requires. The node makes them once
// it has durably recorded that the op is committed.
type groupChanges struct {
	view    *metadata.View // at the op or later
	changes []metadata.Change
	done    func()
}

// respond sends the result of an applied op once this node has made the op's changes to its
// partition groups. A client can therefore use a partition as soon as its creation is acknowledged.
func (m *Shard) respond(a replica.Applied[metadata.Output]) {
	done := a.Respond
	if len(a.Result.Changes) == 0 || a.Prepare.Op <= m.groupsAt { // the recovery of the partitions covers ops up to groupsAt
		done()
		return
	}
	finished := m.held.op(a.Prepare.Op)
	response := done
	done = func() { finished(); response() }
	if !m.cfg.InCluster() { // A restart takes the whole log as committed.
		m.cfg.Changed(m.View(), a.Result.Changes, done)
		return
	}
	m.unannounced = append(m.unannounced, groupChanges{m.View(), a.Result.Changes, done})
	m.announceChanges()
}

// announceChanges passes changes to Config.Changed once the superblock records their op as
// committed. A restart can then apply the op without hearing from a peer, so the metadata is always
// at least as new as the groups on disk.
func (m *Shard) announceChanges() {
	if !m.group.Verdict().Sound() { // a wrong state may contain changes that no other replica makes
		return
	}
	for len(m.unannounced) > 0 && m.unannounced[0].view.Op() <= m.super.state.CommitMax {
		o := m.unannounced[0]
		m.unannounced = m.unannounced[1:]
		m.cfg.Changed(o.view, o.changes, o.done)
	}
	if len(m.unannounced) == 0 || m.super.busy || m.super.backoff.Waiting() {
		return // the next tick retries
	}
	op := uint64(m.group.Core().CommitMin())
	m.super.update(func(s *superblock.State) { s.CommitMax = max(s.CommitMax, op) }, func(err error) {
		if m.super.noteResult(err) {
			m.announceChanges()
		}
	})
}

// BehindGroups reports whether a corrupt op in the log keeps the metadata from advancing, so that
// the partition groups on this disk may be newer than the metadata. The partitions cannot be
// recovered until a peer has supplied the op. Config.CaughtUp is called then, and neither Changed
// nor Installed is called earlier.
func (m *Shard) BehindGroups() bool { return m.behindGroups }

// catchUp calls Config.CaughtUp once the applied metadata is at least as new as the partition
// groups on disk.
func (m *Shard) catchUp(applied vsr.Op) {
	if m.behindGroups && applied >= m.groupsAt {
		m.behindGroups = false
		m.cfg.Publish(m.machine.View(), applied)
		m.cfg.CaughtUp()
	}
}

// fitGroups has the node adjust its partition groups to a snapshot from a peer.
func (m *Shard) fitGroups(op vsr.Op, done func()) {
	m.catchUp(op)
	if m.behindGroups {
		done()
		return
	}
	m.cfg.Installed(done)
}
