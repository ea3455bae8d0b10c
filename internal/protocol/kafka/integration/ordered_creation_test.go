package integration

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/kafka/kafkatest"
)

// onOneAndThreeNodes gives a test a crew that changes topics, and one that sends to them.
func onOneAndThreeNodes(t *testing.T, test func(changer, sender *crew)) {
	cluster, single := kafkatest.StartCluster(t), kafkatest.Start(t)
	for name, at := range map[string][2]*kafkatest.Node{"one node": {single, single}, "three nodes": {cluster[0], cluster[1]}} {
		t.Run(name, func(t *testing.T) { test(crewAt(t, at[0]), crewAt(t, at[1])) })
	}
}

func jobOf(topic string, partition uint32, key []byte) *kmsg.ProduceRequest {
	job := produceOf(int32(partition), batchOf(kmsg.Record{Key: key, Value: []byte("1")}))
	job.Topics[0].Topic = topic
	return job
}

// openTopic creates a topic whose partitions each have a message without a key.
func openTopic(changer, sender *crew, topic string) {
	changer.Topic(topic, keyedPartitions)
	for p := range uint32(keyedPartitions) {
		sender.until("the partition is open", func() bool { return producedIn(sender.conn.Ask(jobOf(topic, p, nil))).ErrorCode == 0 })
	}
}

// whileCreating calls send until an ordered queue is created, or refused.
func whileCreating(changer *crew, topic string, from client.Position, send func()) error {
	done := make(chan error, 1)
	go func() {
		_, err := changer.own.Queue(topic, "work").Create(changer.t.Context(), from, client.QueueOptions{Ordered: new(true)})
		done <- err
	}()
	for len(done) == 0 {
		send()
	}
	return <-done
}

func TestANewQueueTakesOnNoMisplacedJobsThatAreOnTheirWay(t *testing.T) {
	t.Parallel()
	onOneAndThreeNodes(t, func(changer, sender *crew) {
		for round := range 12 {
			raceJobsWithCreation(changer, sender, round)
		}
	})
}

// raceJobsWithCreation sends one key to all partitions. The queue must be refused, or get the key from only one.
func raceJobsWithCreation(changer, sender *crew, round int) {
	t, topic, key := sender.t, fmt.Sprint("race-", round), nthKey(0)
	openTopic(changer, sender, topic)
	sent := 0
	err := whileCreating(changer, topic, []client.Position{client.Beginning(), client.End()}[round%2], func() {
		sent++
		if sent <= round { // The rounds let the creation get differently far.
			sender.conn.Ask(new(kmsg.ApiVersionsRequest))
			return
		}
		var responses []func() kmsg.Response
		for i := range uint32(4 * keyedPartitions) {
			responses = append(responses, sender.conn.Send(jobOf(topic, i%keyedPartitions, key)))
		}
		for _, response := range responses {
			response()
		}
	})
	code, _ := galgo.CodeOf(err)
	if code == galgo.CodeInvalidOffset {
		return
	}
	changer.ok(err)
	for p := range uint32(keyedPartitions) {
		last := produceOf(int32(p), batchOf(kmsg.Record{Value: []byte("last")}))
		last.Topics[0].Topic = topic
		sender.code(producedIn(sender.conn.Ask(last)).ErrorCode, nil)
	}
	holders, ended := map[uint32]bool{}, 0
	changer.until("the queue has reached the end of each partition", func() bool {
		got, err := changer.own.Queue(topic, "work").Receive(t.Context(), client.ReceiveOptions{Max: 100})
		changer.ok(err)
		for _, job := range got {
			if job.Key != nil {
				holders[job.Partition] = true
			}
			if string(job.Value) == "last" {
				ended++
			}
		}
		return ended == keyedPartitions
	})
	if len(holders) > 1 {
		t.Fatalf("round %d: the key runs in %d partitions at once", round, len(holders))
	}
}

func TestANewQueueCostsWellPlacedProducersNoJob(t *testing.T) {
	t.Parallel()
	onOneAndThreeNodes(t, func(changer, sender *crew) {
		for round, from := range []client.Position{client.Beginning(), client.End()} {
			topic, ends := fmt.Sprint("busy-", round), map[uint32]int64{}
			openTopic(changer, sender, topic)
			send := func() {
				var responses []func() kmsg.Response
				for i := range keyedKeys {
					responses = append(responses, sender.conn.Send(jobOf(topic, galgo.KeyHashLibrdkafka.Partition(nthKey(i), keyedPartitions), nthKey(i))))
				}
				for i, response := range responses {
					got, p := producedIn(response()), galgo.KeyHashLibrdkafka.Partition(nthKey(i), keyedPartitions)
					ends[p]++
					if got.ErrorCode != 0 || got.BaseOffset != ends[p] {
						sender.t.Fatalf("job %d of partition %d gets offset %d and code %d", ends[p], p, got.BaseOffset, got.ErrorCode)
					}
				}
			}
			changer.ok(whileCreating(changer, topic, from, send))
			send()
		}
	})
}
