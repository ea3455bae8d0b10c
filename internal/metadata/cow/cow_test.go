package cow

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A copy of a map does not change with the map, nor the map with the copy.
func TestCowAgainstAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type version struct {
			m    Map[uint32, uint32]
			want map[uint32]uint32
		}
		now := version{New[uint32, uint32](), map[uint32]uint32{}}
		var kept []version
		for range rapid.IntRange(1, 40).Draw(t, "bursts") {
			first := rapid.Uint32Range(0, 300).Draw(t, "first")
			for k := first; k < first+50; k++ {
				if rapid.Bool().Draw(t, "set") {
					Set(&now.m, k, first)
					now.want[k] = first
				} else {
					Delete(&now.m, k)
					delete(now.want, k)
				}
			}
			want := map[uint32]uint32{}
			for k, v := range now.want {
				want[k] = v
			}
			kept = append(kept, version{Clone(now.m), want})
		}
		for i, v := range kept {
			checkCow(t, i, v.m, v.want)
		}
	})
}

func checkCow(t *rapid.T, i int, m Map[uint32, uint32], want map[uint32]uint32) {
	if Len(m) != len(want) {
		t.Fatalf("copy %d has %d keys, want %d", i, Len(m), len(want))
	}
	before, n := uint32(0), 0
	Each(m, func(k, v uint32) bool {
		if n > 0 && k <= before || want[k] != v {
			t.Fatalf("copy %d: key %d is %d after key %d, want %d", i, k, v, before, want[k])
		}
		before, n = k, n+1
		return true
	})
	free := uint32(0)
	for {
		if _, ok := want[free]; !ok {
			break
		}
		free++
	}
	if got := LowestFree(m); got != free {
		t.Fatalf("copy %d: lowest free key %d, want %d", i, got, free)
	}
	for _, bound := range []uint32{0, 1, 150, 400} {
		last, has := uint32(0), false
		for k := range want {
			if k < bound && (!has || k > last) {
				last, has = k, true
			}
		}
		if k, _, ok := Before(m, bound); ok != has || k != last {
			t.Fatalf("copy %d: before %d is %d, %t, want %d, %t", i, bound, k, ok, last, has)
		}
	}
}

func TestBytesAndEditsFollowWritesAndRollbacks(t *testing.T) {
	m := NewSized[int](func(s *string) int { return len(*s) })
	one, two, three := new("a"), new("bb"), new("ccc")
	Set(&m, 1, one)
	Set(&m, 2, two)
	edits := Track(&m)
	Delete(&m, 2)
	Delete(&m, 9)
	Set(&m, 1, two)
	Set(&m, 1, three)
	Insert(&m, 1, one)
	Insert(&m, 3, one)
	before := Clone(m)
	if Set(&m, 4, two); m.Bytes != 6 || before.Bytes != 4 {
		t.Errorf("%d bytes, and %d in the clone; want 6 and 4", m.Bytes, before.Bytes)
	}
	m = before
	if got, want := edits(), []Edit[string]{{one, three}, {two, nil}, {nil, one}}; !slices.Equal(got, want) {
		t.Errorf("edits %v, want %v", got, want)
	}
}
