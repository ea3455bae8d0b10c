package segment

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestRangesAgreeWithASet(t *testing.T) {
	const size = 60
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var rs Ranges
		var has [size + 1]bool
		for range 4 {
			var added []Range
			for range rng.IntN(4) {
				from := rng.Uint64N(size - 5)
				r := Range{from, from + 1 + rng.Uint64N(5)}
				for o := r.From; o < r.To; o++ {
					has[o] = true
				}
				added = append(added, r)
			}
			shared, before := rs, slices.Clone(rs)
			if rs = rs.Union(NewRanges(added)); !slices.Equal(shared, before) {
				t.Fatalf("seed %d: the union has changed a set that a plan may hold", seed)
			}
		}
		if decoded, rest, err := CutRanges(rs.Append(nil), size); err != nil || len(rest) > 0 || !slices.Equal(decoded, rs) {
			t.Fatalf("seed %d: %v decodes to %v: %v", seed, rs, decoded, err)
		}
		for o := range uint64(size) {
			next, back := o, o
			for has[next] {
				next++
			}
			for back > 0 && has[back-1] {
				back--
			}
			first, wanted := rng.Uint64N(o+1), 1+rng.Uint64N(9)
			from, counted := o, uint64(0)
			for ; from > first && counted < wanted; from-- {
				if !has[from-1] {
					counted++
				}
			}
			gotFrom, gotCounted := rs.countBack(o, first, wanted)
			if rs.Has(o) != has[o] || rs.Skip(o) != next || rs.SkipBack(o) != back || gotFrom != from || gotCounted != counted || rs.count(from, o) != o-from-counted {
				t.Fatalf("seed %d: %v at %d, back by %d to %d: reached %d and counted %d, want %d and %d", seed, rs, o, wanted, first, gotFrom, gotCounted, from, counted)
			}
		}
	}
}
