package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/testenv"
)

// startShareGroup has a group that starts at the ten messages of the crew's topic.
func startShareGroup(t *testing.T, configs ...string) *crew {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.configure(append(configs, fromEarliest)...)
	return c
}

func TestShareGroupStartsAtItsFirstHeartbeat(t *testing.T) {
	t.Parallel()
	w := newCrew(t, kafkatest.Start(t)).worker()
	w.send(0, 2)
	w.takes("10-11#1", 100)
}

func TestTopicForbidsShareGroupsToCreateQueues(t *testing.T) {
	t.Parallel()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close() })
	node := kafkatest.Start(loggingTo{t, log})
	c := newCrew(t, node)
	admin := node.Client()
	ref, err := admin.FindTopic(t.Context(), crewTopic)
	if err == nil {
		err = admin.UpdateTopic(t.Context(), galgo.NumericID(ref.StreamID), galgo.NumericID(ref.TopicID), ref.Topic, galgo.Header{Key: galgo.StringValue(galgo.OptionAutoCreateQueues), Value: galgo.BoolValue(false)})
	}
	if err != nil {
		t.Fatal(err)
	}
	a := c.conn.Ask(shareJoinOf("crew", crewTopic)).(*kmsg.ShareGroupHeartbeatResponse)
	c.code(a.ErrorCode, kerr.PolicyViolation)
	const setting = "auto_create_queues=false"
	if logged, _ := os.ReadFile(log.Name()); a.ErrorMessage == nil || !strings.Contains(*a.ErrorMessage, setting) || !strings.Contains(string(logged), setting) {
		t.Errorf("the response or the log does not name the setting:\n%s", logged)
	}
	if _, err := admin.Queue(ref.Name, "crew").Create(t.Context(), client.Beginning(), client.QueueOptions{}); err != nil {
		t.Fatal(err)
	}
	c.worker().takes("0-9#1", 100)
}

// A share group reads uncommitted records, so its start must count them too.
func TestShareGroupStartsAfterAnOpenTransaction(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.transactor("a", 2, time.Minute).write("open")
	c.worker()
	p := c.conn.Ask(shareOffsetsOf("crew")).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics[0].Partitions[1]
	c.is(p.StartOffset, "1")
}

func TestShareFetchOfNoBytesLeasesNothing(t *testing.T) {
	w := startShareGroup(t).worker()
	q := w.fetchOf(100)
	q.MaxBytes, q.MaxWaitMillis = 0, 10
	w.succeeds(q)
	w.takes("0-9#1", 100)
}

func TestShareConfigsSendDeadLettersToATopic(t *testing.T) {
	w := startShareGroup(t).worker()
	w.makeTopic("failed")
	w.configure("errors.deadletterqueue.topic.name=shop.failed", "errors.deadletterqueue.copy.record.enable=true")
	w.takes("0-9#1", 100)
	w.succeeds(w.acknowledgementOf(acks(3, 3, reject)))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	fetches := w.Kafka(kgo.ConsumeTopics("shop.failed")).PollFetches(ctx)
	w.ok(fetches.Err())
	letter := fetches.Records()[0]
	w.is([]any{string(letter.Value), strings.Contains(fmt.Sprintf("%s", letter.Headers), "{__dlq.errors.offset 3}")}, "[m true]")
}

func TestShareAcknowledgementsDecideWhatReturns(t *testing.T) {
	w := startShareGroup(t, "share.delivery.count.limit=2").worker()
	w.takes("0-9#1", 100)
	w.takes("1-1#2", 100, acks(0, 3, accept, release, reject, gap), acks(5, 9, accept))
	w.is(w.progress(), "[1 2]")
	w.succeeds(w.acknowledgementOf(acks(1, 1, release)))
	w.succeeds(w.acknowledgementOf(acks(4, 4, renew)))
	w.is(w.progress(), "[4 1]")
	w.fails(w.acknowledgementOf(acks(0, 0, accept)), kerr.InvalidRecordState)
	w.configure("share.renew.acknowledge.enable=false")
	w.fails(w.acknowledgementOf(acks(4, 4, renew)), kerr.InvalidRecordState)
	w.succeeds(w.acknowledgementOf(acks(4, 4, accept)))
	w.is(w.progress(), "[10 0]")
}

func TestShareSessionReleasesItsRecordsWhenItEnds(t *testing.T) {
	c := startShareGroup(t)
	first, second, third := c.worker(), crewAt(t, c.Node).worker(), crewAt(t, c.Node).worker()
	first.takes("0-3#1", 4)
	second.takes("4-9#1", 100)
	second.fails(second.acknowledgementOf(acks(0, 0, accept)), kerr.InvalidRecordState)
	first.epoch = 7
	first.fails(first.fetchOf(1), kerr.InvalidShareSessionEpoch)
	first.epoch = -1
	first.succeeds(first.acknowledgementOf(acks(0, 1, accept)))
	first.fails(first.fetchOf(1, acks(2, 2, accept)), kerr.InvalidRequest)
	first.fails(first.fetchOf(1), kerr.ShareSessionNotFound)
	third.takes("2-3#2", 100)
	second.conn.Close()
	third.takes("4-9#2", 100)
}

func TestShareConfigsBoundLeases(t *testing.T) {
	w := startShareGroup(t, "share.record.lock.duration.ms=1000", "share.partition.max.record.locks=3").worker()
	w.takes("0-2#1", 100)
	w.takes("0-2#2", 100)
	for _, edit := range []string{"share.auto.offset.reset=none", "share.record.lock.duration.ms=1", "share.heartbeat.interval.ms=45000", "share.assignment.interval.ms=1"} {
		w.fails(editOf(kmsg.ConfigResourceTypeGroupConfig, "crew", edit), kerr.InvalidConfig)
	}
}

func TestShareOffsetsGoOnAfterAPurge(t *testing.T) {
	w := startShareGroup(t).worker()
	w.takes("0-9#1", 100)
	w.ok(w.own.PurgeTopic(t.Context(), crewStreamID, crewTopicID))
	w.send(0, 2)
	got, batch := w.receive(100), new(kmsg.RecordBatch)
	w.ok(batch.ReadFrom(got.Records))
	base := got.AcquiredRecords[0].FirstOffset
	w.is([]bool{base > 9, base == batch.FirstOffset}, "[true true]")
	w.fails(w.acknowledgementOf(acks(0, 1, accept)), kerr.InvalidRecordState)
	w.succeeds(w.acknowledgementOf(acks(base, base, accept)))
	w.is(w.progress(), fmt.Sprint([]int64{base + 1, 1}))
}

func TestShareGroupChangesOnlyWhileUnused(t *testing.T) {
	w := startShareGroup(t).worker()
	w.is(w.listed("stable"), "[crew]")
	w.code(w.delete("crew"), kerr.NonEmptyGroup)
	w.takes("0-9#1", 100)
	w.succeeds(&kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "crew", MemberID: workerID, MemberEpoch: -1})
	w.is(w.listed("empty"), "[crew]")
	w.fails(shareSeekOf("crew", crewTopic, 7), kerr.NonEmptyGroup)
	w.fails(shareDeletionOf("crew", crewTopic), kerr.NonEmptyGroup)
	w.succeeds(w.acknowledgementOf(acks(0, 9, accept)))
	w.succeeds(shareSeekOf("crew", crewTopic, 7))
	w.is(w.progress(), "[7 3]")

	w.code(w.join("consumer", time.Minute).ErrorCode, kerr.InconsistentGroupProtocol)
	w.code(w.delete("crew"), nil)
	w.is(w.listed(), "[]")
	w.code(w.join("consumer", time.Minute).ErrorCode, nil)
	w.fails(shareJoinOf("crew", crewTopic), kerr.GroupIDNotFound)
}

func TestShareGroupBelongsToItsUser(t *testing.T) {
	c := startShareGroup(t)
	ann, bob := c.as("ann", 0, true).worker(), c.as("bob", 0, true)
	bob.fails(shareJoinOf("crew", crewTopic), kerr.GroupAuthorizationFailed)
	bob.fails((&worker{group: "crew", topic: ann.topic}).fetchOf(1), kerr.TopicAuthorizationFailed)
	bob.fails(shareSeekOf("crew", crewTopic, 7), kerr.GroupAuthorizationFailed)
	bob.fails(shareOffsetsOf("crew"), kerr.GroupAuthorizationFailed)
	c.code(bob.delete("crew"), kerr.GroupAuthorizationFailed)
	c.is([]any{bob.listed(), ann.listed("stable")}, "[[] [crew]]")
	ann.takes("0-9#1", 100)
}

func TestShareFetchCountsTowardsTheQuota(t *testing.T) {
	w := startShareGroup(t).worker()
	w.ok(setQuota(t, w.Node, "client-id", new("test"), kadm.AlterClientQuotaOp{Key: "consumer_byte_rate", Value: 10}))
	w.until("a fetch is throttled", func() bool { return w.conn.Ask(w.fetchOf(1)).(*kmsg.ShareFetchResponse).ThrottleMillis > 0 })
}

func TestShareConsumersGetTheirPartOfALargeBatch(t *testing.T) {
	t.Parallel()
	const count = 2000
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.Lz4Compression()} {
		c := newCrew(t, kafkatest.Start(t))
		w := c.worker()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		producer := c.Kafka(kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing())
		for i := range count {
			producer.Produce(ctx, &kgo.Record{Topic: crewTopic, Value: fmt.Appendf(nil, "%0100d", 10+i)}, nil)
		}
		c.ok(producer.Flush(ctx))
		w.takes("10-10#1", 1)
		if size := len(w.receive(1).Records); size > 200 {
			t.Errorf("one record takes %d bytes", size)
		}
		w.succeeds(w.acknowledgementOf(acks(10, 11, accept)))
		consumer := c.Kafka(kgo.ShareGroup("crew"), kgo.ConsumeTopics(crewTopic), kgo.ShareMaxRecords(300), kgo.FetchMaxWait(100*time.Millisecond))
		for next := 12; next < 10+count; {
			fetches := consumer.PollFetches(ctx)
			c.ok(fetches.Err())
			for r := range fetches.RecordsAll() {
				c.is(fmt.Sprintf("%d %s", r.Offset, r.Value), fmt.Sprintf("%d %0100[1]d", next))
				r.Ack(kgo.AckAccept)
				next++
			}
		}
		c.ok(consumer.FlushAcks(ctx))
		c.is(c.progress(), "[2010 0]")
	}
}

func TestShareLeasesOutlastTheirPrimary(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	nodes := kafkatest.StartCluster(t, withSecret)
	c := crewAt(t, nodes[newCrew(t, nodes[0]).coordinator()])
	c.configure(fromEarliest, "share.record.lock.duration.ms=600000")
	w := c.worker()
	primary := c.conn.Ask(metadataOf(crewTopic)).(*kmsg.MetadataResponse).Topics[0].Partitions[0].Leader
	w.crew = crewAt(t, nodes[(primary+1)%3])
	w.takes("0-4#1", 5)
	nodes[primary].Stop()
	w.takes("5-9#1", 100, acks(0, 4, accept))
}
