package cli

import (
	"slices"
	"testing"

	"galgo/client"
)

func TestLevelLines(t *testing.T) {
	for _, test := range []struct {
		statuses []nodeStatus
		want     []string
	}{
		{[]nodeStatus{{Name: "old"}}, nil},
		{
			[]nodeStatus{{Name: "a", Level: &client.ClusterLevel{Level: 3, Known: 3, Allowed: 3, ClusterID: "id"}}, {Name: "b", Error: "refused"}},
			[]string{"level 3 of 3, cluster id id"},
		},
		{
			[]nodeStatus{
				{Name: "a", Level: &client.ClusterLevel{Level: 2, Known: 3, Allowed: 3}}, {Name: "b", Level: &client.ClusterLevel{Level: 2, Known: 3, Allowed: 2}},
				{Name: "c", Level: &client.ClusterLevel{Level: 2, Known: 2, Allowed: 2}}, {Name: "d", Error: "refused"},
			},
			[]string{
				"level 2 of 3", "b keeps the level from being raised: its cluster.level_max is 2",
				"c keeps the level from being raised: it still runs the previous release", "d keeps the level from being raised: it does not respond",
			},
		},
	} {
		if got := levelLines(test.statuses, false); !slices.Equal(got, test.want) {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
