package audit

import (
	"log/slog"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
)

// DescribeQueueChange returns the action and the attributes of the record of a change.
func DescribeQueueChange(view *metadata.View, c queues.Change) (action string, about []slog.Attr) {
	about = append(names{view}.topic(galgo.NumericID(c.Stream), galgo.NumericID(c.Topic)), slog.String("queue", c.Name))
	if settings := c.Describe(); len(settings) > 0 {
		about = append(about, listOf("options", settings))
	}
	return c.Action.String() + " queue", about
}
