package broker

import (
	"galgo"
	"galgo/internal/metadata"
)

// Kept is the number of memberships whose tenures are remembered.
func (t *Tenures) Kept() int { return len(t.of) }

// Unreadable ends a poll that could not be read.
func (c *Conn) Unreadable(p *metadata.Partition, err error) (*Messages, galgo.Code) {
	m := newMessages(c.broker, 0)
	m.Count = 3
	return m, c.unreadable(p, m, err)
}

// AheadPlaces is for how many connections at a time messages are read ahead.
var AheadPlaces = aheadPlaces()
