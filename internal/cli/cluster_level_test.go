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
			[]nodeStatus{{Name: "a", Level: &client.ClusterLevel{Level: 7, Known: 7, Allowed: 7, ClusterID: "id"}}, {Name: "b", Error: "refused"}},
			[]string{"level 7 of 7, cluster id id"},
		},
		{
			[]nodeStatus{
				{Name: "a", Level: &client.ClusterLevel{Level: 6, Known: 7, Allowed: 7}}, {Name: "b", Level: &client.ClusterLevel{Level: 6, Known: 7, Allowed: 6}},
				{Name: "c", Level: &client.ClusterLevel{Level: 6, Known: 6, Allowed: 6}}, {Name: "d", Error: "refused"},
			},
			[]string{
				"level 6 of 7", "b keeps the level from being raised: its cluster.level_max is 6",
				"c keeps the level from being raised: it still runs the previous release", "d keeps the level from being raised: it does not respond",
			},
		},
		{
			[]nodeStatus{{Name: "a", Level: &client.ClusterLevel{Level: 6, Known: 7, Allowed: 7}}},
			[]string{"level 6 of 7", "all nodes allow the upgrade: galgo cluster upgrade raises the level, and ends the way back to the previous release"},
		},
	} {
		if got := levelLines(test.statuses, false); !slices.Equal(got, test.want) {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
