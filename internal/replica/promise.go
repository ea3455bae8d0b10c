package replica

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Promise is the durable view state of a replica, like Raft's HardState. The log stores it in a
// state record.
//
//	off  size  field
//	  0     4  view
//	  4     4  log view
//	  8     8  doubt      see vsr.State
//	 16     8  replaced   metadata group only: the node's previous disk may have voted in
//	                      groups created up to this op; 0 if the disk was not replaced
//	 24     8  revision   first metadata revision after that op; 0 until the op is applied
//	 32     8  member id  absent, with the rest, if both it and the epoch are 0
//	 40     n  membership of the epoch; see vsr.Membership.Append
type Promise struct {
	vsr.State
	Replaced vsr.Op
	Revision uint64

	MemberID   uint64
	Membership *vsr.Membership // DecodePromise leaves it nil in epoch 0.
}

const promiseSize = 32

// Doubts reports whether the node's previous disk may have voted in a group. created is the
// metadata revision that created the group.
func (p *Promise) Doubts(created uint64) bool {
	switch {
	case p.Doubt == vsr.DoubtAll:
		return true
	case p.Replaced == 0:
		return false
	}
	return p.Revision == 0 || created < p.Revision // until Replaced is applied, all existing groups are affected
}

// Unproven reports whether the disk has replaced another, and has yet to apply all ops that the former one can have known.
func (p *Promise) Unproven() bool {
	return p.Doubt == vsr.DoubtAll || p.Replaced > 0 && p.Revision == 0
}

func (p Promise) append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint32(b, uint32(p.View))
	b = le.AppendUint32(b, uint32(p.LogView))
	b = le.AppendUint64(b, uint64(p.Doubt))
	b = le.AppendUint64(b, uint64(p.Replaced))
	b = le.AppendUint64(b, p.Revision)
	if p.MemberID == 0 && p.Epoch == 0 {
		return b
	}
	return p.Membership.Append(le.AppendUint64(b, p.MemberID))
}

// DecodePromise decodes the content of a state record.
func DecodePromise(b []byte) (Promise, error) {
	if len(b) != promiseSize && len(b) < promiseSize+8 {
		return Promise{}, fmt.Errorf("view state record has %d bytes, want %d, or at least %d", len(b), promiseSize, promiseSize+8)
	}
	le := binary.LittleEndian
	p := Promise{
		State:    vsr.State{View: vsr.View(le.Uint32(b)), LogView: vsr.View(le.Uint32(b[4:])), Doubt: vsr.Op(le.Uint64(b[8:]))},
		Replaced: vsr.Op(le.Uint64(b[16:])), Revision: le.Uint64(b[24:]),
	}
	if p.LogView > p.View {
		return Promise{}, fmt.Errorf("view state record has log_view %d above view %d", p.LogView, p.View)
	}
	if len(b) == promiseSize {
		return p, nil
	}
	m, err := vsr.DecodeMembership(b[promiseSize+8:])
	if p.MemberID, p.Membership = le.Uint64(b[promiseSize:]), m; m != nil {
		p.Epoch = m.Epoch
	} else if err != nil || p.MemberID == 0 {
		return Promise{}, fmt.Errorf("view state record of member %d: %w", p.MemberID, cmp.Or(err, vsr.ErrMembership))
	}
	return p, nil
}

// Record returns the promise as a state record of a group.
func (p Promise) Record(group vsr.GroupID) wal.Record {
	return wal.Record{Kind: wal.KindState, Group: group, State: p.append(nil)}
}
