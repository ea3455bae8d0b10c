package node

import (
	"fmt"
	"testing"
	"time"

	"galgo"
	"galgo/client"
)

func TestNewTopicWaitsForNoHeartbeat(t *testing.T) {
	watch(t, 3, func(w *watched) {
		w.awaitReady(w.startAll()...)
		c := w.openShop()
		for i := range 6 { // Each node is the primary for a first send, and for a first poll.
			name := fmt.Sprint("t", i)
			w.must(c.CreateTopic(w.Context(), shop, client.TopicSpec{Name: name, Partitions: 1}))
			began := time.Now()
			w.must(nil, w.send(c, galgo.NamedID(name), i%2, 100))
			w.must(c.Poll(w.Context(), client.PollRequest{
				Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: shop, Topic: galgo.NamedID(name), Strategy: galgo.FromOffset(0), Count: 1,
			}))
			if took := time.Since(began); took > w.options.Config.Cluster.Timing.CommitBroadcast/2 {
				w.Errorf("the first requests to topic %d took %v", i, took)
			}
		}
	})
}
