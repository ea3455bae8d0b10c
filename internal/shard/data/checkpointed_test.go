package data

import "testing"

// While a checkpoint is installed, and before a shard is recovered, memory does not tell what the log on disk has.
func TestNotCheckpointedWhileTheLogIsUnknown(t *testing.T) {
	for name, s := range map[string]interface{ Checkpointed() bool }{
		"partition that is installed": &Shard{env: &env{groups: &groupSet{sorted: []*dataGroup{{install: groupInstall{active: true}}}}}},
		"shard that is not recovered": &Shard{env: &env{groups: &groupSet{recovering: true}}},
	} {
		if s.Checkpointed() {
			t.Errorf("%s: all its ops count as covered", name)
		}
	}
}
