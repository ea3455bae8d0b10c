package replica

import (
	"errors"
	"fmt"

	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// logHoles tracks the repair of a group's holes: ops whose bodies were corrupt at startup. The VSR
// core fetches the bodies from peers, and the group writes them.
type logHoles struct {
	files    map[vsr.Op]string  // the file that holds each hole
	reported corruption.Finding // the finding that was reported last
	filled   int
	failures int // failed writes
}

// fillHole writes the body of a hole that another replica has supplied.
func (g *Group[R]) fillHole(p *vsr.Prepare) {
	h := g.holes
	g.writing++
	g.host.cfg.Executor.Go(sched.QueueLog, func() error { return g.storage.Rewrite(p) }, func(err error) {
		g.writing--
		switch {
		case errors.Is(err, wal.ErrPoisoned) || g.fatal != nil && g.fatal(err):
			g.host.cfg.Fail(err)
		case err == nil:
			h.filled++
		default:
			h.failures++
			if sched.ShouldLog(h.failures) {
				g.host.cfg.Note("cannot write the repair of a corrupt op to disk; fetching the op from a peer again", "group", g.id, "op", p.Op, "err", err)
			}
		}
		if !g.gone {
			g.Core().RepairDone(p, err == nil)
		}
		g.Touch()
	})
}

// HasHoles reports whether an op in the group's log waits for its body.
func (g *Group[R]) HasHoles() bool { return g.holes != nil }

// reportHoles updates the corruption findings from the holes that the VSR core still has.
func (g *Group[R]) reportHoles() {
	h := g.holes
	if h == nil {
		return
	}
	n, first := g.Core().Holes()
	switch {
	case g.gone:
		g.host.findings.Forget(h.reported.Same)
	case n == 0:
		h.reported.Detail = fmt.Sprintf("corrupt ops: %d; fetched from other nodes: %d; no longer needed: %d", len(h.files), h.filled, len(h.files)-h.filled)
		g.host.findings.Repaired(h.reported)
		g.holes = nil
	default:
		f := corruption.Finding{Kind: corruption.InLog, Group: g.id, File: h.files[first], Detail: fmt.Sprintf(
			"op %d is corrupt; this replica waits until another node supplies it: start all nodes, and see docs/operate/corruption.md if that does not help", first)}
		if !f.Same(h.reported) {
			g.host.findings.Forget(h.reported.Same)
		}
		if f != h.reported {
			h.reported = f
			g.host.findings.Found(f)
		}
	}
}

// CorruptLogFile returns the name of the log file in which reading an op found corruption. It returns "" for any
// other error.
func CorruptLogFile(err error) string {
	if e, ok := errors.AsType[*wal.Error](err); ok && errors.Is(e, wal.ErrDamaged) {
		return e.File
	}
	return ""
}

// RestoredHeaders describes the repairs that wal.Open has made by itself.
func RestoredHeaders(r *wal.Recovered) (repaired []corruption.Finding) {
	for _, file := range r.Restored {
		repaired = append(repaired, corruption.Finding{Kind: corruption.InLog, File: file, Detail: "record headers were restored from their copies"})
	}
	return repaired
}
