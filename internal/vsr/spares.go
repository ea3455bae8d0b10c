package vsr

const (
	// spareMax is the largest capacity, in elements, of a slice that is kept.
	spareMax = 2 * windowMax
	// sparesMax limits the slices of each kind. So many groups rarely have work in one turn of their event loop.
	sparesMax = 1024
)

// Spares holds the emptied slices of performed Readys for all cores of one event loop. A busy core then allocates none, and
// an idle one keeps none. The zero value is empty.
type Spares struct {
	appends spareSlices[*Prepare]
	sends   spareSlices[Message]
	commits spareSlices[Committed]
}

type spareSlices[T any] [][]T

// orSpare returns a slice to append to, which is s unless that has no memory.
func (all *spareSlices[T]) orSpare(s []T) []T {
	last := len(*all) - 1
	if cap(s) > 0 || last < 0 {
		return s
	}
	s, (*all)[last] = (*all)[last], nil
	*all = (*all)[:last]
	return s
}

func (all *spareSlices[T]) put(s []T) {
	if cap(s) > 0 && cap(s) <= spareMax && len(*all) < sparesMax {
		clear(s)
		*all = append(*all, s[:0])
	}
}
