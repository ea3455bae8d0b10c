package sim

import (
	"testing"
)

// TestWhatSeedsDraw keeps most runs on the cluster that users get, and each pair of features in some of them.
func TestWhatSeedsDraw(t *testing.T) {
	const seeds = 3000
	newClusters, fixed, old, pairs := 0, 0, 0, map[[2]feature]int{}
	for seed := range uint64(seeds) {
		p, err := draw(Options{Seed: seed})
		if err != nil {
			t.Fatal(err)
		}
		if p.cluster == newCluster {
			newClusters++
		}
		if p.cluster == newCluster && p.replicas >= 3 && !p.grows && p.faults[faultHoles] && p.faults[faultDecay] {
			fixed++
		}
		if !p.cluster.from.IsServed() {
			old++
		}
		for _, a := range features {
			for _, b := range features {
				if p.features[a.name] && p.features[b.name] {
					pairs[[2]feature{a.name, b.name}]++
				}
			}
		}
	}
	if newClusters < seeds*77/100 || fixed < seeds/50 || old < seeds/20 {
		t.Errorf("of %d seeds, %d have a new cluster, %d of those with fixed members and corrupt logs and segments, and %d begin at a level that is not served", seeds, newClusters, fixed, old)
	}
	for _, a := range features {
		for _, b := range features {
			got := pairs[[2]feature{a.name, b.name}]
			if got < seeds/a.oneIn/b.oneIn/2 {
				t.Errorf("only %d of %d seeds have both %s and %s", got, seeds, a.name, b.name)
			}
		}
	}
}
