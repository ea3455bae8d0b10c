package broker_test

import (
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

func TestASendLiftsTheFenceOfANodeThatHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.makeTopic(1)
		present := func() *metadata.Topic {
			found, _ := r.node.View().Topic(stream, topic)
			return found
		}
		who, of := r.root(), present()
		_, err := r.conn.CreateQueue(t.Context(), &who, of, queues.Definition{Name: "q", Patch: queues.Patch{Controls: queues.Controls{Ordered: new(true)}}})
		if err != nil {
			t.Fatal(err)
		}
		for _, to := range []schema.MoveStep{schema.MoveHolding, schema.MoveFenced} {
			step := metadata.KeyMoveStep{Stream: of.Stream, Topic: of.ID, CreatedAt: of.CreatedAt, From: present().Options.KeyMoves(), To: to}
			r.node.Between(func() { r.node.Decide(metadata.Request{Operation: schema.OperationStepKeyMove, Body: step.Encode()}) })
		}

		p, _ := r.node.View().Partition(of, 0)
		session, began := r.signedIn(r.conn, galgo.ClientID{1}), time.Now()
		reply := r.conn.Produce(t.Context(), session, new(int64), broker.Batch{To: broker.RefOf(p), Records: recordsOf(t, "job")})[0]
		if step := present().Options.KeyMoves().Step; reply.Code != galgo.CodeOK || step != schema.NotMoving || time.Since(began) < time.Second {
			t.Errorf("the send gets %v after %v, and the topic is at step %d", reply.Code, time.Since(began), step)
		}
	})
}

func TestCopiesOfHiddenKeysCannotPassAFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.makeTopic(1)
		var placement uint32
		r.node.OnSend = func(req partition.SendRequest, _ func(partition.SendReply)) bool {
			placement = req.Placement
			return false
		}
		of, _ := r.node.View().Topic(stream, topic)
		p, _ := r.node.View().Partition(of, 0)
		reply := r.conn.Produce(t.Context(), r.signedIn(r.conn, galgo.ClientID{1}), new(int64), broker.Batch{To: broker.RefOf(p), Records: recordsOf(t, "job"), HashedFor: 1})[0]
		of, _ = r.node.View().Topic(stream, topic)
		needsFence := r.node.View().NeedsFence(of, 2, of.Options.KeyHash)
		if reply.Code != galgo.CodeOK || placement != of.Options.KeyMoves().Placement() || !needsFence {
			t.Errorf("the send gets %v with the placement %d; a resize needs a fence: %t", reply.Code, placement, needsFence)
		}
	})
}

func TestABarrierCanWaitForTheBatchesAtAFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.makeTopic(1)
		of, _ := r.node.View().Topic(stream, topic)
		step := metadata.KeyMoveStep{Stream: of.Stream, Topic: of.ID, CreatedAt: of.CreatedAt, To: schema.MoveFenced}
		r.node.Between(func() { r.node.Decide(metadata.Request{Operation: schema.OperationStepKeyMove, Body: step.Encode()}) })
		session := r.signedIn(r.conn, galgo.ClientID{1})
		for _, afterQueued := range []bool{false, true} {
			ok, code := r.conn.QueryNode(t.Context(), session).Barrier(stream, topic, []uint32{0}, partition.ReadBarrier{AfterQueued: afterQueued})
			of, _ = r.node.View().Topic(stream, topic)
			open := of.Options.KeyMoves().Step == schema.NotMoving
			if !ok || open != afterQueued {
				t.Errorf("after queued: %t; it gives %t and %v, and the topic is open: %t", afterQueued, ok, code, open)
			}
		}
	})
}
