package kafka

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyALastingSearchForACoordinatorIsCorrected(t *testing.T) {
	for name, c := range map[string]struct {
		franz         bool
		kind          int8
		seconds, want []int64
		movesAt       int64
	}{
		"a consumer that connects":       {seconds: []int64{1, 2, 3}},
		"the regular query":              {seconds: []int64{1, 31, 61}},
		"a consumer at an old address":   {seconds: []int64{1, 4, 11, 12, 20, 28, 36, 44, 52}, want: []int64{11, 52}},
		"a coordinator that moves anew":  {seconds: []int64{1, 6, 11, 20, 25, 30}, movesAt: 20, want: []int64{11, 30}},
		"a producer that connects":       {kind: ofTransaction, seconds: []int64{1, 2, 3, 200}},
		"a producer that asks all nodes": {kind: ofTransaction, seconds: []int64{1, 41, 42, 71, 101}, want: []int64{41, 71}},
		"a producer after a move":        {kind: ofTransaction, seconds: []int64{1, 2, 3}, movesAt: 1, want: []int64{1}},
		"franz-go without a move":        {franz: true, kind: ofTransaction, seconds: []int64{1, 5, 40}},
		"franz-go after a move":          {franz: true, kind: ofTransaction, seconds: []int64{1, 2, 5, 6, 20, 310, 320}, movesAt: 1, want: []int64{5, 20}},
		"a consumer of franz-go":         {franz: true, seconds: []int64{1, 9, 17}, movesAt: 1},
	} {
		r, n := &request{link: &connection{franz: c.franz, librdkafka: !c.franz}}, node{id: 1, host: "old"}
		var corrected []int64
		for _, second := range c.seconds {
			now := time.Unix(second, 0)
			if second == c.movesAt {
				n.host, n.movedAt = "new", now
			}
			if told, err, _ := r.correctFormerAddress(&kmsg.FindCoordinatorRequest{CoordinatorType: c.kind, CoordinatorKey: "k", CoordinatorKeys: []string{"k"}}, n, now); err != nil || told != n {
				corrected = append(corrected, second)
			}
			// A producer also looks for the coordinator of its group.
			r.correctFormerAddress(&kmsg.FindCoordinatorRequest{CoordinatorType: 1 - c.kind, CoordinatorKey: "other"}, n, now)
		}
		if !slices.Equal(corrected, c.want) {
			t.Errorf("%s is corrected at the seconds %v, want %v", name, corrected, c.want)
		}
	}
}
