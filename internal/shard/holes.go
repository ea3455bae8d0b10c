package shard

import (
	"errors"
	"fmt"

	"galgo/internal/partition"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// logHoles is the host's part in mending the ops of a group whose bodies the start has found damaged. The
// core fetches them.
type logHoles struct {
	files    map[vsr.Op]string        // where each lies
	write    func(*vsr.Prepare) error // runs on LaneLog, so it ends before a later truncation is written
	fail     func(error)
	findings *Findings

	told    Finding // what findings has
	filled  int
	refused int // writes that have failed
}

// damagedFile returns the file in which the read of an op has met damage; "" after any other error.
func damagedFile(err error) string {
	if e, ok := errors.AsType[*wal.Error](err); ok && errors.Is(e, wal.ErrDamaged) {
		return e.File
	}
	if e, ok := errors.AsType[*partition.CorruptionError](err); ok && !errors.Is(e, cipher.ErrKeyUnknown) {
		return e.File
	}
	return ""
}

// mend writes a prepare that another replica has supplied.
func (g *group[R]) mend(p *vsr.Prepare) {
	h := g.holes
	g.writing++
	g.exec.Go(LaneLog, func() error { return h.write(p) }, func(err error) {
		g.writing--
		switch {
		case errors.Is(err, wal.ErrPoisoned) || errors.Is(err, partition.ErrSync):
			h.fail(err)
		case err == nil:
			h.filled++
		default:
			if h.refused++; rare(h.refused) {
				g.note("a damaged op was fetched and not written; it will be fetched again", "group", g.id, "op", p.Op, "err", err)
			}
		}
		if !g.gone {
			g.core().RepairDone(p, err == nil)
		}
		g.touch()
	})
}

// reportHoles keeps the findings in step with the core.
func (g *group[R]) reportHoles() {
	h := g.holes
	if h == nil {
		return
	}
	n, first := g.core().Holes()
	switch {
	case g.gone:
		h.findings.forget(h.told.same)
	case n == 0:
		h.told.Detail = fmt.Sprintf("damaged ops: %d; fetched from other nodes: %d; no longer needed: %d", len(h.files), h.filled, len(h.files)-h.filled)
		h.findings.mended(g.note, h.told)
		g.holes = nil
	default:
		f := Finding{Kind: DamagedLog, Group: g.id, File: h.files[first], Detail: fmt.Sprintf(
			"op %d is damaged; the group waits here until another node supplies it: start all nodes, and see docs/operations.md if it stays", first)}
		if !f.same(h.told) {
			h.findings.forget(h.told.same)
		}
		if f != h.told {
			h.told = f
			h.findings.damaged(g.note, f)
		}
	}
}

// watchHoles has the group mend the holes of its replay, if there are any. The core must be there.
func (g *group[R]) watchHoles(r *replay, write func(*vsr.Prepare) error, fail func(error), findings *Findings) {
	if len(r.holes) > 0 {
		g.holes = &logHoles{files: r.holes, write: write, fail: fail, findings: findings}
		g.reportHoles()
	}
}

// writeMended puts the body of an op where the log has it, or says that it is.
func (d *Data) writeMended(p *vsr.Prepare) error {
	if place, ok := d.log.BodyRefOf(p.Group, p.Op); ok {
		return partition.RepairExtent(d.machineConfig(GroupSpec{ID: p.Group}), placement(place, p.Size), p.Body)
	}
	return d.log.Repair(p)
}

// restoredHeads reports what the log has mended by itself.
func (s *Findings) restoredHeads(note func(string, ...any), r *wal.Recovered) {
	for _, file := range r.Restored {
		s.mended(note, restoredHeads(file))
	}
}

func restoredHeads(file string) Finding {
	return Finding{Kind: DamagedLog, File: file, Detail: "heads of records were restored from their copies"}
}
