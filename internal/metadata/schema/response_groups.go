package schema

import "galgo/internal/message/codec"

// GroupInfo is a consumer group in lists: [u32 id][u32 partitions][u32 members]
// [name].
type GroupInfo struct {
	ID              uint32
	PartitionsCount uint32 // of the topic
	MembersCount    uint32
	Name            string
}

func (g GroupInfo) append(b []byte) []byte {
	b = le.AppendUint32(le.AppendUint32(b, g.ID), g.PartitionsCount)
	return codec.AppendBytes8(le.AppendUint32(b, g.MembersCount), g.Name)
}

func readGroupInfo(c *codec.Reader) GroupInfo {
	return GroupInfo{
		ID: c.Uint32("group id"), PartitionsCount: c.Uint32("partitions"), MembersCount: c.Uint32("members"), Name: c.Name("name"),
	}
}

// AppendGroups appends the groups back to back.
func AppendGroups(b []byte, groups []GroupInfo) []byte {
	for _, g := range groups {
		b = g.append(b)
	}
	return b
}

// DecodeGroups reads groups to the end of the body.
func DecodeGroups(body []byte) ([]GroupInfo, error) {
	return codec.All("consumer groups", body, readGroupInfo)
}

// GroupMember is a member and its partitions: [u32 id][u32 count][u32 partition]*.
type GroupMember struct {
	ID         uint32
	Partitions []uint32
}

// ConsumerGroupDetails is the response to consumer_group.get and create: the group, followed by its
// members.
type ConsumerGroupDetails struct {
	GroupInfo
	Members []GroupMember
}

// Append appends the body of the reply; MembersCount is the length of Members.
func (d ConsumerGroupDetails) Append(b []byte) []byte {
	d.MembersCount = uint32(len(d.Members))
	b = d.GroupInfo.append(b)
	for _, m := range d.Members {
		b = codec.AppendNumbers(le.AppendUint32(b, m.ID), m.Partitions)
	}
	return b
}

// DecodeConsumerGroupDetails reads the body. An empty body means that there is no such group, which
// callers must check first.
func DecodeConsumerGroupDetails(body []byte) (ConsumerGroupDetails, error) {
	c := codec.NewReader("consumer group", body)
	const least = 8
	d := ConsumerGroupDetails{GroupInfo: readGroupInfo(&c)}
	if uint64(d.MembersCount)*least > uint64(c.Left()) {
		c.Fail("members", "more members than bytes")
	}
	for i := uint32(0); i < d.MembersCount && c.Err() == nil; i++ {
		d.Members = append(d.Members, GroupMember{ID: c.Uint32("member id"), Partitions: c.Numbers("member partitions")})
	}
	if err := c.End(); err != nil {
		return ConsumerGroupDetails{}, err
	}
	return d, nil
}

// GroupAssignment is the response to consumer_group.sync: [u64 generation][u32 count][u32
// partition]*. An empty body means that the client is not a member.
type GroupAssignment struct {
	Generation uint64
	Partitions []uint32 // that the member may poll now
}

func (a GroupAssignment) Append(b []byte) []byte {
	return codec.AppendNumbers(le.AppendUint64(b, a.Generation), a.Partitions)
}

// DecodeGroupAssignment reads the body. Callers must check for an empty body first.
func DecodeGroupAssignment(body []byte) (GroupAssignment, error) {
	c := codec.NewReader("group assignment", body)
	a := GroupAssignment{Generation: c.Uint64("generation"), Partitions: c.Numbers("partitions")}
	if err := c.End(); err != nil {
		return GroupAssignment{}, err
	}
	return a, nil
}
