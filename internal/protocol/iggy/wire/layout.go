package wire

import (
	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
)

// Layout encodes the responses that protocol 0.12 has changed. The zero value encodes those of 0.11, which are also the
// form in which the client table keeps them.
type Layout struct {
	V012 bool

	// Only 0.12 has the following.
	StreamOptions codec.Options // what the server fills in for each stream
	Replicas      int           // see schema.ReplicaRules.Default
	// Members returns the nodes that store a partition, and those that are in sync. Only AppendTopicDetails needs it.
	Members    func(partition uint32) (all, inSync []uint8)
	MetadataOp uint64 // of the state that the response describes
}

// AppendStream appends a stream of a list. In 0.12 a second options32 follows it, with what the server has filled in.
func (l *Layout) AppendStream(b []byte, s schema.StreamInfo) []byte {
	if b = s.Append(b); l.V012 {
		b = codec.AppendBytes32(b, []byte(l.StreamOptions))
	}
	return b
}

// AppendStreamDetails appends the response to stream.get and stream.create.
func (l *Layout) AppendStreamDetails(b []byte, d schema.StreamDetails) []byte {
	d.TopicsCount = uint32(len(d.Topics))
	b = l.AppendStream(b, d.StreamInfo)
	for _, t := range d.Topics {
		b = l.appendTopic(b, t)
	}
	return b
}

// appendTopic appends a topic of a list. In 0.12 it is [u32 id][u64 created at][u32 partitions][u64 size][u64 messages]
// [name][options32 that clients set][options32 that the server filled in].
func (l *Layout) appendTopic(b []byte, t schema.TopicInfo) []byte {
	if !l.V012 {
		return t.Append(b)
	}
	t.ResolveOptions(l.Replicas)
	b = le.AppendUint32(le.AppendUint64(le.AppendUint32(b, t.ID), t.CreatedAt), t.PartitionsCount)
	b = codec.AppendBytes8(le.AppendUint64(le.AppendUint64(b, t.Size), t.MessagesCount), t.Name)
	return codec.AppendBytes32(codec.AppendBytes32(b, []byte(t.Options)), []byte(t.DerivedOptions))
}

// AppendTopics appends [u32 count] and the topics.
func (l *Layout) AppendTopics(b []byte, topics []schema.TopicInfo) []byte {
	b = le.AppendUint32(b, uint32(len(topics)))
	for _, t := range topics {
		b = l.appendTopic(b, t)
	}
	return b
}

// AppendTopicDetails appends the response to topic.get and topic.create. In 0.12 each partition is followed by
// [context][u8 count, replica ids][u8 count, replica ids in sync].
func (l *Layout) AppendTopicDetails(b []byte, d schema.TopicDetails) []byte {
	d.PartitionsCount = uint32(len(d.Partitions))
	b = l.appendTopic(b, d.TopicInfo)
	for _, p := range d.Partitions {
		if b = p.Append(b); l.V012 {
			b = PartitionContext{Incarnation: p.Incarnation, MetadataOp: l.MetadataOp}.Append(b)
			all, inSync := l.Members(p.ID)
			b = append(append(b, byte(len(all))), all...)
			b = append(append(b, byte(len(inSync))), inSync...)
		}
	}
	return b
}

// AppendUser appends a user of a list. In 0.12 a second options32 follows it, which is always empty.
func (l *Layout) AppendUser(b []byte, u schema.UserInfo) []byte {
	if b = schema.AppendUsers(b, []schema.UserInfo{u}); l.V012 {
		b = le.AppendUint32(b, 0)
	}
	return b
}

// AppendUserDetails appends the response to user.get and user.create.
func (l *Layout) AppendUserDetails(b []byte, d schema.UserDetails) []byte {
	return d.AppendPermissions(l.AppendUser(b, d.UserInfo))
}

// AppendCluster appends the response to cluster.metadata. In 0.12 each node begins with its u8 replica id.
func (l *Layout) AppendCluster(b []byte, m ClusterMetadata) []byte {
	if !l.V012 {
		return m.Append(b)
	}
	b = le.AppendUint32(codec.AppendBytes32(b, m.Name), uint32(len(m.Nodes)))
	for _, n := range m.Nodes {
		b = n.append(append(b, n.Replica))
	}
	return b
}

// AppendStats appends the response to stats. In 0.12 it ends with [u64 open files][u64 limit of open files].
func (l *Layout) AppendStats(b []byte, s Stats) []byte {
	if b = s.Append(b); l.V012 {
		b = le.AppendUint64(le.AppendUint64(b, s.OpenFiles), s.OpenFilesLimit)
	}
	return b
}

// AppendOptionsOf appends the response to options.describe. In 0.12 each option has a byte of flags after its kind, and
// streams and users have options too.
func (l *Layout) AppendOptionsOf(b []byte, scope galgo.OptionScope) []byte {
	if !l.V012 {
		return AppendOptionDescriptions(b, DescribeOptions(scope))
	}
	options := schema.OptionsOf(scope)
	b = le.AppendUint32(b, uint32(len(options)))
	for _, o := range options {
		b = append(codec.AppendBytes8(b, o.Key), byte(o.Default.Kind), byte(o.Flags))
		b = codec.AppendBytes32(codec.AppendBytes32(b, o.Default.Data), o.Description)
	}
	return b
}
