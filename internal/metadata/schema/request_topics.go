package schema

import (
	"galgo"
	"galgo/internal/message/codec"
)

// StreamRequest names a stream: get, delete and purge stream, list topics.
// [ident stream]
type StreamRequest struct{ Stream galgo.Identifier }

func (r StreamRequest) Append(b []byte) []byte { return codec.AppendIdentifier(b, r.Stream) }

func DecodeStreamRequest(body []byte) (StreamRequest, error) {
	c := codec.NewReader("stream", body)
	r := StreamRequest{Stream: c.Identifier("stream")}
	if c.Err() != nil {
		return StreamRequest{}, c.Err()
	}
	return r, nil
}

// CreateStreamRequest makes a stream: [name][options].
type CreateStreamRequest struct {
	Name    string
	Options codec.Options // streams have no valid options
}

func (r CreateStreamRequest) Append(b []byte) []byte {
	return append(codec.AppendBytes8(b, r.Name), r.Options...)
}

func DecodeCreateStreamRequest(body []byte) (CreateStreamRequest, error) {
	c := codec.NewReader("create stream", body)
	r := CreateStreamRequest{Name: c.Name("name"), Options: c.Options()}
	if c.Err() != nil {
		return CreateStreamRequest{}, c.Err()
	}
	return r, nil
}

// UpdateStreamRequest renames a stream: [ident stream][name][options].
type UpdateStreamRequest struct {
	Stream  galgo.Identifier
	Name    string
	Options codec.Options // streams have no valid options
}

func (r UpdateStreamRequest) Append(b []byte) []byte {
	b = codec.AppendBytes8(codec.AppendIdentifier(b, r.Stream), r.Name)
	return append(b, r.Options...)
}

func DecodeUpdateStreamRequest(body []byte) (UpdateStreamRequest, error) {
	c := codec.NewReader("update stream", body)
	r := UpdateStreamRequest{Stream: c.Identifier("stream"), Name: c.Name("name"), Options: c.Options()}
	if c.Err() != nil {
		return UpdateStreamRequest{}, c.Err()
	}
	return r, nil
}

// TopicRequest names a topic: get, delete and purge topic, list groups.
// [ident stream][ident topic]
type TopicRequest struct {
	Stream galgo.Identifier
	Topic  galgo.Identifier
}

func (r TopicRequest) Append(b []byte) []byte {
	return codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic)
}

func DecodeTopicRequest(body []byte) (TopicRequest, error) {
	c := codec.NewReader("topic", body)
	r := TopicRequest{Stream: c.Identifier("stream"), Topic: c.Identifier("topic")}
	if c.Err() != nil {
		return TopicRequest{}, c.Err()
	}
	return r, nil
}

// CreateTopicRequest makes a topic: [ident stream][u32 partitions][name][options].
type CreateTopicRequest struct {
	Stream     galgo.Identifier
	Partitions uint32
	Name       string
	Options    codec.Options // see ParseTopicOptions
}

func (r CreateTopicRequest) Append(b []byte) []byte {
	b = le.AppendUint32(codec.AppendIdentifier(b, r.Stream), r.Partitions)
	return append(codec.AppendBytes8(b, r.Name), r.Options...)
}

func DecodeCreateTopicRequest(body []byte) (CreateTopicRequest, error) {
	c := codec.NewReader("create topic", body)
	r := CreateTopicRequest{
		Stream:     c.Identifier("stream"),
		Partitions: c.Uint32("partitions"),
		Name:       c.Name("name"),
		Options:    c.Options(),
	}
	if c.Err() != nil {
		return CreateTopicRequest{}, c.Err()
	}
	return r, nil
}

// UpdateTopicRequest changes a topic: [ident stream][ident topic][name][options].
type UpdateTopicRequest struct {
	Stream  galgo.Identifier
	Topic   galgo.Identifier
	Name    string        // always replaces the present one
	Options codec.Options // see TopicOptions.Update
}

func (r UpdateTopicRequest) Append(b []byte) []byte {
	b = codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic)
	return append(codec.AppendBytes8(b, r.Name), r.Options...)
}

func DecodeUpdateTopicRequest(body []byte) (UpdateTopicRequest, error) {
	c := codec.NewReader("update topic", body)
	r := UpdateTopicRequest{
		Stream:  c.Identifier("stream"),
		Topic:   c.Identifier("topic"),
		Name:    c.Name("name"),
		Options: c.Options(),
	}
	if c.Err() != nil {
		return UpdateTopicRequest{}, c.Err()
	}
	return r, nil
}

// PartitionsRequest adds partitions to a topic or removes the last ones:
// [ident stream][ident topic][u32 count].
type PartitionsRequest struct {
	Stream galgo.Identifier
	Topic  galgo.Identifier
	Count  uint32
}

func (r PartitionsRequest) Append(b []byte) []byte {
	b = codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic)
	return le.AppendUint32(b, r.Count)
}

func DecodePartitionsRequest(body []byte) (PartitionsRequest, error) {
	c := codec.NewReader("partitions", body)
	r := PartitionsRequest{Stream: c.Identifier("stream"), Topic: c.Identifier("topic"), Count: c.Uint32("count")}
	if c.Err() != nil {
		return PartitionsRequest{}, c.Err()
	}
	return r, nil
}

// DeleteSegmentsRequest removes the oldest sealed segments of a partition:
// [ident stream][ident topic][u32 partition][u32 segments].
type DeleteSegmentsRequest struct {
	Stream      galgo.Identifier
	Topic       galgo.Identifier
	PartitionID uint32
	Segments    uint32
}

func (r DeleteSegmentsRequest) Append(b []byte) []byte {
	b = codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic)
	return le.AppendUint32(le.AppendUint32(b, r.PartitionID), r.Segments)
}

func DecodeDeleteSegmentsRequest(body []byte) (DeleteSegmentsRequest, error) {
	c := codec.NewReader("delete segments", body)
	r := DeleteSegmentsRequest{
		Stream:      c.Identifier("stream"),
		Topic:       c.Identifier("topic"),
		PartitionID: c.Uint32("partition"),
		Segments:    c.Uint32("segments"),
	}
	if c.Err() != nil {
		return DeleteSegmentsRequest{}, c.Err()
	}
	return r, nil
}
