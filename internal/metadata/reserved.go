package metadata

import (
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/schema"
)

// OffsetsTopic is the name under which Kafka clients read the coordinated groups.
const OffsetsTopic = "__consumer_offsets"

// isReserved reports whether no topic may get this path, because it would hide the groups from all Kafka monitors. A
// topic that got it below Level3 keeps it.
func (s *state) isReserved(stream, topic string) bool {
	return s.level >= schema.Level3 && stream == topicname.DefaultStream && topic == OffsetsTopic
}
