package sim

import (
	"testing"

	"galgo/internal/testutil/testenv"
)

func TestSchemasUnderFaults(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed, faults := range [][]string{{}, {"crash", "partition", "pause"}, {"restore", "crash"}, {recoverName}} {
		run(t, Options{Seed: uint64(seed + 1), Faults: append(faults, "schemas")})
	}
}
