package classic

import (
	"strconv"

	"galgo"
)

// StreamRequest names a stream: get, delete and purge stream, list topics. [ident stream]
type StreamRequest struct{ Stream galgo.Identifier }

func DecodeStreamRequest(g Generation, body []byte) (StreamRequest, error) {
	r := read(g, "stream", body)
	return result(&r, StreamRequest{Stream: r.identifier("stream")})
}

// CreateStreamRequest creates a stream: [name].
type CreateStreamRequest struct{ Name string }

func DecodeCreateStreamRequest(g Generation, body []byte) (CreateStreamRequest, error) {
	r := read(g, "create stream", body)
	r.wantedID()
	return result(&r, CreateStreamRequest{Name: r.Name("name")})
}

// UpdateStreamRequest renames a stream: [ident stream][name].
type UpdateStreamRequest struct {
	Stream galgo.Identifier
	Name   string
}

func DecodeUpdateStreamRequest(g Generation, body []byte) (UpdateStreamRequest, error) {
	r := read(g, "update stream", body)
	return result(&r, UpdateStreamRequest{Stream: r.identifier("stream"), Name: r.Name("name")})
}

// TopicRequest names a topic: get, delete and purge topic, list groups.
// [ident stream][ident topic]
type TopicRequest struct {
	Stream galgo.Identifier
	Topic  galgo.Identifier
}

func DecodeTopicRequest(g Generation, body []byte) (TopicRequest, error) {
	r := read(g, "topic", body)
	return result(&r, TopicRequest{Stream: r.identifier("stream"), Topic: r.identifier("topic")})
}

// TopicSettings are the fields of a request that creates or updates a topic: [u8 compression][u64
// message expiry][u64 maximum size][u8 replication factor][name].
type TopicSettings struct {
	Compression       galgo.CompressionAlgorithm
	MessageExpiry     uint64 // µs, galgo.Never or galgo.ServerDefault
	MaxTopicSize      uint64 // bytes, galgo.Never or galgo.ServerDefault
	ReplicationFactor uint8  // 0: the server's default
	Name              string
}

func (r *reader) topicSettings() TopicSettings {
	s := TopicSettings{
		Compression:       galgo.CompressionAlgorithm(r.Uint8("compression")),
		MessageExpiry:     r.Uint64("message expiry"),
		MaxTopicSize:      r.Uint64("max topic size"),
		ReplicationFactor: r.Uint8("replication factor"),
		Name:              r.Name("name"),
	}
	if s.Compression != galgo.CompressionNone && s.Compression != galgo.CompressionGzip {
		r.Fail("compression", "unknown algorithm "+strconv.Itoa(int(s.Compression)))
	}
	return s
}

// CreateTopicRequest creates a topic: [ident stream][u32 partitions][settings].
type CreateTopicRequest struct {
	Stream     galgo.Identifier
	Partitions uint32
	TopicSettings
}

func DecodeCreateTopicRequest(g Generation, body []byte) (CreateTopicRequest, error) {
	r := read(g, "create topic", body)
	t := CreateTopicRequest{Stream: r.identifier("stream")}
	r.wantedID()
	t.Partitions, t.TopicSettings = r.Uint32("partitions"), r.topicSettings()
	return result(&r, t)
}

// UpdateTopicRequest changes a topic: [ident stream][ident topic][settings]. All settings
// replace the present ones.
type UpdateTopicRequest struct {
	Stream galgo.Identifier
	Topic  galgo.Identifier
	TopicSettings
}

func DecodeUpdateTopicRequest(g Generation, body []byte) (UpdateTopicRequest, error) {
	r := read(g, "update topic", body)
	return result(&r, UpdateTopicRequest{
		Stream:        r.identifier("stream"),
		Topic:         r.identifier("topic"),
		TopicSettings: r.topicSettings(),
	})
}

// PartitionsRequest adds partitions to a topic or removes the last ones: [ident stream]
// [ident topic][u32 count].
type PartitionsRequest struct {
	Stream galgo.Identifier
	Topic  galgo.Identifier
	Count  uint32
}

func DecodePartitionsRequest(g Generation, body []byte) (PartitionsRequest, error) {
	r := read(g, "partitions", body)
	return result(&r, PartitionsRequest{
		Stream: r.identifier("stream"),
		Topic:  r.identifier("topic"),
		Count:  r.Uint32("count"),
	})
}

// DeleteSegmentsRequest removes the oldest sealed segments of a partition: [ident stream]
// [ident topic][u32 partition][u32 segments].
type DeleteSegmentsRequest struct {
	Stream      galgo.Identifier
	Topic       galgo.Identifier
	PartitionID uint32
	Segments    uint32
}

func DecodeDeleteSegmentsRequest(g Generation, body []byte) (DeleteSegmentsRequest, error) {
	r := read(g, "delete segments", body)
	return result(&r, DeleteSegmentsRequest{
		Stream:      r.identifier("stream"),
		Topic:       r.identifier("topic"),
		PartitionID: r.id("partition"),
		Segments:    r.Uint32("segments"),
	})
}
