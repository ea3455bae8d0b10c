package segment

import "testing"

func TestTierEndsFollowTheSegments(t *testing.T) {
	st := &Store{segments: []*segment{{last: 9, size: 1, sealed: true}, {base: 10, last: 19, size: 1, sealed: true}}}
	st.tier.st = st
	want := func(uploaded, cold uint64) {
		t.Helper()
		if u, c := st.usage.TierEnds(); u != uploaded || c != cold {
			t.Errorf("the ends are %d and %d, want %d and %d", u, c, uploaded, cold)
		}
	}
	for _, s := range st.segments {
		st.tier.Record(1, Upload{Series: 1, Base: s.base}, 1, 0)
		want(s.last+1, s.base)
		st.tier.move(s, Cold)
	}
	st.tier.move(st.segments[1], Local)
	want(20, 10)
	st.tier.forget(st.segments)
	want(0, 0)
}
