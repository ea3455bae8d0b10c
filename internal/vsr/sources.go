package vsr

import "slices"

// sources are the nodes that a replica fetches from, beside the members of its epoch.
type sources struct {
	recorded Epoch   // by the metadata
	named    []uint8 // by the metadata
	later    []laterNode
}

// laterNode is a node whose replica has shown a later epoch.
type laterNode struct {
	node  uint8
	epoch Epoch
}

// NoteMetadata passes the epoch that the metadata has recorded for the group, and the nodes of its recorded and wanted
// members. They may be outdated. The core keeps the slice.
func (c *Core) NoteMetadata(recorded Epoch, nodes []uint8) {
	c.epochs.sources.recorded, c.epochs.sources.named = recorded, nodes
	c.Wake()
}

// NoteFirstMembers passes the members of epoch 0 to a learner that has started in it without knowing them.
func (c *Core) NoteFirstMembers(members []Member) {
	if len(c.epochs.current.Members) == 0 && !slices.Contains(members, c.cfg.Self) {
		c.setMembership(&Membership{Members: members})
	}
}

// noteLater reports whether the node has not shown that epoch before.
func (s *sources) noteLater(node uint8, epoch Epoch) (isNew bool) {
	i := slices.IndexFunc(s.later, func(l laterNode) bool { return l.node == node })
	if i < 0 {
		s.later = append(s.later, laterNode{node, epoch})
		return true
	}
	isNew, s.later[i].epoch = epoch > s.later[i].epoch, max(s.later[i].epoch, epoch)
	return isNew
}

func (s *sources) forgetUpTo(epoch Epoch) {
	s.later = slices.DeleteFunc(s.later, func(l laterNode) bool { return l.epoch <= epoch })
}

// sourceNodes returns the other nodes that may have a replica, in ascending order. A learner that hears its primary
// needs only the members: other learners may all lack the same ops.
func (c *Core) sourceNodes() (nodes []uint8) {
	if !c.confirmedWithin(c.timing.ElectionTicks) || c.epochs.sources.recorded > c.epoch {
		nodes = slices.Clone(c.epochs.sources.named)
	}
	for _, m := range c.epochs.current.Members {
		nodes = append(nodes, m.Node)
	}
	for _, l := range c.epochs.sources.later {
		nodes = append(nodes, l.node)
	}
	slices.Sort(nodes)
	return slices.DeleteFunc(slices.Compact(nodes), func(node uint8) bool { return node == c.node() })
}

// sourceAfter returns the next node to fetch from, in round-robin order. It returns its argument if there is no other.
func (c *Core) sourceAfter(node uint8) uint8 {
	nodes := c.sourceNodes()
	if len(nodes) == 0 {
		return node
	}
	return nodes[max(slices.IndexFunc(nodes, func(next uint8) bool { return next > node }), 0)]
}
