package meta

import (
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/vsr/membership"
)

// Stats returns the current statistics of the shard, except for the status of its group.
func (m *Shard) Stats() shard.Stats {
	f := shard.Stats{Events: m.host.Events(), Findings: m.findings.Snapshot(), CheckpointFailures: m.ckpt.backoff.Failures()}
	f.LogBytes, f.LogLive = m.log.Usage()
	return f
}

// StepDown hands the role of primary to another replica; see replica.Group.StepDown.
func (m *Shard) StepDown() (membership.NodeID, error) {
	to, err := m.group.StepDown()
	if err == nil {
		m.cfg.Note("stepping down as the primary of the metadata group, as requested", "to replica", to, "view", m.group.Core().View().View)
	}
	return to, err
}

// Evacuate moves the primary to one of the given nodes, if one is caught up.
func (m *Shard) Evacuate(to membership.NodeSet) { m.group.Evacuate(to) }

// Status describes the metadata group.
func (m *Shard) Status() replica.Status {
	s := m.group.Status()
	s.DiskFull = m.writer.DiskFull()
	return s
}

// Audit opens the metadata group for offline inspection. Call it at most once.
func (m *Shard) Audit() *shard.Audit {
	a := m.group.Audit(m.ckpt.head.Header, func() []byte {
		v := m.machine.View()
		return append(v.EncodeState(), v.EncodeClients()...)
	})
	a.State = m.promises.promise.State
	return &shard.Audit{Audit: a}
}
