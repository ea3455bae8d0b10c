package wal

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"galgo/internal/vsr"
)

// BodyRef says where a body lies that the log does not hold: in a segment of its group. In a
// record of KindDirect it follows the prepare header.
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

const placeSize = 32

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

// decodePlace reads the place of a record that verified.
func decodePlace(b []byte) (BodyRef, error) {
	le := binary.LittleEndian
	synced := le.Uint64(b[24:])
	if synced > 1 {
		return BodyRef{}, fmt.Errorf("%w: a place with the flags %#x", ErrVersion, synced)
	}
	return BodyRef{le.Uint64(b), le.Uint64(b[8:]), le.Uint64(b[16:]), synced == 1}, nil
}

// DirectOp is an op whose body lies in a segment. Synced is also set if a later record of
// KindDirectSynced covers the op.
type DirectOp struct {
	Op   vsr.Op
	Size uint32 // of the body, in bytes
	BodyRef
}

// DirectOpsAbove lists, in order, the ops of a group above op whose bodies lie in segments.
func (l *Log) DirectOpsAbove(id vsr.GroupID, op vsr.Op) []DirectOp {
	l.mu.RLock()
	defer l.mu.RUnlock()
	g := l.groups[id]
	if g == nil {
		return nil
	}
	return slices.Clone(g.placed[g.placedUpTo(op):])
}

// BodyRefOf says where the body of an op lies; false if the log holds the body, or not the op.
func (l *Log) BodyRefOf(id vsr.GroupID, op vsr.Op) (BodyRef, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if g := l.groups[id]; g != nil {
		if n := g.placedUpTo(op); n > 0 && g.placed[n-1].Op == op {
			return g.placed[n-1].BodyRef, true
		}
	}
	return BodyRef{}, false
}

// placedUpTo counts the placed ops up to op.
func (g *group) placedUpTo(op vsr.Op) int {
	n, _ := slices.BinarySearchFunc(g.placed, op+1, func(p DirectOp, op vsr.Op) int { return cmp.Compare(p.Op, op) })
	return n
}

// pushPlaced is push for an op whose body lies in a segment.
func (g *group) pushPlaced(h *vsr.Header, at location, p BodyRef) {
	g.push(h, at)
	g.placed = append(g.placed, DirectOp{h.Op, h.Size, p})
}

// vouch notes that the bodies up to op are durable.
func (g *group) vouch(op vsr.Op) {
	for i := range g.placedUpTo(op) {
		g.placed[i].Synced = true
	}
}

// readPlaced fetches the body that a record of KindDirect names.
func (l *Log) readPlaced(h *vsr.Header, payload []byte) ([]byte, error) {
	place, err := decodePlace(payload[vsr.HeaderSize:])
	if err != nil {
		return nil, err
	}
	if l.o.Bodies == nil {
		return nil, fmt.Errorf("%w: the body lies in a segment, and this log has none", errPayload)
	}
	body, err := l.o.Bodies(h, place)
	if err != nil {
		return nil, &diskError{err}
	}
	return body, nil
}
