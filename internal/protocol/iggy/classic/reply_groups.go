package classic

import (
	"slices"

	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// Groups is the response to consumer_group.list.
type Groups []GroupInfo

func (l Groups) Append(b []byte, g Generation) []byte {
	l = slices.Clone(l)
	for i := range l {
		l[i].ID = g.idOut(l[i].ID)
	}
	return schema.AppendGroups(b, l)
}

// GroupDetails is the response to consumer_group.get and create: the group and its members.
type GroupDetails schema.ConsumerGroupDetails

// Append appends the body of the reply; MembersCount is the length of Members.
func (d GroupDetails) Append(b []byte, g Generation) []byte {
	d.ID = g.idOut(d.ID)
	d.Members = slices.Clone(d.Members)
	for i := range d.Members {
		partitions := slices.Clone(d.Members[i].Partitions)
		for j := range partitions {
			partitions[j] = g.idOut(partitions[j])
		}
		d.Members[i].Partitions = partitions
	}
	return schema.ConsumerGroupDetails(d).Append(b)
}

// ConsumerOffset is the response to consumer_offset.get.
type ConsumerOffset wire.ConsumerOffset

func (o ConsumerOffset) Append(b []byte, g Generation) []byte {
	o.PartitionID = g.idOut(o.PartitionID)
	return wire.ConsumerOffset(o).Append(b)
}
