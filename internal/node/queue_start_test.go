package node

import (
	"testing"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata/queues"
	leases "galgo/internal/partition/queue"
)

func TestAQueueAtTheEndHasStartedOnceItIsCreated(t *testing.T) {
	watch(t, 1, func(w *watched) {
		p := w.start(0, empty())
		p.serves(w.T)
		w.openShop()
		k := newBrokerWorker(w.T, p.node, "shop", "orders", queues.Patch{})
		topic := k.conn.View().TopicOfQueue(k.sources[0].Queue)
		wantStarted := func(q *queues.Queue, err error) {
			w.must(q, err)
			for _, source := range dispatch.SourcesOf(k.conn.View(), topic, q) {
				if _, status, code := k.caller().List(source, leases.Dead, 0, 0); code != galgo.CodeOK || status.Epoch == 0 {
					w.Errorf("queue %s has not started: %v", q.Name, code)
				}
			}
		}
		wantStarted(k.conn.CreateQueue(w.Context(), &k.who, topic, queues.Definition{Name: "created", Start: queues.Start{Latest: true}}))
		wantStarted(k.conn.EnsureQueue(w.Context(), &k.who, topic, queues.Definition{Name: "ensured", Start: queues.Start{Latest: true}}))
	})
}
