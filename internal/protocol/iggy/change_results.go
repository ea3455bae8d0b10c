package iggy

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// layoutOf returns the encoder of a connection's protocol, for a response about the metadata at an op.
func layoutOf(c *conn, op uint64) wire.Layout {
	if !c.v012 {
		return wire.Layout{}
	}
	return wire.Layout{V012: true, StreamOptions: c.server.broker.StreamOptions(), Replicas: c.server.broker.ReplicaRules().Default(), MetadataOp: op}
}

// translateResult converts the result of a change to the connection's protocol. The client table keeps one form of it for
// all clients, so a retry is converted like the first attempt.
func translateResult(c *conn, r *request, result *metadata.Response) {
	if result.Outcome != metadata.OutcomeReply {
		result.Code = changeCode(c.v012, r, result.Code)
		return
	}
	switch code, payload, err := schema.SplitResult(result.Body); {
	case err != nil:
	case code != galgo.CodeOK:
		result.Body = schema.AppendResultError(nil, changeCode(c.v012, r, code))
	case c.v012:
		if body, ok := appendCreated(schema.AppendResultOK(nil), c, r, result, payload); ok {
			result.Body = body
		}
	}
}

// appendCreated appends the resource in the payload of a result. It returns false if the result has none whose layout
// depends on the protocol.
func appendCreated(b []byte, c *conn, r *request, result *metadata.Response, payload []byte) (_ []byte, ok bool) {
	layout := layoutOf(c, result.Op)
	switch result.Operation {
	case schema.OperationCreateStream:
		stream, err := schema.DecodeStreamDetails(payload)
		return layout.AppendStreamDetails(b, stream), err == nil
	case schema.OperationCreateUser:
		user, err := schema.DecodeUserDetails(payload)
		return layout.AppendUserDetails(b, user), err == nil
	case schema.OperationCreateTopicWithAssignments:
		topic, err := schema.DecodeTopicDetails(payload)
		m, malformed := schema.DecodeCreateTopicRequest(r.body)
		if malformed == nil {
			c.server.broker.AddIncarnations(m.Stream, &topic)
		}
		layout.Members = c.server.broker.MembersIn(m.Stream, topic.ID)
		return layout.AppendTopicDetails(b, topic), err == nil
	}
	return nil, false
}

// changeCode returns the code that a protocol has for a refusal. The metadata reports two limits with the
// codes of 0.11, which also have other causes.
func changeCode(v012 bool, r *request, code galgo.Code) galgo.Code {
	switch {
	case !v012 && code == galgo.CodePartitionResizeDisabled:
		return galgo.CodeInvalidPartitionsCount
	case !v012:
	case code == galgo.CodeInvalidOptionValue && r.Operation == wire.OperationCreateConsumerGroup:
		return galgo.CodeTooManyConsumerGroups
	case code == galgo.CodeTooManyPartitions && addsValidCount(r):
		return galgo.CodePartitionsLimitReached
	}
	return code
}

// addsValidCount reports whether a request adds partitions, and no more than one request may add.
func addsValidCount(r *request) bool {
	var count uint32 // stays 0 for a body that does not decode
	switch r.Operation {
	case wire.OperationCreateTopic:
		m, _ := schema.DecodeCreateTopicRequest(r.body)
		count = m.Partitions
	case wire.OperationCreatePartitions:
		m, _ := schema.DecodePartitionsRequest(r.body)
		count = m.Count
	}
	return count >= 1 && count <= metadata.PartitionsPerRequestMax
}
