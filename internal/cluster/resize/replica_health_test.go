package resize

import (
	"slices"
	"testing"

	"galgo/internal/observe/problem"
	"galgo/internal/vsr/membership"
)

func TestOnlyLastingOutagesAreReported(t *testing.T) {
	survey := func(caughtUp ...int) (groups []problem.Replicas) {
		for i, n := range caughtUp {
			groups = append(groups, problem.Replicas{Group: uint64(i), Members: membership.All(3).Set(), CaughtUp: membership.All(n).Set()})
		}
		return groups
	}
	for name, c := range map[string]struct{ first, second, want []problem.Replicas }{
		"one group after another moves": {survey(1, 3), survey(3, 1), survey(3, 3)},
		"an outage lasts":               {survey(1, 2), survey(1, 3), survey(1, 2)},
		"the second survey times out":   {survey(1, 3), nil, survey(1, 3)},
	} {
		if got := confirmOutages(c.first, func() []problem.Replicas { return c.second }); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
	confirmOutages(survey(3, 2), func() []problem.Replicas {
		t.Error("groups that all have a quorum are surveyed again")
		return nil
	})
}
