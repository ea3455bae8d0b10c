package broker

import (
	"testing"

	"galgo/internal/backend"
	"galgo/internal/metadata/schema"
)

func TestLevels(t *testing.T) {
	for name, test := range map[string]struct {
		backend.Levels
		supported, confirmed schema.Level
	}{
		"a node of the first release": {backend.Levels{Recorded: 2, Lowest: 1}, 1, 1},
		"all nodes met, not raised":   {backend.Levels{Recorded: 2, Lowest: 3}, 2, 2},
		"a node is down, not raised":  {backend.Levels{Recorded: 2, Lowest: 2, Unknown: true}, 2, 0},
		"a node is down, and raised":  {backend.Levels{Recorded: 3, Lowest: 2, Unknown: true}, 3, 3},
		"raised, with old handshakes": {backend.Levels{Recorded: 3, Lowest: 1}, 3, 3},
	} {
		for level := schema.Level1; level <= schema.LevelAutomatic; level++ {
			if test.Supports(level) != (level <= test.supported) || test.Confirms(level) != (level <= test.confirmed) {
				t.Errorf("%s: level %d is supported: %v, confirmed: %v", name, level, test.Supports(level), test.Confirms(level))
			}
		}
	}
}
