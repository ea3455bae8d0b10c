package meta

import (
	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// Cutter is the shard's part in taking the state of all groups at one instant. Its methods are those of data.Cutter,
// and must run on the event loop.
type Cutter struct {
	m       *Shard
	holding bool
	mark    *replica.Head
	view    *metadata.View // the state at mark, once it has been kept
}

// Hold makes the group propose nothing until Release, and returns its head if this node leads it.
func (c *Cutter) Hold() []replica.Head {
	c.holding = true
	if head, ok := c.m.group.Head(vsr.MetadataGroup); ok {
		return []replica.Head{head}
	}
	return nil
}

// Release ends Hold.
func (c *Cutter) Release() { c.holding = false }

// Views returns the view of the group.
func (c *Cutter) Views() []replica.GroupView {
	return []replica.GroupView{c.m.group.HighestView(vsr.MetadataGroup)}
}

// Mark makes the shard keep the state that it has at the head, if there is one, until the next Mark.
func (c *Cutter) Mark(heads []replica.Head) {
	c.mark, c.view = nil, nil
	if len(heads) > 0 {
		c.mark = &heads[0]
	}
}

// keepMarked must be called before the state changes.
func (c *Cutter) keepMarked() {
	if c.mark != nil && c.view == nil && c.mark.Is(&c.m.ckpt.head.Header) && c.m.group.Verdict().Sound() && !c.m.group.Contested() {
		c.view = c.m.machine.View()
	}
}

// Marked returns the state at the mark. Without one, pending says that the group may still reach it.
func (c *Cutter) Marked() (view *metadata.View, pending bool) {
	c.keepMarked()
	return c.view, c.view == nil && c.mark != nil && c.m.ckpt.head.Op < c.mark.Op
}
