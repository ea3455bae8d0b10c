package metadata

import "galgo/internal/metadata/mirrors"

// WasCommitted reports whether a transaction was committed at or before an op. That is unknown once it is finished.
func (v *View) WasCommitted(begun, op uint64) (committed, known bool) {
	if t, unfinished := v.Unfinished(begun); unfinished && v.Op() >= op {
		return t.Committed && t.Decided <= op, true
	}
	return false, begun > op
}

// KeptPoint returns the offsets that the compaction of a copy of a galgo source must not pass (M21). They outlast the promotion,
// because a new primary may have yet to apply the end of the copy.
func (v *View) KeptPoint(group uint64) (stable, next uint64, kept bool) {
	end, kept := v.s.mirrors.EndOf(group)
	if _, e := v.s.mirroredPartition(group); e != nil {
		m, _ := v.s.mirrors.Get(e.Mirror)
		kept = m.IsGalgo
	}
	return end.Stable, end.Next, kept
}

func (s *state) putEnds(mirror uint64, ends []mirrors.End) {
	for _, e := range ends {
		if _, ok := s.followingPartition(mirror, e.Group); ok {
			s.mirrors.PutEnd(e)
		}
	}
}

// setGone takes a deleted topic out of the point, because later rounds leave it out.
func (s *state) setGone(e mirrors.Topic, reason mirrors.Reason) {
	e.Gone = reason
	if s.mirrors.PutTopic(e); reason == mirrors.Deleted {
		t, _ := s.topicOfMirror(&e)
		for p := range s.catalog.Partitions(t) {
			s.mirrors.RemoveEnd(p.Group)
		}
	}
}
