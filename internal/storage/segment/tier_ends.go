package segment

// TierEnds returns the offsets after the last uploaded segment and after the last Cold one, or 0 if there is none.
func (u *Usage) TierEnds() (uploaded, cold uint64) { return u.uploadedEnd.Load(), u.coldEnd.Load() }

func (t *Tier) publishEnds() {
	t.st.usage.uploadedEnd.Store(t.endOfLast(t.uploaded, func(s *segment) bool { return s.upload.Exists() }))
	t.st.usage.coldEnd.Store(t.endOfLast(t.cold, func(s *segment) bool { return s.residence == Cold }))
}

// endOfLast takes the bytes of the segments that match, so that a partition without any is not searched.
func (t *Tier) endOfLast(bytes uint64, matches func(*segment) bool) uint64 {
	for i := len(t.st.segments) - 1; bytes > 0 && i >= 0; i-- {
		if s := t.st.segments[i]; matches(s) && !s.gone.Load() {
			return s.next()
		}
	}
	return 0
}

// movedEnd follows a change of residence. It avoids the search, because a start makes each Cold segment so in turn.
func (t *Tier) movedEnd(s *segment) {
	if end := &t.st.usage.coldEnd; s.residence == Cold {
		end.Store(max(end.Load(), s.next()))
	} else if end.Load() == s.next() {
		t.publishEnds()
	}
}
