package iggyapi

import (
	"iter"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type topic struct {
	ID                uint32            `json:"id"`
	CreatedAt         uint64            `json:"created_at"`
	Name              string            `json:"name"`
	Size              size              `json:"size"`
	MessageExpiry     uint64            `json:"message_expiry"`
	Compression       string            `json:"compression_algorithm"`
	MaxTopicSize      uint64            `json:"max_topic_size"`
	ReplicationFactor uint8             `json:"replication_factor"` // always 1, as in the classic protocol, whose clients need the field
	MessagesCount     uint64            `json:"messages_count"`
	PartitionsCount   uint32            `json:"partitions_count"`
	Options           map[string]option `json:"options"`
}

type topicDetails struct {
	topic
	Partitions []partitionInfo `json:"partitions"`
}

func topicOf(t schema.TopicInfo, replicas int) topic {
	t.ResolveOptions(replicas)
	return topic{
		ID: t.ID, CreatedAt: t.CreatedAt, Name: t.Name, Size: size(t.Size), MessageExpiry: t.MessageExpiry, Compression: t.Compression.String(),
		MaxTopicSize: t.MaxTopicSize, ReplicationFactor: 1, MessagesCount: t.MessagesCount, PartitionsCount: t.PartitionsCount,
		Options: optionsOf(t.Options, t.DerivedOptions),
	}
}

// topicConverter reads the membership once for a whole list.
func (p *params) topicConverter() func(schema.TopicInfo) topic {
	replicas := p.r.Server.Broker.ReplicaRules().Default()
	return func(t schema.TopicInfo) topic { return topicOf(t, replicas) }
}

func (p *params) topicDetailsOf(t schema.TopicDetails) topicDetails {
	return topicDetails{p.topicConverter()(t.TopicInfo), p.partitionsOf(&t)}
}

func (p *params) createdTopicOf(t schema.TopicDetails) topicDetails {
	p.r.Server.Broker.AddIncarnations(p.id("stream"), &t)
	return p.topicDetailsOf(t)
}

func listTopics(r *httpapi.Request) error {
	p := paramsOf(r)
	stream := p.id("stream")
	return respondList(p, p.topicConverter(), func(q *broker.Query) (iter.Seq[schema.TopicInfo], galgo.Code) {
		_, all, code := q.Topics(stream)
		return all, code
	})
}

func getTopic(r *httpapi.Request) error {
	p := paramsOf(r)
	stream, topic := p.id("stream"), p.id("topic")
	return respondOne(p, p.topicDetailsOf, func(q *broker.Query) (schema.TopicDetails, galgo.Code) { return q.Topic(stream, topic) })
}

func topicInPath(p *params) schema.Body {
	return schema.TopicRequest{Stream: p.id("stream"), Topic: p.id("topic")}
}

// topicBody creates or updates a topic. Zero means unset, because most clients send it for omitted
// values.
type topicBody struct {
	Name              string      `json:"name"`
	PartitionsCount   *uint32     `json:"partitions_count"`
	Compression       string      `json:"compression_algorithm"`
	MessageExpiry     uint64      `json:"message_expiry"`
	MaxTopicSize      uint64      `json:"max_topic_size"`
	ReplicationFactor uint64      `json:"replication_factor"`
	Options           sentOptions `json:"options"`
}

func readTopicBody(p *params) (in topicBody) {
	p.body(&in)
	p.name(in.Name, galgo.CodeInvalidTopicName)
	if nodes := len(p.r.Conn.Cluster().Nodes); in.ReplicationFactor > uint64(nodes) {
		p.fail(refuseField("replication_factor", galgo.CodeInvalidReplicationFactor,
			"replication_factor %d is above the number of nodes, %d", in.ReplicationFactor, nodes).Advise("leave it out"))
	}
	return in
}

func (in *topicBody) options(p *params, fields map[string]galgo.Value) codec.Options {
	if in.Compression != "" {
		fields[galgo.OptionCompressionAlgorithm] = galgo.StringValue(p.oneOf(galgo.OptionCompressionAlgorithm, in.Compression, "none", "gzip"))
	}
	if in.MessageExpiry != galgo.ServerDefault {
		fields[galgo.OptionMessageExpiry] = galgo.Uint64Value(in.MessageExpiry)
	}
	if in.MaxTopicSize != galgo.ServerDefault {
		fields[galgo.OptionMaxTopicSize] = galgo.Uint64Value(in.MaxTopicSize)
	}
	return p.options(galgo.ScopeTopic, fields, in.Options)
}

func newTopic(p *params) schema.Body {
	in := readTopicBody(p)
	if in.Compression == galgo.CompressionNone.String() {
		in.Compression = "" // the default must not show as explicitly set
	}
	fields, rules := map[string]galgo.Value{}, p.r.Server.Broker.ReplicaRules()
	if rules.Placed && in.ReplicationFactor > 0 && !in.Options.has(galgo.OptionReplicationFactor) {
		fields[galgo.OptionReplicationFactor] = galgo.Uint32Value(uint32(in.ReplicationFactor))
	}
	t := schema.CreateTopicRequest{
		Stream: p.id("stream"), Name: in.Name, Options: in.options(p, fields),
		Partitions: p.partitionsCount(required(p, "partitions_count", in.PartitionsCount), 0),
	}
	p.fail(schema.CheckCreateOptions(galgo.ScopeTopic, t.Options))
	options, err := schema.ParseTopicOptions(t.Options, t.Partitions) // the primary checks this too, but its error does not name the option
	p.fail(err)
	_, err = rules.Complete(options)
	p.fail(err)
	return t
}

func topicUpdate(p *params) schema.Body {
	in := readTopicBody(p)
	t := schema.UpdateTopicRequest{Stream: p.id("stream"), Topic: p.id("topic"), Name: in.Name}
	if len(in.Options) > 0 {
		in.Options.dropCopied(currentOptions(p, t.Stream, t.Topic))
	}
	t.Options = in.options(p, map[string]galgo.Value{})
	p.fail(schema.CheckTopicUpdate(t.Options))
	p.fail(p.r.Conn.QueryNode(p.r.Context(), p.r.Session).CheckFactor(t.Stream, t.Topic, int(in.ReplicationFactor)))
	return t
}

// currentOptions returns the options of a topic, or none if the user cannot read them. The update reports why.
func currentOptions(p *params, stream, topic galgo.Identifier) map[string]option {
	if p.err != nil {
		return nil
	}
	q, err := p.r.Query()
	if err != nil {
		p.fail(err)
		return nil
	}
	defer p.r.ReleaseMemory()
	t, _ := q.Topic(stream, topic)
	t.ResolveOptions(p.r.Server.Broker.ReplicaRules().Default())
	return optionsOf(t.Options, t.DerivedOptions)
}
