package kafka

import (
	"slices"
	"testing"
	"time"
)

func TestOnlyALastingSearchForACoordinatorIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		seconds, want []int64
		movesAt       int64
	}{
		"a client that connects":        {seconds: []int64{1, 2, 3}},
		"the regular query":             {seconds: []int64{1, 31, 61}},
		"a client at an old address":    {seconds: []int64{1, 4, 11, 12, 20, 28}, want: []int64{11}},
		"a coordinator that moves anew": {seconds: []int64{1, 6, 11, 20, 25, 30}, movesAt: 20, want: []int64{11, 30}},
	} {
		var s coordinatorSearch
		var refused []int64
		told := toldCoordinator{key: "group", host: "old"}
		for _, second := range c.seconds {
			if second == c.movesAt {
				told.host = "new"
			}
			if s.record(told, time.Unix(second, 0)) {
				refused = append(refused, second)
			}
		}
		if !slices.Equal(refused, c.want) {
			t.Errorf("%s is refused at the seconds %v, want %v", name, refused, c.want)
		}
	}
}
