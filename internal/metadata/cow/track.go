package cow

import (
	"cmp"
	"slices"
)

// Edit is the value of a key before and after some writes. It is nil where the key was absent.
type Edit[T any] struct{ Before, After *T }

// write is a change of a map, with the value that it replaced.
type write[K cmp.Ordered, V any] struct {
	key K
	old V
}

// Track makes a map note its writes until the returned function is called, which returns their net effect in the order
// of the keys. A clone shares the notes, so they survive if *m is rolled back to one.
func Track[K cmp.Ordered, T any](m *Map[K, *T]) func() []Edit[T] {
	var writes []write[K, *T]
	m.writes = &writes
	return func() (edits []Edit[T]) {
		m.writes = nil
		slices.SortStableFunc(writes, func(a, b write[K, *T]) int { return cmp.Compare(a.key, b.key) })
		for _, first := range slices.CompactFunc(writes, func(a, b write[K, *T]) bool { return a.key == b.key }) {
			if now, _ := Get(*m, first.key); now != first.old {
				edits = append(edits, Edit[T]{first.old, now})
			}
		}
		return edits
	}
}
