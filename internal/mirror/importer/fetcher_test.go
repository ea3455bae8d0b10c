package importer

import (
	"testing"
	"time"

	"galgo"
	"galgo/internal/sys/clock"
)

func TestOnlyAnOutageOfACompactedCopyIsDoubted(t *testing.T) {
	for _, test := range []struct {
		behind, retention uint64
		want              bool
	}{{0, 100 * outageMin, false}, {2 * outageMin, 100 * outageMin, true}, {2 * outageMin, galgo.Never, false}} {
		got := false
		f := fetcher{Importer: &Importer{o: Options{Clock: clock.System{}, Doubt: func(string) { got = true }}}, retentions: map[string]uint64{"": test.retention}}
		c := partitionCopy{freshness: freshness{at: micros(time.Now()) - test.behind, retention: galgo.Never}}
		if err := f.checkTombstones(t.Context(), &c); err != nil || got != test.want {
			t.Errorf("%+v: %t, %v", test, got, err)
		}
	}
}
