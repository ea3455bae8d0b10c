package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/record"
	"galgo/internal/metadata/queues"
	leases "galgo/internal/partition/queue"
)

// The time is virtual. A worker that nothing wakes gets its message too, but seconds later.
func TestAWaitingWorkerIsWokenAtAnyNode(t *testing.T) {
	watch(t, 3, func(w *watched) {
		nodes, c := w.startAll(), w.openShop()
		worker := func(i int) *brokerWorker {
			return newBrokerWorker(w.T, nodes[i%len(nodes)].node, "shop", "orders", queues.Patch{})
		}
		for i := range nodes {
			wakes := func(what string, action leases.Action, cause func()) {
				k, got := worker(i), make(chan struct{})
				go func() {
					defer close(got)
					k.answer(0, action)
				}()
				time.Sleep(time.Second)
				cause()
				began := time.Now()
				if <-got; time.Since(began) > 500*time.Millisecond {
					w.Errorf("a worker at node %d gets %s after %v", i, what, time.Since(began))
				}
			}
			wakes("a new message", leases.Reject, func() { w.must(nil, w.send(c, orders, 1, 1)) })
			wakes("a dead letter", leases.Accept, func() { worker(i+1).apply(0, leases.Step{Action: leases.Revive, To: leases.End}) })
		}
	})
}

func TestOneTakePassesAGapInTheBacklog(t *testing.T) {
	batches := 1000
	if testing.Short() {
		batches = 2
	}
	watch(t, 1, func(w *watched) {
		p := w.start(0, empty())
		p.serves(w.T)
		c, messages := w.openShop(), uint64(batches*1000)
		option := func(key, value string) galgo.Header {
			return galgo.Header{Key: galgo.StringValue(key), Value: galgo.StringValue(value)}
		}
		w.must(c.CreateTopic(w.Context(), shop, client.TopicSpec{
			Name: "stock", Partitions: 1, Options: []galgo.Header{option(galgo.OptionCompaction, "true"), option(galgo.OptionSegmentAge, "5s")},
		}))
		k := newBrokerWorker(w.T, p.node, "shop", "stock", queues.Patch{})
		m, _, _ := record.Encode(nil, &galgo.Record{Key: []byte("k"), Value: []byte("v")})
		for range batches {
			w.must(c.SendMessages(w.Context(), shop, galgo.NamedID("stock"), galgo.ToPartition(0), slices.Repeat([]galgo.Message{m}, 1000)))
		}
		w.until(func() error {
			if d, err := c.Topic(w.Context(), shop, galgo.NamedID("stock")); err != nil || d.MessagesCount != 1 {
				return fmt.Errorf("the topic has %d messages; %v", d.MessagesCount, err)
			}
			return k.has([leases.States]uint64{leases.Backlog: messages})()
		})
		var got []uint64
		for range 2 {
			g := k.take(1, 1000)
			g.Read(1000, dispatch.EachMessage(g.Runs, func(m galgo.Message, _ *leases.Run) { got = append(got, m.Offset) }))
		}
		if !slices.Equal(got, []uint64{messages - 1}) {
			w.Errorf("two takes deliver the offsets %v", got)
		}
	})
}

// oneWorker starts a single node with a queue.
func (w *watched) oneWorker() (*brokerWorker, *client.Client) {
	p := w.start(0, empty())
	p.serves(w.T)
	c := w.openShop()
	return newBrokerWorker(w.T, p.node, "shop", "orders", queues.Patch{}), c
}

// take leases messages, which must be there.
func (k *brokerWorker) take(count uint32, bytes int) *dispatch.Grant {
	k.t.Helper()
	g, code := k.caller().Receive(dispatch.Request{Sources: k.sources, Holder: 1, Max: count, Bytes: bytes})
	if g == nil {
		k.t.Fatalf("no take: %v", code)
	}
	return g
}

func TestTakesShrinkToWhatFitsAResponse(t *testing.T) {
	watch(t, 1, func(w *watched) {
		const size, room = 10_000, 25_000
		k, c := w.oneWorker()
		w.must(nil, w.send(c, orders, 100, size))
		w.must(c.SendMessages(w.Context(), shop, orders, galgo.ToPartition(0), slices.Repeat([]galgo.Message{{Payload: []byte("x")}}, 1000)))
		for range 5 {
			k.take(20, room).Read(room, func(*fetch.Messages) {})
		}
		if got := leases.Count(k.take(20, room).Runs); got != room/size {
			w.Errorf("a later take has %d messages", got)
		}
	})
}

func TestAWaitForMemoryCostsNoAttempt(t *testing.T) {
	watch(t, 1, func(w *watched) {
		k, c := w.oneWorker()
		w.must(nil, w.send(c, orders, 1, 1))
		g, pool := k.take(1, 1000), k.conn.Fetcher().ResponsePool()
		pool.Adjust(1 << 40)
		_, _, ok := g.Reserve(1<<20, 1<<20)
		if pool.Release(1 << 40); ok || k.take(1, 1000).Runs[0].Attempts != 1 {
			w.Errorf("the message has lost an attempt; it has got memory: %t", ok)
		}
	})
}
