package wal

import (
	"errors"
	"fmt"

	"galgo/internal/vsr"
)

// location is the position and size of a record. File 0 means that there is no record.
type location struct {
	file uint64
	off  uint32 // in units of alignment
	size uint32 // of the payload in bytes
}

func (w location) offset() int64 { return int64(w.off) * alignment }

// entry is an op in the log. Bodies and headers stay on disk.
type entry struct {
	id vsr.Identity
	at location
}

// group is the index of one group. The log holds the ops base+1 .. base+len(entries)
// with their bodies.
type group struct {
	id      vsr.GroupID
	base    vsr.Op       // the last released op; 0 before the first checkpoint
	baseID  vsr.Identity // of op base; zero for op 0
	baseAt  location     // of a record with the header of op base, if there is one
	entries []entry
	direct  []DirectOp // the entries whose bodies are in segments
	state   location
	kept    kept
	live    int64 // bytes of entries

	// begun is set once an op or a reset was read, so that the next op is known. orphan is set
	// while Open reads the log, if the ops before the first one read are gone and no floor record
	// has yet confirmed that a checkpoint covers them.
	begun, orphan bool

	// bornFile is the file of op 1, or 0 if op 1 is not in the log. floorEntry is the newest reset
	// or floor record, and floorOp its op, or 0 if there is none.
	bornFile   uint64
	floorOp    vsr.Op
	floorEntry entry

	// head is the group's last op including the batch that is being written. Between batches, head
	// and headID equal last and lastID. Only the writer uses them.
	head   vsr.Op
	headID vsr.Identity
}

var (
	errGap    = errors.New("op number is not the last op of its consensus group plus one")
	errParent = errors.New("parent hash does not match the previous op")
	errCut    = errors.New("truncation to an op that the group does not have")
	errFloor  = errors.New("commit point is not an op of the group")
)

func (g *group) last() vsr.Op { return g.base + vsr.Op(len(g.entries)) }

func (g *group) lastID() vsr.Identity {
	if n := len(g.entries); n > 0 {
		return g.entries[n-1].id
	}
	return g.baseID
}

// identity returns the identity (header hash) of an op in base..last.
func (g *group) identity(op vsr.Op) (vsr.Identity, bool) {
	switch {
	case op == g.base && g.base > 0:
		return g.baseID, true
	case op > g.base && op <= g.last():
		return g.entries[op-g.base-1].id, true
	}
	return vsr.Identity{}, false
}

// extends checks that h is the op after (op, id).
func extends(h *vsr.Header, op vsr.Op, id vsr.Identity) error {
	if h.Op != op+1 {
		return fmt.Errorf("%w: op %d after op %d", errGap, h.Op, op)
	}
	if h.Parent != id {
		return fmt.Errorf("%w: op %d has parent %v, op %d is %v", errParent, h.Op, h.Parent, op, id)
	}
	return nil
}

// admit checks a prepare that Open reads. It must continue the group, unless it is the first op
// read: the files with the earlier ops may have been freed.
func (g *group) admit(h *vsr.Header) error {
	if g.begun || h.Op <= g.base+1 {
		return extends(h, g.last(), g.lastID())
	}
	g.base, g.baseID, g.baseAt, g.orphan = h.Op-1, h.Parent, location{}, true
	return nil
}

// admitCut checks a truncation that Open reads.
func (g *group) admitCut(op vsr.Op) error {
	if g.begun && op > g.last() || op < g.base && !g.orphan {
		return fmt.Errorf("%w: op %d, the log has %d..%d", errCut, op, g.base, g.last())
	}
	return nil
}

// resetHead sets head to the last indexed op, after a batch was indexed or rejected.
func (g *group) resetHead() { g.head, g.headID = g.last(), g.lastID() }

// push adds an op that was admitted.
func (g *group) push(h *vsr.Header, at location) {
	if h.Op == 1 {
		g.bornFile = at.file
	}
	g.begun = true
	g.entries = append(g.entries, entry{h.Identity, at})
	g.live += recordBytes(at)
	g.resetHead()
}

// cut drops the ops above op.
func (g *group) cut(op vsr.Op) {
	switch {
	case !g.begun:
		g.orphan = op > g.base
	case op < g.base && !g.orphan:
		panic(fmt.Sprintf("wal: bug: group %d: truncate to op %d, below the released op %d", g.id, op, g.base))
	case op < g.base: // even the first op read is discarded: return to the floor before it
		g.keepAbove(g.last())
		g.base, g.baseID, g.baseAt = g.floorOp, g.floorEntry.id, g.floorEntry.at
		g.begun, g.orphan = false, op > g.base
	default:
		for _, e := range g.entries[op-g.base:] {
			g.live -= recordBytes(e.at)
		}
		g.entries = g.entries[:op-g.base]
		g.direct = g.direct[:g.directUpTo(op)]
	}
	g.resetHead()
}

// admitFloor checks a floor record that Open reads.
func (g *group) admitFloor(h *vsr.Header) error {
	if !g.begun || h.Op < g.base || h.Op == g.base && h.Identity == g.baseID {
		return nil
	}
	if id, ok := g.identity(h.Op); !ok || id != h.Identity {
		return fmt.Errorf("%w: op %d %v, the log has %d..%d", errFloor, h.Op, h.Identity, g.base, g.last())
	}
	return nil
}

// floor moves the base up to an admitted floor record. A floor below the base leaves the base
// alone. That happens when a later floor or a truncation to this one follows, or when more ops were
// released while this record was being written.
func (g *group) floor(h *vsr.Header, at location) {
	g.floorOp, g.floorEntry = h.Op, entry{h.Identity, at}
	if h.Op < g.base {
		return
	}
	begun := g.begun
	if begun {
		g.keepAbove(h.Op)
	}
	g.rebase(h, at)
	g.begun = begun
}

// reset restarts the group's log after the op with header h, and drops all entries.
func (g *group) reset(h *vsr.Header, at location) {
	g.keepAbove(g.last())
	g.bornFile = 0
	g.rebase(h, at)
}

// rebase makes h the base, the op before the first entry. The caller has dropped the entries up to
// and including h.
func (g *group) rebase(h *vsr.Header, at location) {
	g.base, g.baseID, g.baseAt = h.Op, h.Identity, at
	g.floorOp, g.floorEntry = h.Op, entry{h.Identity, at}
	g.begun, g.orphan = true, false
	g.resetHead()
}

// release moves the base up to op, which is in the log.
func (g *group) release(op vsr.Op) {
	if op <= g.base {
		return
	}
	e := g.entries[op-g.base-1]
	g.keepAbove(op)
	g.base, g.baseID, g.baseAt = op, e.id, e.at
}

// keepAbove drops the index entries of the ops up to and including op.
func (g *group) keepAbove(op vsr.Op) {
	n := op - g.base
	for _, e := range g.entries[:n] {
		g.live -= recordBytes(e.at)
	}
	g.entries, g.direct = g.entries[n:], g.direct[g.directUpTo(op):]
	if len(g.entries) == 0 {
		g.entries, g.direct = nil, nil // frees the arrays
	}
}

// recordBytes is the length of a prepare's record without the padding of its
// batch.
func recordBytes(at location) int64 { return frameSize + roundUp(int64(at.size), alignment) }
