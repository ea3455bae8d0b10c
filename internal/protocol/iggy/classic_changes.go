package iggy

import (
	"context"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/classic"
)

// change runs a metadata change and waits for its result.
func (c *classicConn) change(ctx context.Context, r *classicRequest, change broker.Change) (payload []byte, code galgo.Code) {
	return c.runChange(r, func(once broker.RequestID) metadata.Response { return c.Change(ctx, r.session, once, change) })
}

// runChange runs a metadata change under the request's number, so that retries apply it at most
// once, and returns its result.
func (c *classicConn) runChange(r *classicRequest, run func(broker.RequestID) metadata.Response) (payload []byte, code galgo.Code) {
	if detached, _ := c.Sessions().EndDetached(r.session); detached {
		return nil, galgo.CodeStaleClient
	}
	return backend.Result(run(broker.RequestID{Number: r.number}), galgo.CodeStaleClient, galgo.CodeError)
}

// replyCreated responds to a create request with the resource in the change's result.
func replyCreated[T any, R classic.Reply](c *classicConn, r *classicRequest, payload []byte, code galgo.Code, decode func([]byte) (T, error), as func(*T) R) galgo.Code {
	if code != galgo.CodeOK {
		return code
	}
	made, err := decode(payload)
	if err != nil {
		return galgo.CodeError
	}
	return c.reply(r, as(&made))
}

func (c *classicConn) createStream(ctx context.Context, r *classicRequest, m *classic.CreateStreamRequest) galgo.Code {
	payload, code := c.change(ctx, r, broker.ChangeOf(schema.OperationCreateStream, schema.CreateStreamRequest{Name: m.Name}))
	return replyCreated(c, r, payload, code, schema.DecodeStreamDetails, classicStream)
}

func (c *classicConn) createTopic(ctx context.Context, r *classicRequest, m *classic.CreateTopicRequest) galgo.Code {
	var o topicOptions
	o.add(m.Compression != galgo.CompressionNone, galgo.OptionCompressionAlgorithm, galgo.StringValue(m.Compression.String()))
	o.add(m.MessageExpiry != galgo.ServerDefault, galgo.OptionMessageExpiry, galgo.Uint64Value(m.MessageExpiry))
	o.add(m.MaxTopicSize != galgo.ServerDefault, galgo.OptionMaxTopicSize, galgo.Uint64Value(m.MaxTopicSize))
	o.add(m.ReplicationFactor > 0 && !c.View().IsSingle(), galgo.OptionReplicationFactor, galgo.Uint32Value(uint32(m.ReplicationFactor)))
	payload, code := c.change(ctx, r, broker.ChangeOf(schema.OperationCreateTopic, schema.CreateTopicRequest{
		Stream: m.Stream, Partitions: m.Partitions, Name: m.Name, Options: codec.Options(o),
	}))
	return replyCreated(c, r, payload, code, schema.DecodeTopicDetails, func(t *schema.TopicDetails) classic.TopicDetails {
		for i := range t.Partitions {
			t.Partitions[i].SegmentsCount = 1 // as reads report it; the change's result counts no segment yet
		}
		return classicTopic(t)
	})
}

func (c *classicConn) updateTopic(ctx context.Context, r *classicRequest, m *classic.UpdateTopicRequest) galgo.Code {
	if c.QueryNode(ctx, r.session).CheckFactor(m.Stream, m.Topic, int(m.ReplicationFactor)) != nil {
		return galgo.CodeInvalidReplicationFactor
	}
	_, code := c.change(ctx, r, broker.ChangeOf(schema.OperationUpdateTopic, topicUpdateChange(m)))
	return code
}

func (c *classicConn) createGroup(ctx context.Context, r *classicRequest, m *classic.CreateGroupRequest) galgo.Code {
	payload, code := c.change(ctx, r, broker.ChangeOf(schema.OperationCreateConsumerGroup, schema.CreateGroupRequest(*m)))
	return replyCreated(c, r, payload, code, schema.DecodeConsumerGroupDetails, classicGroup)
}

// topicOptions is a block of options.
type topicOptions []byte

func (o *topicOptions) add(isSet bool, key string, value galgo.Value) {
	if isSet {
		*o = codec.AppendField(codec.AppendField(*o, galgo.StringValue(key)), value)
	}
}

// topicUpdateChange replaces all settings. It resolves "server default" to the default's value,
// because the state machine would treat it as "unchanged".
func topicUpdateChange(m *classic.UpdateTopicRequest) schema.Body {
	if m.MessageExpiry == galgo.ServerDefault {
		m.MessageExpiry = galgo.Never
	}
	if m.MaxTopicSize == galgo.ServerDefault {
		m.MaxTopicSize = galgo.Never
	}
	var o topicOptions
	o.add(true, galgo.OptionCompressionAlgorithm, galgo.StringValue(m.Compression.String()))
	o.add(true, galgo.OptionMessageExpiry, galgo.Uint64Value(m.MessageExpiry))
	o.add(true, galgo.OptionMaxTopicSize, galgo.Uint64Value(m.MaxTopicSize))
	return schema.UpdateTopicRequest{Stream: m.Stream, Topic: m.Topic, Name: m.Name, Options: codec.Options(o)}
}

// The following functions convert a classic request to the body of a metadata change.

func streamChange(m *classic.StreamRequest) schema.Body { return schema.StreamRequest(*m) }

func streamUpdateChange(m *classic.UpdateStreamRequest) schema.Body {
	return schema.UpdateStreamRequest{Stream: m.Stream, Name: m.Name}
}

func topicChange(m *classic.TopicRequest) schema.Body { return schema.TopicRequest(*m) }

func partitionsChange(m *classic.PartitionsRequest) schema.Body { return schema.PartitionsRequest(*m) }

func segmentsChange(m *classic.DeleteSegmentsRequest) schema.Body {
	return schema.DeleteSegmentsRequest(*m)
}

func groupChange(m *classic.GroupRequest) schema.Body { return schema.GroupRequest(*m) }

func userChange(m *classic.UserRequest) schema.Body { return schema.UserRequest(*m) }

func userUpdateChange(m *classic.UpdateUserRequest) schema.Body {
	return userUpdate(schema.UpdateUserRequest{User: m.User, Username: m.Username, Status: m.Status})
}

func tokenChange(m *classic.DeleteTokenRequest) schema.Body { return schema.DeleteTokenRequest(*m) }
