package dispatch

import (
	"testing"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition/queue"
)

func TestEachDeathHasOneProducerOnAllNodes(t *testing.T) {
	producer := func(epoch, offset, diedAt uint64, now int64) galgo.ClientID {
		c := copier{source: Source{Queue: &queues.Queue{}, Partition: &metadata.Partition{}}, epoch: epoch, now: time.Unix(now, 0)}
		c.addMessage(galgo.Message{Offset: offset, UserHeaders: []byte("not a list")}, &queue.Run{Time: diedAt})
		if err := c.copies[0].Err; err != nil {
			t.Fatal(err)
		}
		return c.copies[0].Producer
	}
	first := producer(1, 1, 1, 1)
	if first != producer(1, 1, 1, 2) || first == producer(2, 1, 1, 1) || first == producer(1, 2, 1, 1) || first == producer(1, 1, 2, 1) {
		t.Error("a retry would be stored twice, or another death not at all")
	}
}
