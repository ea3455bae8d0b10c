package backup

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/backup/archive"
)

// The store has none of the packs that it lists, so each one that is read stays unreadable.
func TestTheScrubReachesOldPacksWhileNewOnesArrive(t *testing.T) {
	const old = 20
	series, rng := newSeries(t), rand.New(rand.NewPCG(1, 2))
	var s scrubber
	var extents []archive.Extent
	for n := range uint64(5 * old) {
		extents = append(extents, archive.Extent{Pack: archive.Pack{Object: archive.Object{Number: n, Random: rng.Uint64()}}})
		from := base{Index: &archive.Index{Partitions: []archive.Partition{{Segments: []archive.Segment{{Extents: extents}}}}}, stored: map[archive.Pack]bool{}}
		for _, e := range extents {
			from.stored[e.Pack] = true
		}
		if n < old {
			continue
		}
		s.scrub(t.Context(), series, from, slog.New(slog.DiscardHandler))
		if len(from.stored)+len(s.unreadable) != len(extents) {
			t.Fatalf("%d of %d packs count as stored, and %d are unreadable", len(from.stored), len(extents), len(s.unreadable))
		}
	}
	for _, e := range extents[:old] {
		if !slices.Contains(s.unreadable, e.Pack) {
			t.Errorf("pack %d was never read", e.Pack.Number)
		}
	}
}
