package sim

import (
	"math/rand/v2"
	"slices"
	"strings"

	"galgo/internal/config"
	"galgo/internal/storage/layout"
)

// faultReshard starts nodes with another number of shards.
const faultReshard fault = "reshard"

const partReshards part = 1 << 54

// reshards chooses system.shards for each start.
type reshards struct {
	w   *world
	rng *rand.Rand
}

// configOf returns the configuration of a node that starts. A corrupt log would be refused, so it keeps its shards.
func (r *reshards) configOf(n *node, fresh bool) config.Config {
	c := r.w.plan.config
	if !r.w.plan.faults[faultReshard] || fresh {
		return c
	}
	if c.System.Shards = 0; !n.corrupt && !n.holed && !r.w.faultsEnded && !r.w.nemesis.mustNotDisturb() && oneIn(r.rng, 2) {
		c.System.Shards = 1 + r.rng.IntN(4)
		r.w.logf("n%d starts with %d shards", n.id, c.System.Shards)
	}
	return c
}

// opened counts the shards that a start has left, whether or not it has succeeded.
func (r *reshards) opened(n *node) {
	if !r.w.plan.faults[faultReshard] {
		return
	}
	names, found := n.disk.Names(), 0
	for slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, layout.ShardLog(uint32(found))) }) {
		found++
	}
	if found > 0 && found != n.shards {
		n.shards = found
		r.w.cover.Reshards++
	}
}
