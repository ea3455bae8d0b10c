package payload

import "slices"

// lastOfEachKey sorts the entries of a map in place. Of those with equal keys it keeps the last, as readers of both formats do.
func lastOfEachKey[E any](entries []E, compare func(a, b E) int) []E {
	slices.SortStableFunc(entries, compare)
	kept := entries[:0]
	for i, entry := range entries {
		if i == len(entries)-1 || compare(entry, entries[i+1]) != 0 {
			kept = append(kept, entry)
		}
	}
	return kept
}
