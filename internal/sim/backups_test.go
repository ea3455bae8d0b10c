package sim

import (
	"os"
	"strconv"
	"testing"
)

// TEST_BACKUP_SEEDS sets the number of seeds.
func TestBackupsAreOfOneInstant(t *testing.T) {
	seeds, err := strconv.Atoi(os.Getenv("TEST_BACKUP_SEEDS"))
	if err != nil {
		seeds = 20
	}
	made := 0
	for seed := 1; seed <= seeds; seed++ {
		w, err := play(Options{Seed: uint64(seed), Backups: true}, false)
		if err != nil {
			t.Fatal(err)
		}
		if w.failure != nil {
			t.Errorf("seed %d with %d replicas: %v", seed, w.plan.replicas, w.failure)
		}
		made += w.backups.made
	}
	t.Logf("%d seeds made %d backups", seeds, made)
	if made < seeds {
		t.Errorf("%d seeds made only %d backups", seeds, made)
	}
}
