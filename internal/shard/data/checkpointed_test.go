package data

import "testing"

// During an installation and before recovery, the state in memory does not show what the log on
// disk holds.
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
