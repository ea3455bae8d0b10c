package kafka

import (
	"testing"
	"time"
)

func TestOnlyARepeatedLookupIsRedirected(t *testing.T) {
	var l repeatedLookup
	for _, c := range []struct {
		second   int64
		id, host string
		want     bool
	}{
		{0, "b", "old", false}, {10, "a", "old", false}, {11, "a", "old", false}, {100, "a", "old", false}, {140, "a", "old", true},
		{145, "a", "old", false}, {400, "a", "old", false}, {410, "a", "old", false}, {420, "a", "new", false}, {430, "a", "new", true},
	} {
		if got := l.record(toldCoordinator{key: c.id, host: c.host}, time.Unix(c.second, 0)); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
