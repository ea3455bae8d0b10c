package classic

import (
	"galgo"
	"galgo/internal/message/codec"
)

// StreamInfo is a stream in lists: [u32 id][u64 created at][u32 topics][u64 size][u64 messages]
// [name].
type StreamInfo struct {
	ID            uint32
	CreatedAt     uint64 // µs
	TopicsCount   uint32
	Size          uint64 // bytes
	MessagesCount uint64
	Name          string
}

func (s *StreamInfo) append(b []byte, g Generation) []byte {
	b = le.AppendUint64(le.AppendUint32(b, g.idOut(s.ID)), s.CreatedAt)
	b = le.AppendUint64(le.AppendUint32(b, s.TopicsCount), s.Size)
	return codec.AppendBytes8(le.AppendUint64(b, s.MessagesCount), s.Name)
}

// Streams is the response to stream.list, in the order of ids.
type Streams []StreamInfo

func (s Streams) Append(b []byte, g Generation) []byte {
	for i := range s {
		b = s[i].append(b, g)
	}
	return b
}

// StreamDetails is the response to stream.get and stream.create: the stream and its topics.
type StreamDetails struct {
	StreamInfo
	Topics Topics
}

// Append appends the body of the reply; TopicsCount is the length of Topics.
func (d StreamDetails) Append(b []byte, g Generation) []byte {
	d.TopicsCount = uint32(len(d.Topics))
	return d.Topics.Append(d.StreamInfo.append(b, g), g)
}

// TopicInfo is a topic in lists: [u32 id][u64 created at][u32 partitions][u64 message expiry]
// [u8 compression][u64 max size][u8 replication factor][u64 size][u64 messages][name].
type TopicInfo struct {
	ID                uint32
	CreatedAt         uint64 // µs
	PartitionsCount   uint32
	MessageExpiry     uint64 // µs
	Compression       galgo.CompressionAlgorithm
	MaxTopicSize      uint64 // bytes
	ReplicationFactor uint8  // 0 is written as 1
	Size              uint64 // bytes
	MessagesCount     uint64
	Name              string
}

func (t *TopicInfo) append(b []byte, g Generation) []byte {
	b = le.AppendUint64(le.AppendUint32(b, g.idOut(t.ID)), t.CreatedAt)
	b = le.AppendUint64(le.AppendUint32(b, t.PartitionsCount), t.MessageExpiry)
	b = le.AppendUint64(append(b, byte(t.Compression)), t.MaxTopicSize)
	b = le.AppendUint64(append(b, max(t.ReplicationFactor, 1)), t.Size)
	return codec.AppendBytes8(le.AppendUint64(b, t.MessagesCount), t.Name)
}

// Topics is the response to topic.list, in the order of ids.
type Topics []TopicInfo

func (t Topics) Append(b []byte, g Generation) []byte {
	for i := range t {
		b = t[i].append(b, g)
	}
	return b
}

// TopicDetails is the response to topic.get and topic.create: the topic and its partitions, each [u32 id]
// [u64 created at][u32 segments][u64 current offset][u64 size][u64 messages].
type TopicDetails struct {
	TopicInfo
	Partitions []PartitionInfo
}

// Append appends the body of the reply; PartitionsCount is the length of Partitions.
func (d TopicDetails) Append(b []byte, g Generation) []byte {
	d.PartitionsCount = uint32(len(d.Partitions))
	b = d.TopicInfo.append(b, g)
	for _, p := range d.Partitions {
		p.ID = g.idOut(p.ID)
		b = p.Append(b)
	}
	return b
}
