package data

import (
	"cmp"
	"slices"

	"galgo/internal/storage/segment"
)

// needsUpload reports whether a vote leaves any doubt, so that an upload should decide instead. Cold replicas have no vote, so a
// version can win unopposed, and the upload outranks even a majority of files (O1).
func needsUpload(w *corruptRange, h *segment.VoteInput, j *segment.VoteResult) bool {
	differs := w.contested || len(j.Dissenters) > 0
	return j.Undecided != nil || differs && (len(j.Patches) > 0 || len(h.Copies) < max(h.Replicas/2, 1))
}

// useUpload ends the round, and makes its segment Damaged, if that is uploaded. The
// finding lasts until the file is recalled or evicted (O8).
func (m *repairer) useUpload(w *corruptRange, x *segment.Scanner, j *segment.VoteResult) bool {
	if !m.damage(w, x, cmp.Or(j.Fault, "it differs from another copy")) {
		return false
	}
	m.setSalvageable(w.g, w.from, !m.mayDiffer(w, x, j))
	m.closeRange(w)
	m.busy, m.due = false, true
	return true
}

// mayDiffer reports whether a batch of the file may be wrong although its checksums are valid. A patch may be for an outvoted
// one, and is not written to a Damaged file.
func (m *repairer) mayDiffer(w *corruptRange, x *segment.Scanner, j *segment.VoteResult) bool {
	contested := slices.ContainsFunc(m.ranges, func(o *corruptRange) bool { return o.contested && o.g == w.g && o.from.SameSegment(w.from) })
	return contested || j.Disputed || len(j.Dissenters) > 0 || len(j.Patches) > 0 || x.Patched() || w.g.mayHaveWrongFiles()
}

func (g *dataGroup) mayHaveWrongFiles() bool {
	return g.repair.keptDistrusted || g.catchUp != nil && g.catchUp.distrusts
}

// setSalvageable does nothing unless the segment is Damaged.
func (m *repairer) setSalvageable(g *dataGroup, at segment.Position, salvageable bool) {
	for i, s := range m.files {
		if s.g == g && s.at.SameSegment(at) {
			m.files[i].salvageable = salvageable
			g.tier().SetSalvageable(at, salvageable)
		}
	}
}

// doubt makes files Damaged that may be wrong, and may also be the last copies.
func (m *repairer) doubt(g *dataGroup, files []segment.Position) {
	for _, at := range files {
		if x := g.scan(at); x != nil {
			m.damage(&corruptRange{g: g, from: at}, x, "this replica's state was replaced, and its source has no file to compare")
		}
	}
}

func (m *repairer) damage(w *corruptRange, x *segment.Scanner, fault string) bool {
	if !w.g.tier().Damage(w.from) {
		return false
	}
	w.attempts = 0 // so that the advice replaces an earlier one
	m.report(w, x, fault, "; polls read the object store for the affected messages until this node has recalled the file from there")
	i := slices.IndexFunc(m.files, func(s corruptSegment) bool { return s.g == w.g && s.at.SameSegment(w.from) })
	if i >= 0 {
		m.files[i].at, m.files[i].damaged, m.files[i].salvageable = w.from, true, false
	}
	m.ckpt.requestFor(w.g, w.from)
	return true
}

// awaitsRecall reports whether the corrupt file of an uploaded segment is still there.
func (s *corruptSegment) awaitsRecall() bool {
	now, _ := s.g.tier().At(s.at)
	return !s.g.gone && now.Residence == segment.Damaged
}

// keepDamaged marks the files that an installation has kept in the group's new store.
func (m *repairer) keepDamaged(g *dataGroup) {
	for _, s := range m.files {
		if s.g == g && s.damaged {
			g.tier().Damage(s.at)
			m.setSalvageable(g, s.at, s.salvageable && !g.mayHaveWrongFiles())
		}
	}
}
