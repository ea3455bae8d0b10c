package meta

import (
	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// assignmentWatch tells the replica of the metadata what its own state says about its members.
type assignmentWatch struct {
	view       *metadata.View
	assignment membership.Assignment // of the view
	told       membership.Assignment
	peers      membership.NodeSet
}

// follow also passes all other nodes as sources, because a node that was away may know none of the members any more. A
// state that is in question starts no reconfiguration. It still names the members, or a learner could not compare with them.
func (w *assignmentWatch) follow(v *metadata.View, g *replica.Group[metadata.Output], cfg *Config) {
	if !cfg.InCluster() {
		return
	}
	if v != w.view {
		w.view, w.assignment = v, cfg.Owner.Assignment(v, vsr.MetadataGroup)
	}
	a, peers := w.assignment, cfg.Peers()
	if !g.Verdict().Sound() {
		a = membership.Assignment{Epoch: a.Epoch, Recorded: a.Recorded}
	}
	if a != w.told || peers != w.peers {
		w.told, w.peers = a, peers
		g.Assign(a, peers)
	}
}
