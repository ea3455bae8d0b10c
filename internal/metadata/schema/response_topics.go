package schema

import (
	"galgo"
	"galgo/internal/message/codec"
)

// StreamInfo is a stream in lists and of stream.create: [u32 id][u64 created at]
// [u32 topics][u64 size][u64 messages][name][options32].
type StreamInfo struct {
	ID            uint32
	CreatedAt     uint64 // µs
	TopicsCount   uint32
	Size          uint64 // bytes
	MessagesCount uint64
	Name          string
	Options       codec.Options // aliases the body
}

// Append appends the stream: the payload of stream.create.
func (s StreamInfo) Append(b []byte) []byte {
	b = le.AppendUint64(le.AppendUint32(b, s.ID), s.CreatedAt)
	b = le.AppendUint32(b, s.TopicsCount)
	b = le.AppendUint64(le.AppendUint64(b, s.Size), s.MessagesCount)
	return codec.AppendBytes32(codec.AppendBytes8(b, s.Name), []byte(s.Options))
}

func readStreamInfo(c *codec.Reader) StreamInfo {
	return StreamInfo{
		ID: c.Uint32("stream id"), CreatedAt: c.Uint64("created at"), TopicsCount: c.Uint32("topics"),
		Size: c.Uint64("size"), MessagesCount: c.Uint64("messages"),
		Name: c.Name("name"), Options: c.Options32("stream options"),
	}
}

// AppendStreams appends the streams back to back, in the order of ids.
func AppendStreams(b []byte, streams []StreamInfo) []byte {
	for _, s := range streams {
		b = s.Append(b)
	}
	return b
}

// DecodeStreams reads streams to the end of the body.
func DecodeStreams(body []byte) ([]StreamInfo, error) {
	return codec.All("streams", body, readStreamInfo)
}

// TopicInfo is a topic in lists: [u32 id][u64 created at][u32 partitions]
// [u64 message expiry][u8 compression][u64 max size][u64 size][u64 messages][name]
// [options32 that the client set][options32 that the server filled in].
type TopicInfo struct {
	ID              uint32
	CreatedAt       uint64 // µs
	PartitionsCount uint32
	MessageExpiry   uint64 // µs
	Compression     galgo.CompressionAlgorithm
	MaxTopicSize    uint64 // bytes
	Size            uint64 // bytes
	MessagesCount   uint64
	Name            string
	Options         codec.Options // aliases the body
	DerivedOptions  codec.Options // aliases the body
}

const topicLeast = 4 + 8 + 4 + 8 + 1 + 8 + 8 + 8 + 2 + 4 + 4

// Append appends the topic.
func (t TopicInfo) Append(b []byte) []byte {
	b = le.AppendUint64(le.AppendUint32(b, t.ID), t.CreatedAt)
	b = le.AppendUint64(le.AppendUint32(b, t.PartitionsCount), t.MessageExpiry)
	b = le.AppendUint64(append(b, byte(t.Compression)), t.MaxTopicSize)
	b = le.AppendUint64(le.AppendUint64(b, t.Size), t.MessagesCount)
	b = codec.AppendBytes8(b, t.Name)
	return codec.AppendBytes32(codec.AppendBytes32(b, []byte(t.Options)), []byte(t.DerivedOptions))
}

func readTopicInfo(c *codec.Reader) TopicInfo {
	return TopicInfo{
		ID: c.Uint32("topic id"), CreatedAt: c.Uint64("created at"), PartitionsCount: c.Uint32("partitions"),
		MessageExpiry: c.Uint64("message expiry"), Compression: galgo.CompressionAlgorithm(c.Uint8("compression")),
		MaxTopicSize: c.Uint64("max topic size"), Size: c.Uint64("size"), MessagesCount: c.Uint64("messages"),
		Name: c.Name("name"), Options: c.Options32("topic options"), DerivedOptions: c.Options32("derived options"),
	}
}

// DecodeTopicInfo reads a topic without its partitions.
func DecodeTopicInfo(body []byte) (TopicInfo, error) {
	c := codec.NewReader("topic", body)
	t := readTopicInfo(&c)
	return t, c.End()
}

// AppendTopics appends [u32 count] and the topics, in the order of ids. It is the
// only list that has a count.
func AppendTopics(b []byte, topics []TopicInfo) []byte {
	b = le.AppendUint32(b, uint32(len(topics)))
	for _, t := range topics {
		b = t.Append(b)
	}
	return b
}

func DecodeTopics(body []byte) ([]TopicInfo, error) {
	c := codec.NewReader("topics", body)
	topics := readTopics(&c, c.Count("count", topicLeast))
	if err := c.End(); err != nil {
		return nil, err
	}
	return topics, nil
}

func readTopics(c *codec.Reader, n int) []TopicInfo {
	var topics []TopicInfo
	for i := 0; i < n && c.Err() == nil; i++ {
		topics = append(topics, readTopicInfo(c))
	}
	return topics
}

// StreamDetails is the response to stream.get: the stream, followed by its topics.
type StreamDetails struct {
	StreamInfo
	Topics []TopicInfo
}

// Append appends the body of the reply; TopicsCount is the length of Topics.
func (d StreamDetails) Append(b []byte) []byte {
	d.TopicsCount = uint32(len(d.Topics))
	b = d.StreamInfo.Append(b)
	for _, t := range d.Topics {
		b = t.Append(b)
	}
	return b
}

// DecodeStreamDetails reads the body of stream.get and stream.create. An empty body means that
// there is no such stream, which callers must check first.
func DecodeStreamDetails(body []byte) (StreamDetails, error) {
	c := codec.NewReader("stream", body)
	d := StreamDetails{StreamInfo: readStreamInfo(&c)}
	if uint64(d.TopicsCount)*topicLeast > uint64(c.Left()) {
		c.Fail("topics", "more topics than bytes")
	}
	if c.Err() == nil {
		d.Topics = readTopics(&c, int(d.TopicsCount))
	}
	if err := c.End(); err != nil {
		return StreamDetails{}, err
	}
	return d, nil
}

// PartitionInfo is a partition: [u32 id][u64 created at][u32 segments]
// [u64 current offset][u64 size][u64 messages].
type PartitionInfo struct {
	ID            uint32
	CreatedAt     uint64 // µs
	SegmentsCount uint32
	CurrentOffset uint64 // of the last committed message, 0 if there is none
	Size          uint64 // bytes
	MessagesCount uint64

	// Incarnation is that of metadata.Partition, or 0 if it is unknown. It is not part of this encoding.
	Incarnation uint64
}

const partitionSize = 40

// Append appends the partition, as in the details of its topic.
func (p PartitionInfo) Append(b []byte) []byte {
	b = le.AppendUint64(le.AppendUint32(b, p.ID), p.CreatedAt)
	b = le.AppendUint64(le.AppendUint32(b, p.SegmentsCount), p.CurrentOffset)
	return le.AppendUint64(le.AppendUint64(b, p.Size), p.MessagesCount)
}

// TopicDetails is the response to topic.get and topic.create: the topic, followed by its
// partitions.
type TopicDetails struct {
	TopicInfo
	Partitions []PartitionInfo
}

// Append appends the body of the reply; PartitionsCount is the length of
// Partitions.
func (d TopicDetails) Append(b []byte) []byte {
	d.PartitionsCount = uint32(len(d.Partitions))
	b = d.TopicInfo.Append(b)
	for _, p := range d.Partitions {
		b = p.Append(b)
	}
	return b
}

// DecodeTopicDetails reads the body. An empty body means that there is no such topic, which callers
// must check first.
func DecodeTopicDetails(body []byte) (TopicDetails, error) {
	c := codec.NewReader("topic", body)
	d := TopicDetails{TopicInfo: readTopicInfo(&c)}
	if uint64(d.PartitionsCount)*partitionSize > uint64(c.Left()) {
		c.Fail("partitions", "more partitions than bytes")
	}
	for i := uint32(0); i < d.PartitionsCount && c.Err() == nil; i++ {
		d.Partitions = append(d.Partitions, PartitionInfo{
			ID: c.Uint32("partition id"), CreatedAt: c.Uint64("created at"), SegmentsCount: c.Uint32("segments"),
			CurrentOffset: c.Uint64("current offset"), Size: c.Uint64("size"), MessagesCount: c.Uint64("messages"),
		})
	}
	if err := c.End(); err != nil {
		return TopicDetails{}, err
	}
	return d, nil
}
