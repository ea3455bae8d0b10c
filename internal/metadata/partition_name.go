package metadata

import (
	"fmt"

	"galgo"
	"galgo/internal/api/topicname"
)

// PartitionName names the partition of a group for the operator. It returns "" if the view has none.
func PartitionName(v *View, group uint64) string {
	p, ok := v.PartitionOf(group)
	if !ok {
		return ""
	}
	t, _ := v.TopicOf(p)
	stream, _ := v.Stream(galgo.NumericID(p.Stream))
	return fmt.Sprintf("partition %d of topic %q", p.ID, topicname.Join(stream.Name, t.Name))
}
