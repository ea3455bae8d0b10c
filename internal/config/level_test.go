package config

import (
	"errors"
	"testing"
)

func TestLevelMax(t *testing.T) {
	for text, want := range map[string]int{"0": 0, "6": 6, "7": 7} {
		c, _, err := Load(LoadInput{Set: []string{"cluster.level_max=" + text}})
		if err != nil || c.Cluster.LevelMax != want {
			t.Errorf("level_max=%s on a single node: %d, %v", text, c.Cluster.LevelMax, err)
		}
	}
	for _, text := range []string{"1", "5", "-2"} {
		_, _, err := Load(LoadInput{Set: []string{"cluster.level_max=" + text}})
		if !errors.Is(err, ErrInvalid) {
			t.Errorf("level_max=%s: %v, want it refused", text, err)
		}
	}
}
