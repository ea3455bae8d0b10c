package client

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// Topic describes a topic, with its settings, size and message count.
type Topic struct {
	ID              uint32
	Name            string
	CreatedAt       uint64 // µs
	PartitionsCount uint32
	MessageExpiry   uint64 // µs, or galgo.Never
	Compression     galgo.CompressionAlgorithm
	MaxSize         uint64 // bytes, or galgo.Never
	Size            uint64 // bytes
	MessagesCount   uint64
	// Options lists the options that were set explicitly. DefaultOptions lists all others.
	Options        []galgo.Header
	DefaultOptions []galgo.Header
	// RetentionBytes is what each partition keeps by the config retention.bytes, or galgo.Never. MaxSize then has the sum.
	RetentionBytes uint64
	// DeletesUnread means that the topic has a limit of age or size, and that [galgo.OptionKeepUnread] is off.
	DeletesUnread bool
	// CatchingUp means that the node that has responded has yet to copy messages of the topic. The sizes, counts and
	// offsets of the topic and its partitions are then too low; another node has the right ones.
	CatchingUp bool
	// Restoring means that the topic is being restored from a backup. Its counts are too low, and its sends and reads wait.
	Restoring bool
	// MayHideMessages means that MessagesCount may include messages of aborted or open transactions. [Client.TopicRetention] counts them.
	MayHideMessages bool
	// Mirror names the mirror that copies the topic from another cluster. Until it is promoted, sends fail with
	// [galgo.CodeTopicMirrored].
	Mirror string
}

// Partition describes one partition of a topic, with its last offset, size and message count.
type Partition struct {
	ID            uint32
	CreatedAt     uint64 // µs
	SegmentsCount uint32
	CurrentOffset uint64 // of the last message; 0 also if there is none
	Size          uint64 // bytes
	MessagesCount uint64
}

// TopicDetails is a topic with its partitions.
type TopicDetails struct {
	Topic
	Partitions []Partition
}

// TopicSpec describes a new topic.
type TopicSpec struct {
	Name       string
	Partitions uint32 // at most 1000
	// Options are made with TopicOption. [Client.DescribeOptions] lists them.
	Options []galgo.Header
}

// TopicOption makes an option of a topic; see the constants galgo.Option…. Each option
// accepts text: "10 GiB" for a size, "7 days" for a time, "true", or a number in digits.
func TopicOption(key string, value galgo.Value) galgo.Header {
	return galgo.Header{Key: galgo.StringValue(key), Value: value}
}

func topicOf(t schema.TopicInfo) Topic {
	explicit, _ := t.Options.Entries() // well formed, as it comes from a decoder
	derived, _ := t.DerivedOptions.Entries()
	topic := Topic{
		ID: t.ID, Name: t.Name, CreatedAt: t.CreatedAt, PartitionsCount: t.PartitionsCount,
		MessageExpiry: t.MessageExpiry, Compression: t.Compression, MaxSize: t.MaxTopicSize,
		Size: t.Size, MessagesCount: t.MessagesCount, Options: explicit, RetentionBytes: galgo.Never,
	}
	topic.DefaultOptions = slices.DeleteFunc(derived, topic.takeMark)
	return topic
}

// takeMark reports whether a derived option is a mark, and sets its field.
func (t *Topic) takeMark(o galgo.Header) bool {
	switch string(o.Key.Data) {
	case schema.MarkCatchingUp:
		t.CatchingUp = true
	case schema.MarkRestoring:
		t.Restoring = true
	case schema.MarkDeletesUnread:
		t.DeletesUnread = true
	case schema.MarkMayHide:
		t.MayHideMessages = true
	case schema.MarkMirror:
		t.Mirror = o.Value.String()
	case schema.MarkPartitionBytes:
		t.RetentionBytes, _ = o.Value.Uint64() // The server writes a number.
	default:
		return false
	}
	return true
}

func topicsOf(infos []schema.TopicInfo) []Topic {
	topics := make([]Topic, len(infos))
	for i := range infos {
		topics[i] = topicOf(infos[i])
	}
	return topics
}

func decodeTopic(payload []byte) (TopicDetails, error) {
	d, err := schema.DecodeTopicDetails(payload)
	if err != nil {
		return TopicDetails{}, err
	}
	t := TopicDetails{Topic: topicOf(d.TopicInfo), Partitions: make([]Partition, len(d.Partitions))}
	for i, p := range d.Partitions {
		t.Partitions[i] = Partition{
			ID: p.ID, CreatedAt: p.CreatedAt, SegmentsCount: p.SegmentsCount, CurrentOffset: p.CurrentOffset, Size: p.Size, MessagesCount: p.MessagesCount,
		}
	}
	return t, nil
}

// Topics lists the topics of a stream by id. It returns an empty list if there is no such stream.
func (c *Client) Topics(ctx context.Context, stream galgo.Identifier) ([]Topic, error) {
	call := describe("list topics of stream", stream)
	if err := checkTarget(call, stream); err != nil {
		return nil, err
	}
	return query(ctx, c, call, wire.CommandGetTopics, schema.StreamRequest{Stream: stream}, func(payload []byte) ([]Topic, error) {
		infos, err := schema.DecodeTopics(payload)
		return topicsOf(infos), err
	})
}

// Topic reads a topic and its partitions. If there is no such topic or stream the
// error has CodeTopicIDNotFound.
func (c *Client) Topic(ctx context.Context, stream, topic galgo.Identifier) (TopicDetails, error) {
	call := describe("get topic", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return TopicDetails{}, err
	}
	return get(ctx, c, call, wire.CommandGetTopic, schema.TopicRequest{Stream: stream, Topic: topic}, galgo.CodeTopicIDNotFound, decodeTopic)
}

// CreateTopic creates a topic in a stream, with the defaults of Iggy's SDKs. If the name is taken the error has
// CodeTopicNameAlreadyExists. [Admin.CreateTopic] takes a full name.
func (c *Client) CreateTopic(ctx context.Context, stream galgo.Identifier, spec TopicSpec) (TopicDetails, error) {
	call := describe("create topic", stream, "/", spec.Name)
	if err := checkTarget(call, stream); err != nil {
		return TopicDetails{}, err
	}
	options, err := newTopicOptions(call, spec.Name, spec.Options)
	if err != nil {
		return TopicDetails{}, err
	}
	body := schema.CreateTopicRequest{Stream: stream, Partitions: spec.Partitions, Name: spec.Name, Options: options}
	return query(ctx, c, call, wire.CommandCreateTopic, body, decodeTopic)
}

// UpdateTopic sets the name of a topic, which may be its current name, and the given options.
// [galgo.TopicOptionCatalogue] lists which options can be updated.
func (c *Client) UpdateTopic(ctx context.Context, stream, topic galgo.Identifier, name string, options ...galgo.Header) error {
	call := describe("update topic", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return err
	}
	encoded, err := newTopicOptions(call, name, options)
	if err != nil {
		return err
	}
	return explainRename(c.change(ctx, call, wire.CommandUpdateTopic, schema.UpdateTopicRequest{Stream: stream, Topic: topic, Name: name, Options: encoded}), name)
}

func newTopicOptions(call, name string, options []galgo.Header) (codec.Options, error) {
	if err := checkName(call, name); err != nil {
		return nil, err
	}
	encoded, err := codec.NewOptions(options)
	if err != nil {
		return nil, &Error{Call: call, Err: err}
	}
	return encoded, nil
}

// DeleteTopic removes a topic and everything in it.
func (c *Client) DeleteTopic(ctx context.Context, stream, topic galgo.Identifier) error {
	return changeTopic(ctx, c, "delete topic", wire.CommandDeleteTopic, stream, topic)
}

// PurgeTopic removes all messages and offsets of a topic; offsets start at 0 again.
func (c *Client) PurgeTopic(ctx context.Context, stream, topic galgo.Identifier) error {
	return changeTopic(ctx, c, "purge topic", wire.CommandPurgeTopic, stream, topic)
}

func changeTopic(ctx context.Context, c *Client, verb string, command wire.Command, stream, topic galgo.Identifier) error {
	call := describe(verb, stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return err
	}
	return changePartitions(ctx, c, call, command, schema.TopicRequest{Stream: stream, Topic: topic}, stream, topic)
}

// CreatePartitions adds partitions, 1..1000 at a time, at the end of a topic.
func (c *Client) CreatePartitions(ctx context.Context, stream, topic galgo.Identifier, count uint32) error {
	call := describe("create partitions of", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return err
	}
	body := schema.PartitionsRequest{Stream: stream, Topic: topic, Count: count}
	return changePartitions(ctx, c, call, wire.CommandCreatePartitions, body, stream, topic)
}

// DeletePartitions removes the last partitions of a topic and their messages, 1..1000
// partitions at a time.
func (c *Client) DeletePartitions(ctx context.Context, stream, topic galgo.Identifier, count uint32) error {
	call := describe("delete partitions of", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return err
	}
	body := schema.PartitionsRequest{Stream: stream, Topic: topic, Count: count}
	return changePartitions(ctx, c, call, wire.CommandDeletePartitions, body, stream, topic)
}

// changePartitions runs a command that may change the number of partitions of a topic.
func changePartitions(ctx context.Context, c *Client, call string, command wire.Command, body schema.Body, stream, topic galgo.Identifier) error {
	err := c.change(ctx, call, command, body)
	c.topics.invalidate(topicKey{stream, topic})
	return err
}

// DeleteSegments removes at most count of the oldest sealed segments of a partition.
func (c *Client) DeleteSegments(ctx context.Context, stream, topic galgo.Identifier, partition, count uint32) error {
	call := describe("delete segments of", stream, "/", topic, "/", partition)
	if err := checkTarget(call, stream, topic); err != nil {
		return err
	}
	return c.change(ctx, call, wire.CommandDeleteSegments,
		schema.DeleteSegmentsRequest{Stream: stream, Topic: topic, PartitionID: partition, Segments: count})
}
