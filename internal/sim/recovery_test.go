package sim

import (
	"testing"

	"galgo/internal/testutil/testenv"
)

func TestRecoveryFromALostMajority(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed := range uint64(3) {
		run(t, Options{Seed: seed + 1, Faults: []string{recoverName}})
	}
}
