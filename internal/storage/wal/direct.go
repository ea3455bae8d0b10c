package wal

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"galgo/internal/vsr"
)

// BodyRef locates a prepare's body that was written directly to a segment instead of to the WAL. In
// a record of KindDirect it follows the prepare header.
//
//	off  size  field
//	  0     8  generation  of the segment
//	  8     8  base        offset of the segment's first message
//	 16     8  position    of the body in the segment, in bytes
//	 24     8  synced      1: the body was durable before the record was written; else 0
type BodyRef struct {
	Generation, Base, Position uint64
	Synced                     bool
}

const bodyRefSize = 32

func (p *BodyRef) put(b []byte) {
	le := binary.LittleEndian
	le.PutUint64(b, p.Generation)
	le.PutUint64(b[8:], p.Base)
	le.PutUint64(b[16:], p.Position)
	le.PutUint64(b[24:], 0)
	if p.Synced {
		b[24] = 1
	}
}

// decodeBodyRef decodes the BodyRef of a verified record.
func decodeBodyRef(b []byte) (BodyRef, error) {
	le := binary.LittleEndian
	synced := le.Uint64(b[24:])
	if synced > 1 {
		return BodyRef{}, fmt.Errorf("%w: a body reference with the flags %#x", ErrVersion, synced)
	}
	return BodyRef{le.Uint64(b), le.Uint64(b[8:]), le.Uint64(b[16:]), synced == 1}, nil
}

// DirectOp is an op whose body was written directly to a segment. Synced is also set if a later
// KindDirectSynced record covers the op.
type DirectOp struct {
	Op   vsr.Op
	Size uint32 // of the body, in bytes
	BodyRef
}

// DirectOpsAbove returns, in order, a group's ops above op whose bodies are in segments.
func (l *Log) DirectOpsAbove(id vsr.GroupID, op vsr.Op) []DirectOp {
	l.mu.RLock()
	defer l.mu.RUnlock()
	g := l.groups[id]
	if g == nil {
		return nil
	}
	return slices.Clone(g.direct[g.directUpTo(op):])
}

// BodyRefOf returns the location of an op's body in its segment. It returns false if the body is in
// the WAL, or the WAL does not have the op.
func (l *Log) BodyRefOf(id vsr.GroupID, op vsr.Op) (BodyRef, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if g := l.groups[id]; g != nil {
		if n := g.directUpTo(op); n > 0 && g.direct[n-1].Op == op {
			return g.direct[n-1].BodyRef, true
		}
	}
	return BodyRef{}, false
}

// directUpTo counts the ops up to and including op whose bodies are in segments.
func (g *group) directUpTo(op vsr.Op) int {
	if len(g.direct) == 0 {
		return 0
	}
	// Ops ascend, so no more entries can follow that of op than there are ops after it. Most calls are for a recent one.
	last := g.direct[len(g.direct)-1].Op
	least := len(g.direct) - int(min(last-min(op, last), vsr.Op(len(g.direct))))
	if least == len(g.direct) || g.direct[least].Op > op {
		return least
	}
	n, _ := slices.BinarySearchFunc(g.direct[least:], op+1, func(p DirectOp, op vsr.Op) int { return cmp.Compare(p.Op, op) })
	return least + n
}

// pushDirect is push for an op whose body is in a segment.
func (g *group) pushDirect(h *vsr.Header, at location, p BodyRef) {
	g.push(h, at)
	g.direct = append(g.direct, DirectOp{h.Op, h.Size, p})
}

// setDirectSynced notes that the directly written bodies up to and including op are durable.
func (g *group) setDirectSynced(op vsr.Op) {
	for i := range g.directUpTo(op) {
		g.direct[i].Synced = true
	}
}

// readDirect reads the body that a KindDirect record refers to.
func (l *Log) readDirect(h *vsr.Header, payload []byte) ([]byte, error) {
	ref, err := decodeBodyRef(payload[vsr.HeaderSize:])
	if err != nil {
		return nil, err
	}
	if l.o.Bodies == nil {
		return nil, fmt.Errorf("%w: the body is in a segment, but this log has no segments", errPayload)
	}
	body, err := l.o.Bodies(h, ref)
	if err != nil {
		return nil, &diskError{err}
	}
	return body, nil
}
