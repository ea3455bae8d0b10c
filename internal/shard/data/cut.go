package data

import (
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// Cutter is the shard's part in taking the state of all groups at one instant, which package backup describes. Its
// methods must run on the event loop.
type Cutter struct {
	*env
	repairer *repairer

	holding bool
	held    []*dataGroup // They have requests that wait for Release.
	marks   map[vsr.GroupID]*cutMark
	marked  []*cutMark // in the order of Mark
}

// cutMark is the op at which a group's state is wanted, and that state once it has been kept.
type cutMark struct {
	head  replica.Head
	g     *dataGroup
	state *partition.Export
}

// Hold makes all groups propose nothing until Release, and returns the heads of those that this node leads.
func (c *Cutter) Hold() (heads []replica.Head) {
	c.holding = true
	for _, g := range c.groups.sorted {
		if head, ok := g.replica.Head(g.spec.ID); ok {
			heads = append(heads, head)
		}
	}
	return heads
}

// holds reports whether the group's requests must wait.
func (c *Cutter) holds(g *dataGroup) bool {
	if c.holding && !g.held {
		g.held, c.held = true, append(c.held, g)
	}
	return c.holding
}

// Release ends Hold.
func (c *Cutter) Release() {
	for _, g := range c.held {
		g.held = false
		c.groups.activate(g)
	}
	c.holding, c.held = false, nil
}

// Views returns the view of every group.
func (c *Cutter) Views() []replica.GroupView {
	views := make([]replica.GroupView, len(c.groups.sorted))
	for i, g := range c.groups.sorted {
		views[i] = g.replica.HighestView(g.spec.ID)
	}
	return views
}

// Mark makes groups keep the state that they have at these heads, until the next Mark. Producers wait for Mark, so the
// state is copied later: when the group moves on, or when Marked asks for it.
func (c *Cutter) Mark(heads []replica.Head) {
	for _, m := range c.marked {
		m.g.mark = nil
		c.unpin(m)
	}
	c.marks, c.marked = make(map[vsr.GroupID]*cutMark, len(heads)), nil
	for _, head := range heads {
		if g := c.groups.byID[head.Group]; g != nil {
			g.mark = &cutMark{head: head, g: g}
			c.marks[head.Group], c.marked = g.mark, append(c.marked, g.mark)
		}
	}
}

func (c *Cutter) unpin(m *cutMark) {
	if m.state == nil {
		return
	}
	m.state.Unpin()
	switch {
	case m.g.gone:
		m.g.removeFiles(c.env)
	case m.g.machine.Store().Obsolete() > 0:
		c.groups.activate(m.g)
	}
}

// keepMarked must be called before the group's state changes.
func (g *dataGroup) keepMarked() {
	if m := g.mark; m != nil && m.state == nil && m.head.Is(&g.head) && g.exportable() {
		m.state = g.machine.Export(true)
	}
}

// exportable reports whether the group's state may leave the cluster. Nothing repairs it in a backup.
func (g *dataGroup) exportable() bool {
	return !g.gone && !g.install.active && g.replica.Verdict().Sound() && !g.replica.Contested() && g.repair.disputed == 0
}

// Marked returns the state of a group at its mark. Without one, pending says that the group may still reach it.
func (c *Cutter) Marked(id vsr.GroupID) (state *partition.Export, pending bool) {
	m := c.marks[id]
	if m == nil {
		return nil, false
	}
	m.g.keepMarked()
	if m.state != nil || m.g.gone || m.g.head.Op >= m.head.Op {
		return m.state, false
	}
	m.g.replica.Resume()
	return nil, true
}

// Current returns the state that a group has now, without pinning its files, or nil.
func (c *Cutter) Current(id vsr.GroupID) *partition.Export {
	if g := c.groups.byID[id]; g != nil && g.exportable() {
		return g.machine.Export(false)
	}
	return nil
}

// Contest starts the repair of a range in which another replica has other batches.
func (c *Cutter) Contest(id vsr.GroupID, from partition.Position, until uint64) {
	c.repairer.contest(c.groups.byID[id], from, until)
}
