package broker

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// AsksPersisted reports whether the topic of a place has its sends synced however the server is set.
func (c *Conn) AsksPersisted(p Place) bool {
	t, err := c.broker.backend.View().Topic(galgo.NumericID(p.Stream), galgo.NumericID(p.Topic))
	return err == nil && t.Options.Durability() == schema.DurabilityFsync
}
