package objstore

import (
	"cmp"
	"slices"
)

// Sorted puts entries into the order of List, and removes duplicates. A directory follows an object of the same name.
func Sorted(entries []Entry) []Entry {
	slices.SortFunc(entries, func(a, b Entry) int {
		switch {
		case a.Name != b.Name || a.Dir == b.Dir:
			return cmp.Compare(a.Name, b.Name)
		case a.Dir:
			return 1
		}
		return -1
	})
	return slices.Compact(entries)
}
