package iggy

import (
	"testing"

	"galgo/internal/backend"
)

func TestSemver(t *testing.T) {
	for version, want := range map[string]uint32{"1.2.3": 1002003, "1.2.3-dev": 1002003, "0.11.0": 11000, "dev": 0, "1.2": 0, "1.x.3": 0} {
		if got := StatsOf(&backend.Stats{ServerVersion: version}).ServerSemver; got != want {
			t.Errorf("%s is %d, want %d", version, got, want)
		}
	}
}
