package integration

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/kafkatest"
)

// movingKey returns a key that leaves its partition when a topic grows from two to three, and that settles Kafka's hash.
func movingKey() []byte {
	for i := 0; ; i++ {
		key := nthKey(i)
		old := galgo.KeyHashKafka.Partition(key, 2)
		if old != galgo.KeyHashKafka.Partition(key, 3) && schema.AllKeyHashes.Fitting(key, old, 2) == schema.OnlyKeyHash(galgo.KeyHashKafka) {
			return key
		}
	}
}

func TestAJobThatArrivesWhilePartitionsAreAddedKeepsItsPlaceInTheOrder(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.StartCluster(t)
	single := kafkatest.Start(t)
	for name, at := range map[string][2]*kafkatest.Node{"one node": {single, single}, "three nodes": {cluster[0], cluster[1]}} {
		t.Run(name, func(t *testing.T) {
			changer, sender := crewAt(t, at[0]), crewAt(t, at[1])
			for round, escaped := 0, 0; escaped < 3; round++ {
				if raceJobWithGrowth(changer, sender, round) {
					escaped++
				}
			}
		})
	}
}

// raceJobWithGrowth reports whether both succeeded, so that the job is unfinished in a partition that its key has left.
func raceJobWithGrowth(changer, sender *crew, round int) bool {
	t, key, topic := sender.t, movingKey(), fmt.Sprint("race-", round)
	job := func(partitions uint32) *kmsg.ProduceRequest {
		q := produceOf(int32(galgo.KeyHashKafka.Partition(key, partitions)), batchOf(kmsg.Record{Key: key, Value: key}))
		q.Topics[0].Topic = topic
		return q
	}
	stores := func(partitions uint32) bool { return producedIn(sender.conn.Ask(job(partitions))).ErrorCode == 0 }
	changer.Topic(topic, 2)
	queue := changer.own.Queue(topic, "work")
	finishOne := func() {
		changer.until("a job is done", func() bool {
			got, err := queue.Receive(t.Context(), client.ReceiveOptions{Max: 1})
			changer.ok(err)
			changer.ok(queue.Acknowledge(t.Context(), client.AckAll(got, client.AckAccept)))
			return len(got) > 0
		})
	}
	_, err := queue.Create(t.Context(), client.Beginning(), client.QueueOptions{Ordered: new(true)})
	changer.ok(err)
	sender.until("the first job is stored", func() bool { return stores(2) })
	finishOne()

	grown := changer.conn.Send(growthOf(topic, 3))
	for range round % 16 { // The rounds let the change get differently far.
		sender.conn.Ask(new(kmsg.ApiVersionsRequest))
	}
	stored := stores(2)
	if grown().(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode != 0 || !stored {
		return false
	}
	for range 3 {
		code := producedIn(sender.conn.Ask(job(3))).ErrorCode
		if !kerr.IsRetriable(kerr.ErrorForCode(code)) {
			t.Fatalf("a job that would overtake one of its key gets %v", kerr.ErrorForCode(code))
		}
	}
	finishOne()
	sender.until("the next job of the key is stored", func() bool { return stores(3) })
	return true
}
