package brokertest

import (
	"sync/atomic"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// MakeCold makes the reads of a group that begin below an offset wait for the object store, until the result is cleared.
func (n *Node) MakeCold(group, below uint64) (away *atomic.Bool) {
	away = new(atomic.Bool)
	away.Store(true)
	n.Between(func() {
		n.OnPoll = func(q backend.PollRequest, done func(backend.PollReply)) bool {
			if !away.Load() || q.Group != group || q.Count == 0 || q.Strategy.Value >= below {
				return false
			}
			reply := n.Read(q)
			end := q.Plan.End
			q.Plan.Receive(group, partition.Received{Pending: true})
			q.Plan.End = end
			done(reply)
			return true
		}
	})
	return away
}

// MakeColdUntilAllAsk makes all reads wait for the object store until so many partitions have had one.
func (n *Node) MakeColdUntilAllAsk(partitions int) {
	asked := map[uint64]bool{}
	n.Between(func() {
		n.OnPoll = func(q backend.PollRequest, done func(backend.PollReply)) bool {
			reply := n.Read(q)
			if q.Count > 0 {
				if asked[q.Group] = true; len(asked) < partitions {
					q.Plan.Receive(q.Group, partition.Received{Pending: true})
				}
			}
			done(reply)
			return true
		}
	})
}

// AddTopic creates the stream "s" and its topic "t", in which each partition has so many batches of one message.
func (n *Node) AddTopic(t testing.TB, partitions uint32, batches int) {
	n.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	n.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: partitions})
	for p := range n.View().AllPartitions() {
		for range batches {
			b, err := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: []byte("a")}})
			if err != nil {
				t.Fatal(err)
			}
			n.Store(partition.SendRequest{Group: p.Group, Batch: b})
		}
	}
}
