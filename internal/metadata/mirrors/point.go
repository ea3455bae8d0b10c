package mirrors

import (
	"math"
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/stored"
)

// HiddenMax limits the ranges of a point.
const HiddenMax = 1 << 15

// Range has the offsets From to To-1.
type Range = struct{ From, To uint64 }

// End is a partition of a galgo source in the last round, in native offsets. While Mirror.PointAt is set, the point has the
// records below Next, except for the Hidden ones. Stable bounds compaction even without a point (M21).
type End struct {
	Group, Stable, Next uint64
	Hidden              []Range
}

// Equal compares all fields.
func (e *End) Equal(o *End) bool {
	return e.Group == o.Group && e.Stable == o.Stable && e.Next == o.Next && slices.Equal(e.Hidden, o.Hidden)
}

func (e *End) size() int { return 24 + 4 + 16*len(e.Hidden) }

// EndOf finds the end of a partition by its consensus group. A partition without one has no record in the point.
func (v *View) EndOf(group uint64) (_ End, found bool) {
	if e, found := cow.Get(v.ends, group); found {
		return *e, true
	}
	return End{Group: group}, false
}

// PutEnd adds or replaces the end of a partition.
func (t *Table) PutEnd(e End) { cow.Set(&t.ends, e.Group, &e) }

// RemoveEnd removes the end of a partition, if it has one.
func (t *Table) RemoveEnd(group uint64) { cow.Delete(&t.ends, group) }

func appendEnd(b []byte, e End) []byte {
	return stored.AppendList(stored.AppendUint64s(b, e.Group, e.Stable, e.Next), e.Hidden, func(b []byte, r Range) []byte { return stored.AppendUint64s(b, r.From, r.To) })
}

func readEnd(r *stored.Reader) End {
	return End{r.Uint64(), r.Uint64(), r.Uint64(), stored.ReadList(r, HiddenMax, 16, func() Range { return Range{r.Uint64(), r.Uint64()} })}
}

func (t *Table) decodeEnds(r *stored.Reader, hasPartition func(group uint64) bool) {
	var group uint64
	for range r.Count(math.MaxUint32, 1) {
		e := readEnd(r)
		if e.Group <= group || !hasPartition(e.Group) {
			r.Fail(stored.ErrCorrupt, "the end of group %d is out of order, or lacks its partition", e.Group)
			return
		}
		group = e.Group
		t.PutEnd(e)
	}
}
