package sim

import (
	"galgo/internal/shard/data"
)

const partGather part = 1<<59 + 1<<30

// drawGathering makes the shards gather batches for direct writes. A run is too short and too light for them to choose that by
// themselves, so they turn it on and off by the clock. They do so at any level, because no earlier release opens their disks.
func (p *plan) drawGathering(seed uint64) {
	rng := stream(seed, partGather)
	if p.features[featureGather] {
		p.gather = &data.GatherConfig{From: pick(rng, 1, 1, 500), ToggleTicks: pick(rng, 1, 7, 150), Allowed: func() bool { return true }}
		p.config.Partition.WriteOnceFrom = max(p.config.Partition.WriteOnceFrom, 2<<10)
	}
}
