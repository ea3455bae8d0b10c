package replica

import (
	"encoding/binary"
	"fmt"

	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Promise is what a replica of a group may not forget, as its log keeps it in a
// state record.
//
//	off  size  field
//	  0     4  view
//	  4     4  log view
//	  8     8  doubt      see vsr.State
//	 16     8  replaced   of the metadata group: groups that were created up to this op
//	                      may have been promised something by the disk before; 0: none
//	 24     8  revision   the first after that op; 0 if it is not applied yet
type Promise struct {
	vsr.State
	Replaced vsr.Op
	Revision uint64
}

const promiseSize = 32

// Doubts reports whether the disk that this replica had before may have promised something in
// a group of this revision.
func (p *Promise) Doubts(created uint64) bool {
	switch {
	case p.Doubt == vsr.DoubtAll:
		return true
	case p.Replaced == 0:
		return false
	}
	return p.Revision == 0 || created < p.Revision // not applied yet: all there are
}

func (p Promise) append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint32(b, uint32(p.View))
	b = le.AppendUint32(b, uint32(p.LogView))
	b = le.AppendUint64(b, uint64(p.Doubt))
	b = le.AppendUint64(b, uint64(p.Replaced))
	return le.AppendUint64(b, p.Revision)
}

func DecodePromise(b []byte) (Promise, error) {
	if len(b) != promiseSize {
		return Promise{}, fmt.Errorf("shard: state record has %d bytes, want %d", len(b), promiseSize)
	}
	le := binary.LittleEndian
	p := Promise{
		State:    vsr.State{View: vsr.View(le.Uint32(b)), LogView: vsr.View(le.Uint32(b[4:])), Doubt: vsr.Op(le.Uint64(b[8:]))},
		Replaced: vsr.Op(le.Uint64(b[16:])), Revision: le.Uint64(b[24:]),
	}
	if p.LogView > p.View {
		return Promise{}, fmt.Errorf("shard: state record has log_view %d above view %d", p.LogView, p.View)
	}
	return p, nil
}

// Record is the promise as its log takes it.
func (p Promise) Record(group vsr.GroupID) wal.Record {
	return wal.Record{Kind: wal.KindState, Group: group, State: p.append(nil)}
}
