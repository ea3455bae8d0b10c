package sim

import (
	"testing"

	"galgo/internal/testutil/testenv"
)

// TestQueues plays each seed twice, because package dispatch is not written for the simulator alone.
func TestQueues(t *testing.T) {
	t.Parallel()
	for seed := range testenv.Rounds(uint64(4)) {
		o := Options{Seed: seed, Replicas: 3, Steps: 15000, Faults: []string{"queues", "crash", "client", "clock"}}
		if a, b := run(t, o), run(t, o); a.Hash != b.Hash || a.Coverage.QueueAccepted == 0 {
			t.Errorf("seed %d: hash %x, then %x; %d messages were accepted", seed, a.Hash, b.Hash, a.Coverage.QueueAccepted)
		}
	}
}

func TestQueuesWithOtherFeatures(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed, faults := range [][]string{{}, {"transactions", "restore", "crash"}, {"full", "power"}, {recoverName}} {
		run(t, Options{Seed: uint64(seed + 1), Faults: append(faults, "queues")})
	}
}
