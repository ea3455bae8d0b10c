package metadata

import (
	"testing"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/schema"
)

func TestNoTopicGetsThePathOfTheOffsetsTopic(t *testing.T) {
	r, kafka, other := newRig(t), galgo.NamedID(topicname.DefaultStream), galgo.NamedID("other")
	run := func(want galgo.Code, op schema.Operation, body []byte) {
		t.Helper()
		if want == galgo.CodeOK {
			r.must(op, body)
		} else {
			r.wantCode(want, op, body)
		}
	}
	create := func(want galgo.Code, stream galgo.Identifier, name string) {
		t.Helper()
		run(want, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Partitions: 1, Name: name}.Append(nil))
	}
	rename := func(want galgo.Code, from, to string) {
		t.Helper()
		run(want, schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: kafka, Topic: galgo.NamedID(from), Name: to}.Append(nil))
	}
	renameStream := func(want galgo.Code, from galgo.Identifier, to string) {
		t.Helper()
		run(want, schema.OperationUpdateStream, schema.UpdateStreamRequest{Stream: from, Name: to}.Append(nil))
	}
	r.must(schema.OperationCreateStream, schema.CreateStreamRequest{Name: topicname.DefaultStream}.Append(nil))
	r.must(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "other"}.Append(nil))
	create(galgo.CodeOK, kafka, OffsetsTopic)
	r.raise()
	rename(galgo.CodeOK, OffsetsTopic, OffsetsTopic)
	renameStream(galgo.CodeOK, kafka, topicname.DefaultStream)
	rename(galgo.CodeOK, OffsetsTopic, "old")
	rename(galgo.CodeInvalidTopicName, "old", OffsetsTopic)
	create(galgo.CodeInvalidTopicName, kafka, OffsetsTopic)
	create(galgo.CodeOK, other, OffsetsTopic)
	renameStream(galgo.CodeOK, kafka, "former")
	renameStream(galgo.CodeInvalidStreamName, other, topicname.DefaultStream)
}
