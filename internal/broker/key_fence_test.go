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
