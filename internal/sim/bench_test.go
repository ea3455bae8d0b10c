package sim

import "testing"

// BenchmarkSeeds plays the seeds from 0 on. Compare runs with the same -benchtime, such as 40x.
func BenchmarkSeeds(b *testing.B) {
	for seed := uint64(0); b.Loop(); seed++ {
		if r, err := Run(Options{Seed: seed}); err != nil || r.Failure != nil {
			b.Fatalf("seed %d: %v, %v", seed, err, r.Failure)
		}
	}
}
