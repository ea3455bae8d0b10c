package broker

import (
	"testing"
	"time"
)

func TestRateBetweenSamples(t *testing.T) {
	was := topicTotals{offsets: 100, arrived: 1000}
	for name, c := range map[string]struct {
		is    topicTotals
		want  Rate
		known bool
	}{
		"idle":               {was, Rate{}, true},
		"sends":              {topicTotals{offsets: 150, arrived: 3000}, Rate{5, 200}, true},
		"purged":             {topicTotals{offsets: 20, arrived: 1100, purges: 1}, Rate{2, 10}, true},
		"partitions deleted": {topicTotals{offsets: 50, arrived: 500}, Rate{}, true},
		"catching up":        {topicTotals{offsets: 1e9, incomplete: true}, Rate{}, false},
	} {
		if got, known := rateBetween(was, c.is, 10*time.Second); got != c.want || known != c.known {
			t.Errorf("%s: got %v, %v; want %v, %v", name, got, known, c.want, c.known)
		}
	}
}
