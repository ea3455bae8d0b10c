package sim

import (
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

// TestMirrors plays a seed twice, because package mirror is not written for the simulator alone.
func TestMirrors(t *testing.T) {
	t.Parallel()
	o := Options{Seed: 1, Replicas: 3, Steps: 15000, Faults: []string{"mirrors", "crash", "partition"}}
	if a, b := run(t, o), run(t, o); a.Hash != b.Hash || a.Coverage.MirrorCopied == 0 {
		t.Errorf("hash %x, then %x; %d records were copied", a.Hash, b.Hash, a.Coverage.MirrorCopied)
	}
}

func TestMirrorsMeetEachFaultOfTheSource(t *testing.T) {
	t.Parallel()
	var total Coverage
	var missing []string
	for o := range aimedAt("Mirror") {
		r := run(t, o)
		total.Add(&r.Coverage)
		missing = nil
		for _, c := range total.Counters() {
			if strings.HasPrefix(c.Name, "Mirror") && c.Count == 0 {
				missing = append(missing, c.Name)
			}
		}
		if missing == nil {
			return
		}
	}
	t.Errorf("no run reaches %v", missing)
}

func TestMirrorsWithOtherFeatures(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed, faults := range [][]string{{}, {"backup", "crash"}, {"full", "power"}, {recoverName}} {
		run(t, Options{Seed: uint64(seed + 1), Faults: append(faults, "mirrors")})
	}
}
