package iggy

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

func TestNoErrorIsExplainedAsSuccess(t *testing.T) {
	for _, c := range []struct {
		err    error
		want   adminapi.Envelope[any]
		status galgo.Code
	}{
		{nil, adminapi.Envelope[any]{Result: 1}, galgo.CodeOK},
		{errors.New("why"), adminapi.Envelope[any]{Code: galgo.CodeError, Reason: "why"}, galgo.CodeOK},
		{galgo.Errorf(galgo.CodeUnauthorized, "why"), adminapi.Envelope[any]{Code: galgo.CodeUnauthorized, Reason: "why"}, galgo.CodeOK},
		{&galgo.Error{Code: galgo.CodeUnauthorized}, adminapi.Envelope[any]{}, galgo.CodeUnauthorized},
	} {
		if got, status := explain(1, c.err); got != c.want || status != c.status {
			t.Errorf("%v: got %+v with the status %v", c.err, got, status)
		}
	}
}

// Classic clients retry after StatusDisconnected, and would take an empty response for the truth.
func TestClassicClientsRetryWhileATopicIsRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		step := func(o metadata.RestoreOp) {
			o.Number = 1
			r.node.Restore(o)
		}
		step(metadata.RestoreOp{Step: metadata.RestoreBegin})
		step(metadata.RestoreOp{Step: metadata.RestoreAdd, Batch: metadata.RestoreBatch{
			Streams: []metadata.RestoredStream{{Name: "s"}},
			Topics:  []metadata.RestoredTopic{{Stream: "s", Name: "t", Options: schema.DefaultTopicOptions(), NextConsumerGroup: 1, Epochs: []uint32{0}}},
			Groups:  []metadata.RestoredGroup{{Stream: "s", Topic: "t", Name: "g"}},
		}})
		step(metadata.RestoreOp{Step: metadata.RestoreImport, Index: 1})

		p, reader := r.classicSignedIn(), galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}
		offset := codec.AppendOptionalPartition(append(codec.AppendConsumer(nil, reader), idents("s", "t")...), codec.Partition(0))
		requests := []struct {
			command wire.Command
			body    []byte
		}{
			{wire.CommandSendMessages, p.sendBody(galgo.ToPartition(0), textMessages("x")...)},
			{wire.CommandPollMessages, classicPoll(reader, codec.Partition(0), galgo.FromFirst(), 1, false)},
			{wire.CommandStoreConsumerOffset, le.AppendUint64(slices.Clone(offset), 0)},
			{wire.CommandGetConsumerOffset, offset},
			{wire.CommandJoinConsumerGroup, idents("s", "t", "g")},
		}
		for _, request := range requests {
			p.wantStatus(request.command, request.body, galgo.CodeDisconnected)
		}
		step(metadata.RestoreOp{Step: metadata.RestoreOpen})
		for _, request := range requests {
			p.must(request.command, request.body)
		}
	})
}
