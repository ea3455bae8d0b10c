package metadata

import (
	"encoding/hex"
	"testing"

	"galgo"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

func TestKeyMoveStepBytes(t *testing.T) {
	k := KeyMoveStep{1, 2, 3, schema.KeyMoves{Fences: 4, Step: schema.MoveHolding}, schema.MoveFenced}
	back, err := DecodeKeyMoveStep(k.Encode())
	got := hex.EncodeToString(k.Encode())
	if err != nil || back != k || got != "01"+"01000000"+"02000000"+"0300000000000000"+"04000000"+"01"+"02" {
		t.Errorf("%s is decoded as %+v: %v", got, back, err)
	}
}

func TestKeysOfAnOrderedQueueMoveOnlyAtAFence(t *testing.T) {
	r := newQueueRig(t)
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level7, ID: ClusterID{9}, Founders: testNodes(1)}.Encode()})
	topic := func() *Topic { return r.topic(id(0), id(0)) }
	change := func(when string, op schema.Operation, partitions uint32) {
		t.Helper()
		_, _, err := r.as(clientID(r.admin.Born), op, partitionsBody(id(0), id(0), 1))
		r.m = restored(t, r.m)
		if topic().Partitions != partitions {
			t.Fatalf("%s: %d partitions, want %d: %v", when, topic().Partitions, partitions, err)
		}
	}
	step := func(from schema.KeyMoves, to schema.MoveStep) {
		r.apply(Input{Operation: schema.OperationStepKeyMove, Body: KeyMoveStep{CreatedAt: topic().CreatedAt, From: from, To: to}.Encode()})
	}
	next := func(to schema.MoveStep) { step(topic().Options.KeyMoves(), to) }
	change("without an ordered queue", schema.OperationCreatePartitions, 2)
	r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 0, "q", queues.Patch{Controls: queues.Controls{Ordered: new(true)}})
	change("without a fence", schema.OperationCreatePartitions, 2)
	next(schema.MoveHolding)
	change("while it holds", schema.OperationDeletePartitions, 2)
	next(schema.MoveFenced)
	step(schema.KeyMoves{Step: schema.MoveHolding}, schema.NotMoving)
	change("at a fence that a late op has not lifted", schema.OperationCreatePartitions, 3)
	change("after another change has used the fence", schema.OperationCreatePartitions, 3)
	next(schema.MoveFenced)
	next(schema.NotMoving)
	change("after a batch has lifted it", schema.OperationDeletePartitions, 3)
	if got := topic().Options.KeyMoves(); got != (schema.KeyMoves{Fences: 2}) {
		t.Errorf("the topic ends with %+v", got)
	}
}

func TestATopicWithCopiesOfHiddenKeysIsResizedOnlyAtAFence(t *testing.T) {
	r := newQueueRig(t)
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level7, ID: ClusterID{9}, Founders: testNodes(1)}.Encode()})
	topic := func() *Topic { return r.topic(id(0), id(0)) }
	growsAfter := func(h schema.Hiding) bool {
		all, had := schema.AllKeyHashes, topic().Partitions
		r.apply(Input{Operation: schema.OperationSettleKeys, Body: KeySettlement{CreatedAt: topic().CreatedAt, Partitions: had, Found: all, Fitting: all, Hiding: h}.Encode()})
		r.m = restored(t, r.m)
		r.as(clientID(r.admin.Born), schema.OperationCreatePartitions, partitionsBody(id(0), id(0), 1))
		return topic().Partitions > had
	}
	if !growsAfter(schema.HiddenBySDK) {
		t.Error("the sends of an SDK make it need a fence")
	}
	if growsAfter(schema.HiddenInCopies) || growsAfter(schema.HiddenBySDK) {
		t.Error("it grows without a fence")
	}
	r.apply(Input{Operation: schema.OperationStepKeyMove, Body: KeyMoveStep{CreatedAt: topic().CreatedAt, To: schema.MoveFenced}.Encode()})
	if !growsAfter(schema.HiddenInCopies) || topic().isClosed() {
		t.Errorf("at a fence it ends with %d partitions and %+v", topic().Partitions, topic().Options.KeyMoves())
	}
}
