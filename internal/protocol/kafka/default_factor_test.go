package kafka

import (
	"testing"

	"galgo/internal/metadata/schema"
)

func TestDefaultFactorIsThatOfANewTopic(t *testing.T) {
	for rules, want := range map[schema.ReplicaRules]int{
		{Nodes: 2}:               2,
		{Nodes: 5, Placed: true}: 3,
		{Nodes: 5, Placed: true, FiveFounders: true}: 5,
		{Nodes: 3, Placed: true, Floor: 5}:           5,
	} {
		if got := defaultFactor(rules); got != want {
			t.Errorf("%+v: got %d, want %d", rules, got, want)
		}
	}
}
