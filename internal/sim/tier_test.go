package sim

import (
	"testing"

	"galgo/internal/testutil/testenv"
)

// TestTier plays each seed twice, because package tier is not written for the simulator alone.
func TestTier(t *testing.T) {
	t.Parallel()
	for seed := range testenv.Rounds(uint64(4)) {
		o := Options{Seed: seed, Replicas: 3, Steps: 15000, Faults: []string{"tier", "power", "restore"}}
		if a, b := run(t, o), run(t, o); a.Hash != b.Hash {
			t.Errorf("seed %d: hash %x, then %x", seed, a.Hash, b.Hash)
		}
	}
}

func TestTierWithOtherFeatures(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed, faults := range [][]string{{}, {"transactions", "restore", "crash"}, {"queues"}, {"mirrors"}, {"full", "decay"}, {recoverName}} {
		run(t, Options{Seed: uint64(seed + 1), Faults: append(faults, "tier")})
	}
}
