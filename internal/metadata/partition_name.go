package metadata

import (
	"fmt"

	"galgo"
)

// PartitionName names the partition of a group for the operator. It returns "" if the view has none.
func PartitionName(v *View, group uint64) string {
	p, ok := v.PartitionOf(group)
	if !ok {
		return ""
	}
	t, _ := v.TopicOf(p)
	stream, _ := v.Stream(galgo.NumericID(p.Stream))
	return fmt.Sprintf("partition %d of topic %q in stream %q", p.ID, t.Name, stream.Name)
}
