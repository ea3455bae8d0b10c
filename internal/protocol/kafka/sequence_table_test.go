package kafka

import (
	"math/rand/v2"
	"testing"

	"galgo/internal/partition"
)

// The keys crowd around the end of the table, whatever its size is, so that runs of slots wrap around.
func TestSequenceTableAgainstAMap(t *testing.T) {
	var table sequenceTable
	rng, want := rand.New(rand.NewPCG(1, 2)), map[uint64]partition.Sequence{}
	for phase, keys := range []uint64{1, 3, 30, 2} {
		for step := range 5000 {
			entry := batchTicket{(2+rng.Uint64N(keys))<<32 + rng.Uint64N(12) - 6, partition.Sequence(rng.IntN(2))}
			wantLast, wantFound := want[entry.key]
			if rng.IntN(3) == 0 {
				last, found := table.swap(entry)
				want[entry.key] = entry.sequence
				if last != wantLast || found != wantFound {
					t.Fatalf("phase %d, step %d: %v replaces %d, %t; want %d, %t", phase, step, entry, last, found, wantLast, wantFound)
				}
			} else {
				table.remove(entry)
				if wantLast == entry.sequence {
					delete(want, entry.key)
				}
			}
			if table.count != len(want) {
				t.Fatalf("phase %d, step %d: %d entries, want %d", phase, step, table.count, len(want))
			}
		}
	}
	for key, sequence := range want {
		table.remove(batchTicket{key, sequence})
	}
	if table.count > 0 || len(table.slots) > sequenceSlotsKept {
		t.Errorf("%d entries and %d slots are left", table.count, len(table.slots))
	}
}
