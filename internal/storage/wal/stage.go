package wal

import (
	"fmt"

	"github.com/zeebo/xxh3"

	"galgo/internal/vsr"
)

// stage checks, before a batch is written, that each record continues its group's log, given the
// earlier records of the batch. It panics on a record that Open would reject, because once the
// record is written the bug would only show at the next startup.
func (l *Log) stage(recs []Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range recs {
		r := &recs[i]
		if r.Kind.own() {
			continue
		}
		g := l.groups[r.Group]
		if g == nil {
			g = &group{id: r.Group}
			l.groups[r.Group] = g
		}
		switch r.Kind {
		case KindPrepare, KindDirect:
			l.stagePrepare(g, r)
		case KindTruncate:
			l.stageCut(g, r.Op, recs[:i])
		case KindReset:
			l.stageReset(g, r.Header)
		case KindState:
			if len(r.State) > StateMax {
				panic(fmt.Sprintf("wal: bug: state of group %d has %d bytes, limit %d", g.id, len(r.State), StateMax))
			}
		}
	}
}

// unstage resets the groups' heads, which stage has advanced, after a batch was refused.
func (l *Log) unstage(recs []Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range recs {
		if g := l.groups[recs[i].Group]; g != nil {
			g.resetHead()
		}
	}
}

func (l *Log) stagePrepare(g *group, r *Record) {
	h := r.Header
	l.mustBelong(g, h)
	if err := extends(h, g.head, g.headID); err != nil {
		panic(fmt.Sprintf("wal: bug: write group %d: %v", g.id, err))
	}
	if r.Kind == KindPrepare && (len(r.Body) != int(h.Size) || !l.o.TrustBodies && xxh3.Hash128(r.Body).Bytes() != h.BodySum) {
		panic(fmt.Sprintf("wal: bug: write op %d of group %d with a body of %d bytes that does not match its header, which says %d", h.Op, g.id, len(r.Body), h.Size))
	}
	g.head, g.headID = h.Op, h.Identity
}

func (l *Log) stageCut(g *group, op vsr.Op, before []Record) {
	if op < g.base || op > g.head {
		panic(fmt.Sprintf("wal: bug: truncate group %d to op %d of %d..%d", g.id, op, g.base, g.head))
	}
	g.head, g.headID = op, l.stagedIdentity(g, op, before)
}

func (l *Log) stageReset(g *group, h *vsr.Header) {
	l.mustBelong(g, h)
	if h.Op == 0 || h.Op < g.base {
		panic(fmt.Sprintf("wal: bug: reset group %d to op %d, below %d", g.id, h.Op, g.base))
	}
	g.head, g.headID = h.Op, h.Identity
}

// mustBelong checks group, cluster and identity of a header, as Open will. It compares the
// hash itself because vsr's own check allocates.
func (l *Log) mustBelong(g *group, h *vsr.Header) {
	if h.Group != g.id || h.Cluster != l.o.Cluster {
		panic(fmt.Sprintf("wal: bug: write op %d of group %d, cluster %x, as group %d, cluster %x: group or cluster differs", h.Op, h.Group, h.Cluster, g.id, l.o.Cluster))
	}
	var b [vsr.HeaderSize]byte
	h.PutHeader(b[:])
	if xxh3.Hash128(b[16:]).Bytes() != h.Identity {
		panic(fmt.Sprintf("wal: bug: write op %d of group %d, which was changed after it was finalized", h.Op, g.id))
	}
}

// stagedIdentity returns the identity of an op up to head: from the newest record of that
// op in the batch, else from the index.
func (l *Log) stagedIdentity(g *group, op vsr.Op, before []Record) vsr.Identity {
	for i := len(before) - 1; i >= 0; i-- {
		h := before[i].Header
		if h != nil && before[i].Group == g.id && h.Op == op {
			return h.Identity
		}
	}
	id, _ := g.identity(op)
	return id
}
