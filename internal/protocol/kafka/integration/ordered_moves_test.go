package integration

import (
	"errors"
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

func TestNoJobIsLeftBehindWhenPartitionsAreAdded(t *testing.T) {
	t.Parallel()
	onOneAndThreeNodes(t, func(changer, sender *crew) {
		for round := range 24 {
			raceJobWithGrowth(changer, sender, round)
		}
	})
}

// raceJobWithGrowth fails if both succeed, because the job would be unfinished in a partition that its key has left.
func raceJobWithGrowth(changer, sender *crew, round int) {
	t, key, topic := sender.t, movingKey(), fmt.Sprint("race-", round)
	job := produceOf(int32(galgo.KeyHashKafka.Partition(key, 2)), batchOf(kmsg.Record{Key: key, Value: key}))
	job.Topics[0].Topic = topic
	changer.Topic(topic, 2)
	queue := changer.own.Queue(topic, "work")
	_, err := queue.Create(t.Context(), client.Beginning(), client.QueueOptions{Ordered: new(true)})
	changer.ok(err)
	sender.until("the first job is stored", func() bool { return producedIn(sender.conn.Ask(job)).ErrorCode == 0 })
	changer.until("it is done", func() bool {
		got, err := queue.Receive(t.Context(), client.ReceiveOptions{Max: 1})
		changer.ok(err)
		changer.ok(queue.Acknowledge(t.Context(), client.AckAll(got, client.AckAccept)))
		return len(got) > 0
	})

	response := changer.conn.Send(growthOf(topic, 3))
	for range round { // The rounds let the change get differently far.
		sender.conn.Ask(new(kmsg.ApiVersionsRequest))
	}
	sent := kerr.ErrorForCode(producedIn(sender.conn.Ask(job)).ErrorCode)
	grown := kerr.ErrorForCode(response().(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode)
	if (sent == nil) == (grown == nil) && !errors.Is(sent, kerr.InvalidRecord) || kerr.IsRetriable(sent) {
		t.Fatalf("round %d: the job gets %v, and the new partition %v", round, sent, grown)
	}
}

func TestAChangeOfPartitionsReordersNoPipelinedJobs(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.StartCluster(t)
	k, sender := keyedAt(t, withTopic(cluster[0], keyedPartitions)).ordered(), cluster[1].Dial()
	key := nthKey(0)
	for i := 1; galgo.KeyHashKafka.Partition(key, keyedPartitions) != galgo.KeyHashKafka.Partition(key, keyedPartitions+1); i++ {
		key = nthKey(i)
	}
	k.ok(k.setHash(galgo.KeyHashLibrdkafka))
	k.ok(k.setHash(galgo.KeyHashKafka))
	job := produceOf(int32(galgo.KeyHashKafka.Partition(key, keyedPartitions)), batchOf(kmsg.Record{Key: key, Value: key}))
	k.until("the first job is stored", func() bool { return producedIn(sender.Ask(job)).ErrorCode == 0 })
	k.finish(1)

	grown := k.conn.Send(growthOf("t", keyedPartitions+1))
	for range 50 { // The change gets ahead of the jobs.
		sender.Ask(new(kmsg.ApiVersionsRequest))
	}
	var responses []func() kmsg.Response
	for range 200 {
		responses = append(responses, sender.Send(job))
	}
	last := int64(0)
	for i, response := range responses {
		got := producedIn(response())
		err := kerr.ErrorForCode(got.ErrorCode)
		if err != nil && !errors.Is(err, kerr.InvalidRecord) || err == nil && got.BaseOffset <= last {
			t.Fatalf("job %d gets offset %d after %d: %v", i, got.BaseOffset, last, err)
		}
		last = max(last, got.BaseOffset)
	}
	// Only those are refused that were on their way for longer than the topic was held.
	refusal := kerr.ErrorForCode(grown().(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode)
	got := producedIn(sender.Ask(job))
	if kerr.IsRetriable(refusal) || refusal != nil && last == 0 || got.ErrorCode != 0 || got.BaseOffset <= last {
		t.Errorf("the change gets %v after %d jobs, and the next job offset %d with code %d", refusal, last, got.BaseOffset, got.ErrorCode)
	}
}
