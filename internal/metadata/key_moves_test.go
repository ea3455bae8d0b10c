package metadata

import (
	"encoding/hex"
	"testing"

	"galgo"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

func TestKeyMoveEndBytes(t *testing.T) {
	e := KeyMoveEnd{1, 2, 3, 4}
	back, err := DecodeKeyMoveEnd(e.Encode())
	if got := hex.EncodeToString(e.Encode()); err != nil || back != e || got != "01"+"01000000"+"02000000"+"0300000000000000"+"04000000" {
		t.Errorf("%s is decoded as %+v: %v", got, back, err)
	}
}

func TestAMoveOfKeysStaysOpenUntilItsOwnEnd(t *testing.T) {
	r := newQueueRig(t)
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level7, ID: ClusterID{9}, Founders: testNodes(1)}.Encode()})
	want := func(step string, count uint32, open schema.KeyMove) {
		t.Helper()
		r.m = restored(t, r.m)
		if got := r.topic(id(0), id(0)).Options.KeyMoves(); got != (schema.KeyMoves{Count: count, Open: open}) {
			t.Errorf("%s: %+v", step, got)
		}
	}
	change := func(op schema.Operation) {
		_, _, err := r.as(clientID(r.admin.Born), op, partitionsBody(id(0), id(0), 1))
		if err != nil {
			t.Fatal(err)
		}
	}
	end := func(count uint32) {
		r.apply(Input{Operation: schema.OperationEndKeyMove, Body: KeyMoveEnd{CreatedAt: r.topic(id(0), id(0)).CreatedAt, Count: count}.Encode()})
	}
	change(schema.OperationCreatePartitions)
	want("without an ordered queue", 0, schema.NoKeyMove)
	r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 0, "q", queues.Patch{Controls: queues.Controls{Ordered: new(true)}})
	change(schema.OperationCreatePartitions)
	change(schema.OperationDeletePartitions)
	end(1)
	want("after the end of an earlier move", 2, schema.MoveByPartitions)
	end(2)
	want("after its end", 2, schema.NoKeyMove)
	change(schema.OperationCreatePartitions)
	r.alterQueue(galgo.CodeOK, r.admin, queues.Delete, 0, "q", queues.Patch{})
	want("after the last ordered queue has gone", 3, schema.NoKeyMove)
}
