package v1

import (
	"slices"
	"testing"

	"galgo/internal/broker/fetch"
)

func TestCursorsOfTheFirstVersionAreRead(t *testing.T) {
	got, created := parseCursor("AQCAxqR-jQMAAgcBrAI_ugIO")
	if want := []fetch.Mark{{Partition: 2, Group: 7, Generation: 1, Offset: 300}}; !slices.Equal(got, want) || created != 1e15 {
		t.Errorf("got %v of %d, want %v of 1e15", got, created, want)
	}
}

func FuzzCursor(f *testing.F) {
	f.Add("AQCAxqR-jQMAAgcBrAI_ugIO")
	f.Fuzz(func(_ *testing.T, cursor string) { parseCursor(cursor) })
}
