package sim

import "galgo/internal/vsr/membership"

// partOversize is the random stream that decides which nodes have little memory.
const partOversize part = 1 << 33

// oversizeAbove is the size above which a body is oversize on such a node. The turns are not simulated, so none is refused.
const oversizeAbove = 1500

// drawSmallNodes gives some nodes little memory, in one cluster of eight.
func (p *plan) drawSmallNodes(seed uint64) {
	rng := stream(seed, partOversize)
	if p.replicas > 1 && oneIn(rng, 8) {
		p.small = 1<<rng.IntN(p.replicas) | rng.Uint64N(1<<p.replicas)
	}
}

// oversizeOn returns Options.OversizeAbove of a node's engine.
func (p *plan) oversizeOn(id membership.NodeID) uint32 {
	if p.small>>id&1 == 0 {
		return 0
	}
	return oversizeAbove
}
