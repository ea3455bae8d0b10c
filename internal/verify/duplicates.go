package verify

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// sendOrPurge is an idempotent batch or a purge in the log above the checkpoint.
type sendOrPurge struct {
	op     vsr.Op
	client galgo.ClientID
	number uint64
	base   uint64
	purge  bool
}

// observe is called for each committed operation as it is applied. It collects the idempotent
// batches and the purges of partitions for checkDuplicates.
func (p *directory) observe(q *vsr.Prepare) {
	switch {
	case q.Group == vsr.MetadataGroup:
	case q.Operation == partition.OpPurge:
		p.sends[q.Group] = append(p.sends[q.Group], sendOrPurge{op: q.Op, purge: true})
	case q.Operation == partition.OpSend && q.RequestSum != [16]byte{}:
		p.sends[q.Group] = append(p.sends[q.Group], sendOrPurge{op: q.Op, client: q.Client, number: q.Request, base: q.Offset})
	case q.Operation == partition.OpSends:
		all, _ := partition.DecodeSends(q.Body, q.Request) // The replay stops at a wrong body.
		for s := range all.All {
			if s.Idempotent {
				p.sends[q.Group] = append(p.sends[q.Group], sendOrPurge{op: q.Op, client: s.Client, number: s.Request, base: s.Batch.BaseOffset()})
			}
		}
	}
}

// checkDuplicates reports an idempotent batch that was stored twice, although the partition should
// have deduplicated it.
func (m *groupCopy) checkDuplicates() {
	s := m.Machine.DuplicateChecker(m.Checkpoint)
	for _, e := range m.sends[m.Group] {
		if e.purge {
			s.Purged()
		} else if err := s.Sent(uint64(e.op), e.client, e.number, e.base); err != nil {
			m.problem("group %d: %v", m.Group, err)
			return
		}
	}
}

// checkState reports an invalid state. Only a bug in the state machine can cause one here, because
// an invalid checkpoint is rejected when it is read.
func (m *groupCopy) checkState() {
	if err := m.Machine.State().Validate(); err != nil {
		m.problem("group %d: the state at op %d: %v; such an invalid state is a bug in galgo", m.Group, m.Applied.Op, err)
	}
}
