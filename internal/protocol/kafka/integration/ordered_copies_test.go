package integration

import (
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
)

// sendDeadLetters has a queue of a new topic with one partition reject some jobs of each key, whose values ascend.
func (k keyedTopic) sendDeadLetters(topic string, jobs int, o client.QueueOptions) {
	ctx, queue := k.t.Context(), k.own.Queue(topic, topic)
	_, err := k.own.Admin().CreateTopic(ctx, client.TopicSpec{Name: topic, Partitions: 1})
	k.ok(err)
	for i := range jobs {
		k.producer.Produce(ctx, &kgo.Record{Topic: topic, Key: nthKey(i % keyedKeys), Value: fmt.Append(nil, i)}, nil)
	}
	k.ok(k.producer.Flush(ctx))
	k.rejectAll(queue, jobs, o)
}

func (k keyedTopic) rejectAll(queue client.Queue, jobs int, o client.QueueOptions) {
	ctx := k.t.Context()
	_, err := queue.Create(ctx, client.Beginning(), o)
	k.ok(err)
	k.until("all jobs are dead", func() bool {
		got, err := queue.Receive(ctx, client.ReceiveOptions{Max: jobs})
		k.ok(err)
		k.ok(queue.Acknowledge(ctx, client.AckAll(got, client.AckReject)))
		jobs -= len(got)
		return jobs == 0
	})
}

func (k keyedTopic) awaitStored(count int) (records []galgo.Record) {
	k.until("the copies are stored", func() bool {
		records = k.stored()
		return len(records) == count
	})
	return records
}

func TestCopiesOfDeadLettersGoToThePartitionsOfTheirKeys(t *testing.T) {
	t.Parallel()
	const jobs = 8 * keyedKeys
	k := newKeyedTopic(t).ordered()
	k.is(k.sendKeys(galgo.KeyHashLibrdkafka), "0")
	k.sendDeadLetters("orders", jobs, client.QueueOptions{DeadLetterTopic: new("t")})
	last := map[string]int{}
	for _, r := range k.awaitStored(keyedKeys + jobs) {
		n, _ := strconv.Atoi(string(r.Value))
		if n < last[string(r.Key)] {
			t.Errorf("copy %d follows copy %d of its key", n, last[string(r.Key)])
		}
		last[string(r.Key)] = n
	}
}

func TestAnOrderedQueueTakesOnDeadLetters(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t)
	k.sendDeadLetters("orders", keyedKeys, client.QueueOptions{DeadLetterTopic: new("t")})
	k.awaitStored(keyedKeys)
	k.is(k.ordered().sendKeys(galgo.KeyHashKafka), "0")
	k.stored()
}

// source creates the topic orders, and returns a queue for it.
func (k keyedTopic) source(partitions uint32) client.Queue {
	_, err := k.own.Admin().CreateTopic(k.t.Context(), client.TopicSpec{Name: "orders", Partitions: partitions})
	k.ok(err)
	return k.own.Queue("orders", "work")
}

func TestAnEmptyDeadLetterTopicTakesTheHashOfItsSource(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t).ordered()
	queue := k.source(2)
	for i := range keyedKeys {
		r := &kgo.Record{Topic: "orders", Key: nthKey(i), Value: nthKey(i), Partition: int32(galgo.KeyHashLibrdkafka.Partition(nthKey(i), 2))}
		k.ok(k.producer.ProduceSync(t.Context(), r).FirstErr())
	}
	k.rejectAll(queue, keyedKeys, client.QueueOptions{Ordered: new(true), DeadLetterTopic: new("t")})
	k.awaitStored(keyedKeys)
	k.is(k.sendKeys(galgo.KeyHashLibrdkafka), "0")
}

func TestCopiesKeepTheirKeysHidden(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t).ordered()
	queue := k.source(2 * keyedPartitions)
	k.sdk("orders").hideKeysIn(2 * keyedPartitions)
	k.rejectAll(queue, keyedKeys, client.QueueOptions{DeadLetterTopic: new("t")})
	k.awaitStored(keyedKeys)
	k.is(k.sendKeys(galgo.KeyHashKafka), differing(galgo.KeyHashKafka, galgo.KeyHashIggy))
	got, err := k.queue().Receive(t.Context(), client.ReceiveOptions{Max: keyedKeys})
	k.ok(err)
	k.is(len(got) <= keyedPartitions, "true")
	for _, job := range got {
		k.is(job.Partition, fmt.Sprint(galgo.KeyPartition(job.Value, keyedPartitions)))
	}
}

func TestCopiesWithHiddenKeysAreRefusedWhereTheyWouldLoseTheirOrder(t *testing.T) {
	t.Parallel()
	for name, partitions := range map[string]uint32{"other partitions": 2, "another hash": keyedPartitions} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k, stored := newKeyedTopic(t), 0
			queue, exporting := k.source(partitions), client.QueueOptions{DeadLetterTopic: new("t")}
			_, err := queue.Create(t.Context(), client.Beginning(), exporting)
			k.ok(err)
			k.ordered()
			k.sdk("orders").hideKeysIn(partitions)
			if partitions == keyedPartitions {
				k.is(k.sendKeys(galgo.KeyHashKafka), "0")
				stored = keyedKeys
			} else {
				_, err = k.own.Queue("orders", "second").Create(t.Context(), client.Beginning(), exporting)
				k.refuses(err, galgo.CodeInvalidOptionValue)
			}
			k.until("a job is dead", func() bool {
				got, err := queue.Receive(t.Context(), client.ReceiveOptions{Max: 1})
				k.ok(errors.Join(err, queue.Acknowledge(t.Context(), client.AckAll(got, client.AckReject))))
				return len(got) > 0
			})
			k.awaitProblem("queue_export_failed", true)
			k.is(len(k.stored()), fmt.Sprint(stored))
		})
	}
}

func TestALaterQueueTakesOnHiddenCopiesOnlyInThePartitionsOfTheirKeys(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		route []uint32 // the partitions of the topics through which the jobs come
		want  galgo.Code
	}{
		"a multiple":             {[]uint32{2 * keyedPartitions}, galgo.CodeOK},
		"no multiple":            {[]uint32{2}, galgo.CodeInvalidOffset},
		"no multiple on the way": {[]uint32{2, keyedPartitions}, galgo.CodeInvalidOffset},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k, ctx := newKeyedTopic(t), t.Context()
			var topics []string
			for i, partitions := range c.route {
				topics = append(topics, fmt.Sprint("orders-", i))
				_, err := k.own.Admin().CreateTopic(ctx, client.TopicSpec{Name: topics[i], Partitions: partitions})
				k.ok(err)
			}
			k.sdk(topics[0]).hideKeysIn(c.route[0])
			for i, next := range append(topics[1:], "t") {
				k.rejectAll(k.own.Queue(topics[i], "work"), keyedKeys, client.QueueOptions{DeadLetterTopic: &next})
			}
			k.awaitStored(keyedKeys)
			_, err := k.queue().Create(ctx, client.Beginning(), client.QueueOptions{Ordered: new(true)})
			if c.want == galgo.CodeOK {
				k.ok(err)
				return
			}
			k.refuses(err, c.want)
			_, err = k.queue().Create(ctx, client.End(), client.QueueOptions{Ordered: new(true)})
			k.ok(err)
			_, err = k.queue().Seek(ctx, client.QueueSeek{To: client.Beginning()})
			k.refuses(err, c.want)
		})
	}
}

func TestKafkasConfigKeepsKafkasPartitionForCopiesUnlessTheyNeedOrder(t *testing.T) {
	t.Parallel()
	k, ctx := newKeyedTopic(t), t.Context()
	export := func(group string) {
		k.succeeds(editOf(kmsg.ConfigResourceTypeGroupConfig, group, "errors.deadletterqueue.topic.name=t", "errors.deadletterqueue.copy.record.enable=true"))
		k.sendDeadLetters(group, keyedKeys, client.QueueOptions{})
		k.awaitStored(keyedKeys)
	}
	export("orders")
	_, err := k.queue().Create(ctx, client.Beginning(), client.QueueOptions{Ordered: new(true)})
	k.refuses(err, galgo.CodeInvalidOffset) // All copies are in partition 0.

	_, err = k.queue().Create(ctx, client.End(), client.QueueOptions{Ordered: new(true)})
	k.ok(errors.Join(err, k.own.PurgeTopic(ctx, kafkaStream, topicT)))
	export("payments")
	k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	k.stored()
}
