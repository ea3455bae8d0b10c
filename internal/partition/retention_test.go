package partition

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/storage/segment"
)

// fiveSegments is a partition of five segments with ten messages and 100 bytes each, written at
// the times 100, 200 and so on. The last one still takes batches. stored are the offsets of
// consumers.
func fiveSegments(stored ...uint64) *Machine {
	manifest := segment.Manifest{Next: 50, Time: 500}
	for i := range uint64(5) {
		manifest.Segments = append(manifest.Segments, segment.Info{Base: 10 * i, Last: 10*i + 9, Size: 100, Time: 100 * (i + 1), Sealed: i < 4})
	}
	m := loaded(manifest)
	for i, offset := range stored {
		m.consumers.store(StoreOffset{Kind: galgo.ConsumerKind(1 + i%2), Key: uint32(i), Offset: offset}, 0)
	}
	return m
}

func TestDisposable(t *testing.T) {
	for name, tt := range map[string]struct {
		stored []uint64
		rule   Retention
		below  uint64
	}{
		"no rule":                              {nil, Retention{Now: 1 << 40}, 0},
		"none old enough":                      {nil, Retention{Now: 199, Expiry: 100}, 0},
		"one just old enough":                  {nil, Retention{Now: 200, Expiry: 100}, 10},
		"all but the open one":                 {nil, Retention{Now: 1 << 40, Expiry: 1}, 40},
		"longer than there is time":            {nil, Retention{Now: 50, Expiry: 100}, 0},
		"as large as may be":                   {nil, Retention{Bytes: 500}, 0},
		"a byte too large":                     {nil, Retention{Bytes: 499}, 10},
		"far too large":                        {nil, Retention{Bytes: 1}, 40},
		"the farther of age and size":          {nil, Retention{Now: 300, Expiry: 100, Bytes: 499}, 20},
		"just enough is left":                  {nil, Retention{Bytes: 1, Keep: 300}, 20},
		"too little would be left":             {nil, Retention{Bytes: 1, Keep: 301}, 10},
		"up to an offset stored elsewhere":     {nil, Retention{Bytes: 1, KeepUnread: true, Groups: groupList{{Coordinated: true, Next: 20}}}, 20},
		"a group that has sought to the start": {nil, Retention{Bytes: 1, KeepUnread: true, Groups: groupList{{Coordinated: true}}}, 0},
		"an idle group":                        {[]uint64{25}, Retention{Bytes: 1, KeepUnread: true, Groups: groupList{{Coordinated: true, Idle: true}}}, 20},
		"a group without an offset":            {[]uint64{25}, Retention{Bytes: 1, KeepUnread: true, Groups: groupList{{ID: 7}}}, 0},
		"a new group behind old messages":      {[]uint64{25}, Retention{Now: 1 << 60, Bytes: 1, KeepUnread: true, GroupsExpire: true, Groups: groupList{{ID: 7, BegunAt: 1 << 60}}}, 0},
		"a group that has never begun":         {[]uint64{25}, Retention{Now: 1 << 60, Bytes: 1, KeepUnread: true, GroupsExpire: true, Groups: groupList{{ID: 7, BegunAt: 5}}}, 20},
		"up to a consumer":                     {[]uint64{25, 30}, Retention{Bytes: 1, KeepUnread: true}, 20},
		"up to the end of a segment":           {[]uint64{29}, Retention{Bytes: 1, KeepUnread: true}, 30},
		"consumers do not hold":                {[]uint64{0}, Retention{Bytes: 1}, 40},
		"a consumer that has read nothing":     {[]uint64{0, 35}, Retention{Bytes: 1, KeepUnread: true}, 0},
	} {
		if got, _ := fiveSegments(tt.stored...).Disposable(tt.rule); got != tt.below {
			t.Errorf("%s: below %d, want %d", name, got, tt.below)
		}
	}
	for n, want := range []uint64{0, 10, 20, 30, 40, 40} {
		if got := fiveSegments().Oldest(n); got.Below != want {
			t.Errorf("the %d oldest: below %+v, want %d", n, got, want)
		}
	}
	if got := fiveSegments(12).Oldest(3); got != (Bound{10, 100}) {
		t.Errorf("the oldest, with a consumer at 12: %+v, want the first", got)
	}
	// Even times that go back, which no log has, leave no gap between segments.
	manifest := fiveSegments().State().Manifest
	manifest.Segments[1].Time = 1000
	m := loaded(manifest)
	if got, _ := m.Disposable(Retention{Now: 900, Expiry: 1}); got != 10 {
		t.Errorf("below %d, want 10: what follows a segment that is too young stays", got)
	}
}

// Only segments that end below the offset and were written by the time are selected.
func TestBounded(t *testing.T) {
	for b, want := range map[Bound]uint64{
		{}: 0, {9, 1000}: 0, {10, 99}: 0, {10, 100}: 10, {29, 1000}: 20, {1000, 250}: 20, {1000, 1000}: 40,
	} {
		if got := fiveSegments().Bounded(b, true); got != want {
			t.Errorf("%+v: below %d, want %d", b, got, want)
		}
	}
}

// A consumer's offset holds its segment, also if the store is in the log and not applied.
func TestDroppable(t *testing.T) {
	m := fiveSegments(35)
	if got := m.Droppable(30, 0, Retention{}); got != 30 {
		t.Errorf("below %d, want 30", got)
	}
	m.Frontier().NoteStore(39)
	m.Frontier().NoteStore(12)
	m.Frontier().NoteStore(39)
	if held, free := m.Droppable(30, 0, Retention{}), m.Droppable(30, 30, Retention{}); held != 10 || free != 30 {
		t.Errorf("below %d with a store of 12 under way, want 10; %d where nothing holds, want 30", held, free)
	}
	for range 2 {
		m.frontier.applied(&Entry{Operation: OpStoreOffset}, m.Store())
	}
	if got := m.Droppable(30, 0, Retention{}); got != 30 {
		t.Errorf("below %d when it is applied, want 30", got)
	}
	m.Frontier().NoteStore(0)
	m.ResetFrontier()
	if got := m.Droppable(30, 0, Retention{}); got != 30 {
		t.Errorf("below %d when it is abandoned, want 30", got)
	}
	m.Frontier().Inherit(Entry{Operation: OpStoreOffset, Body: StoreOffset{Kind: galgo.ConsumerSingle, Key: 1}.Append(nil)})
	if got := m.Droppable(30, 0, Retention{}); got != 0 {
		t.Errorf("below %d with one of another primary under way, want 0", got)
	}
}

func TestBefore(t *testing.T) {
	m := fiveSegments()
	for name, tt := range map[string]struct {
		bound  Bound
		before bool
	}{
		"no bound":                     {Bound{}, false},
		"a sealed segment":             {Bound{40, 400}, false},
		"the open one, sealed early":   {Bound{50, 500}, true},
		"the open one, with a batch":   {Bound{51, 501}, true},
		"a later one":                  {Bound{70, 700}, true},
		"offsets that were given anew": {Bound{70, 450}, false},
	} {
		if got := m.Before(tt.bound); got != tt.before {
			t.Errorf("%s: %v", name, got)
		}
	}
}

type groupList []DeclaredGroup

func (l groupList) Len() int                           { return len(l) }
func (l groupList) All(yield func(DeclaredGroup) bool) { slices.Values(l)(yield) }
