package broker_test

import (
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

func TestChangesOfAQueueOutliveTheLossOfTheirResponses(t *testing.T) {
	r := newRig(t)
	r.node.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "shop"})
	r.node.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("shop"), Name: "jobs", Partitions: 1})
	topic, _ := r.node.View().Topic(galgo.NamedID("shop"), galgo.NamedID("jobs"))
	ops := 0
	r.node.OnMetadata = func(req metadata.Request, done func(metadata.Response)) bool {
		if req.Operation != schema.OperationAlterQueue {
			return false
		}
		ops++
		r.node.Decide(req)
		done(metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndUnknown})
		return true
	}
	who, d := r.root(), queues.Definition{Name: "q"}
	r.conn.Begin()
	defer r.conn.Done()
	wantCode := func(err error, want galgo.Code) {
		t.Helper()
		if code, _ := galgo.CodeOf(err); code != want {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	for _, want := range []galgo.Code{galgo.CodeOK, galgo.CodeConsumerGroupNameAlreadyExists} {
		_, err := r.conn.CreateQueue(t.Context(), &who, topic, d)
		wantCode(err, want)
	}
	_, err := r.conn.EnsureQueue(t.Context(), &who, topic, d)
	wantCode(err, galgo.CodeOK)
	wantCode(r.conn.DeleteQueue(t.Context(), &who, topic, "q", true), galgo.CodeOK)
	wantCode(r.conn.DeleteQueue(t.Context(), &who, topic, "q", true), galgo.CodeConsumerGroupNameNotFound)
	if ops != 2 {
		t.Errorf("%d ops, want 2", ops)
	}
}
