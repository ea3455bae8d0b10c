package data

import (
	"testing"

	"galgo/internal/storage/wal"
)

// While a checkpoint is installed, and before a shard is recovered, memory does not tell what the log on disk has.
func TestNotCheckpointedWhileTheLogIsUnknown(t *testing.T) {
	for name, s := range map[string]interface{ Checkpointed() bool }{
		"partition that is installed": &Shard{sorted: []*dataGroup{{install: groupInstall{active: true}}}},
		"shard that is not recovered": &Shard{unrecovered: new(wal.Recovered)},
	} {
		if s.Checkpointed() {
			t.Errorf("%s: all its ops count as covered", name)
		}
	}
}
