package meta

import (
	"galgo/internal/membership"
	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// assignmentWatch tells the replica of the metadata what its own state says about its members.
type assignmentWatch struct {
	view       *metadata.View
	assignment membership.Assignment
	peers      membership.NodeSet
}

// follow also passes all other nodes as sources, because a node that was away may know none of the members any more. A
// state that is in question starts no reconfiguration.
func (w *assignmentWatch) follow(v *metadata.View, g *replica.Group[metadata.Output], cfg *Config) {
	if !cfg.InCluster() || !g.Verdict().Sound() {
		return
	}
	a, peers := w.assignment, cfg.Peers()
	if v != w.view {
		a = cfg.Owner.Assignment(v, vsr.MetadataGroup)
	}
	if a != w.assignment || peers != w.peers {
		g.Assign(a, peers)
	}
	*w = assignmentWatch{v, a, peers}
}
