package restore

import (
	"fmt"
	"strings"
	"testing"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
)

func catalogAtLevel(t *testing.T, level schema.Level) *catalog {
	return newCatalogAt(t, "root", metadata.RaiseLevel{Level: level, ID: metadata.ClusterID{1}, Founders: []topology.NodeInfo{{Name: "a", Disk: topology.DiskID{1}}}})
}

func TestARestoredTopicHoldsForIdleGroupsAsItsSourceDid(t *testing.T) {
	for level, holds := range map[schema.Level]bool{schema.Level4: true, schema.Level6: false, schema.Level7: false} {
		source, target := catalogAtLevel(t, level), newCatalog(t, "admin")
		source.create("a", 1)
		target.restore(metadata.RestoreSource{}, mustPlan(t, timeline{from: source.backup()}, metadata.RestoreSource{}), true)
		if got := target.topic("a"); got.IdleGroupsHold() != holds || got.Options.Configs.IdleGroupsHold() != holds {
			t.Errorf("a topic of level %d is restored with the configs %q", level, got.Options.Configs)
		}
	}
}

func TestABackupOfAnUpgradedClusterWaitsForTheUpgrade(t *testing.T) {
	source := newCatalog(t, "root")
	source.create("a", 1)
	_, err := newPlan(timeline{from: source.backup()}, new(metadata.RestoreSource), catalogAtLevel(t, schema.Level6).m.View())
	if !strings.Contains(fmt.Sprint(err), "galgo cluster upgrade") {
		t.Errorf("got %v, want a refusal that names the upgrade", err)
	}
}
