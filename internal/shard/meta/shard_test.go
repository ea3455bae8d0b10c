package meta

import (
	"errors"
	"reflect"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/snapshot"
	"galgo/internal/vsr"
)

// Each verdict of the client table has one answer to the client.
func TestResponsesOfTheClientTable(t *testing.T) {
	for _, c := range []struct {
		kind  metadata.VerdictKind
		op    schema.Operation
		final bool
		want  metadata.Response
	}{
		{metadata.VerdictNew, schema.OperationCreateStream, false, metadata.Response{}},
		{metadata.VerdictNoSession, schema.OperationCreateStream, true, metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndUnknown}},
		{metadata.VerdictFenced, schema.OperationCreateStream, true, metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndReplaced}},
		{metadata.VerdictEpochAhead, schema.OperationCreateStream, true, metadata.Response{Outcome: metadata.OutcomeDrop}},
		{metadata.VerdictChecksumMismatch, schema.OperationCreateStream, true, metadata.Response{Outcome: metadata.OutcomeDrop}},
		{metadata.VerdictAlreadyApplied, schema.OperationCreateStream, true,
			metadata.Response{Outcome: metadata.OutcomeResult, Operation: schema.OperationCreateStream, Code: galgo.CodeRequestAlreadyApplied}},
		{metadata.VerdictDuplicate, schema.OperationCreateStream, true, metadata.Response{Outcome: metadata.OutcomeReply, Operation: 128, Op: 5, Timestamp: 6}},
	} {
		v := metadata.Verdict{Kind: c.kind}
		if c.kind == metadata.VerdictDuplicate {
			v.Reply = &metadata.Reply{Op: 5, Timestamp: 6, Operation: schema.OperationCreateStream}
		}
		got, final := responseOf(v, c.op)
		if got.Body = nil; final != c.final || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%v of operation %v: %+v, final %v; want %+v, %v", c.kind, c.op, got, final, c.want, c.final)
		}
	}
}

// Requests on metadata that wait for the pipeline are bounded in number and in bytes. A large
// one is taken if it is alone.
func TestMetadataQueueIsBoundedInBytes(t *testing.T) {
	m := &requestQueue{}
	if m.full(queueBytesMax + 1) {
		t.Error("a large request is refused although none waits")
	}
	m.calls, m.bytes = make([]queuedRequest, 1), queueBytesMax-10
	if m.full(10) || !m.full(11) {
		t.Errorf("10 bytes of room: 10 are refused (%v), or 11 are not (%v)", m.full(10), m.full(11))
	}
	m.calls, m.bytes = make([]queuedRequest, queueRequestsMax), 0
	if !m.full(0) {
		t.Errorf("%d wait, and another is taken", queueRequestsMax)
	}
}

// A snapshot whose head is of another op than its file is refused.
func TestSnapshotWithTheHeadOfAnotherOp(t *testing.T) {
	view := metadata.New().View()
	for op, ok := range map[uint64]bool{3: true, 4: false} {
		p := vsr.Prepare{Header: vsr.Header{Op: 3}}
		p.Finalize()
		head := p.Header
		_, _, err := decodeSnapshot(&snapshot.Snapshot{Name: "x.snap", Header: snapshot.Header{Op: op}, Sections: snapshotSections(position{Header: head}, view)})
		if ok != (err == nil) || err != nil && !errors.Is(err, snapshot.ErrMalformed) {
			t.Errorf("head of op 3 in the snapshot of op %d: %v", op, err)
		}
	}
}

func TestNotCheckpointedWhileASnapshotIsInstalled(t *testing.T) {
	if m := (&Shard{install: installState{active: true}}); m.Checkpointed() {
		t.Error("all its ops count as covered")
	}
}
