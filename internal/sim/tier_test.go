package sim

import (
	"testing"

	"galgo/internal/testutil/testenv"
)

// TestTier plays each seed twice, because package tier is not written for the simulator alone.
func TestTier(t *testing.T) {
	t.Parallel()
	for seed := range testenv.Rounds(uint64(4)) {
		o := Options{Seed: seed, Replicas: 3, Steps: 15000, Faults: []string{tierName, "power", "restore"}}
		if a, b := run(t, o), run(t, o); a.Hash != b.Hash {
			t.Errorf("seed %d: hash %x, then %x", seed, a.Hash, b.Hash)
		}
	}
}

func TestTierWithOtherFeatures(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed, faults := range [][]string{{}, {transactionsName, "restore", "crash"}, {queuesName}, {mirrorsName}, {"full", "decay"}, {recoverName}} {
		run(t, Options{Seed: uint64(seed + 1), Faults: append(faults, tierName)})
	}
}

// In these runs the cache has a few blocks, which loads without a reader would fill.
func TestQueuesGetOnInASmallColdCache(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, seed := range []uint64{9, 23} {
		run(t, Options{Seed: seed, Replicas: 1, Faults: []string{tierName, queuesName}})
	}
}
