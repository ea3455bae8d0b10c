package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/internal/protocol/kafka/kafkatest"
)

// epochOffset is the first offset that Kafka's clients see after the first purge.
const epochOffset = 1_000_000_000_000

func TestOffsetsAreNeverUsedAgain(t *testing.T) {
	n := withTopic(kafkatest.Start(t), 1)
	c, stream, topic := n.Dial(), galgo.NamedID("kafka"), galgo.NamedID("t")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	refill := func(first int64) {
		t.Helper()
		if got := mustProduce(t, c, 0, plainBatch(1, 2, 3, 4, 5)); got != first {
			t.Fatalf("stored at %d, want %d", got, first)
		}
		if start, end, second := listed(c, -2), listed(c, -1), listed(c, 2); start[0] != first || end[0] != first+5 || second[0] != first+1 {
			t.Fatalf("start %v, end %v, by time %v; want them from %d on", start, end, second, first)
		}
		if got := readRecords(t, n, 5); got[0].Offset != first {
			t.Fatalf("read from %d, want %d", got[0].Offset, first)
		}
		n.Do("GET "+recordsPath, "").Want(200, `"first_offset":0,"end_offset":5`)
	}
	mustProduce(t, c, 0, plainBatch(1, 2, 3))
	must(n.Client().PurgeTopic(t.Context(), stream, topic))
	refill(epochOffset)
	wantFetched(t, c.Ask(fetchOf(2)), "p0 error 1")
	wantFetched(t, c.Ask(fetchOf(3)), fmt.Sprintf("p0 5 of %d..%d", epochOffset, epochOffset+5)) // it has missed nothing
	if stale, fresh := deleteBelow(c, 3), deleteBelow(c, epochOffset+1); stale.LowWatermark != epochOffset || fresh.LowWatermark != epochOffset+1 {
		t.Errorf("%+v, %+v", stale, fresh)
	}

	must(n.Client().DeletePartitions(t.Context(), stream, topic, 1))
	must(n.Client().CreatePartitions(t.Context(), stream, topic, 1))
	refill(2 * epochOffset)
	wantFetched(t, c.Ask(fetchOf(epochOffset+5)), fmt.Sprintf("p0 5 of %d..%d", 2*epochOffset, 2*epochOffset+5))
}

// An error would send a consumer at its defaults to the end.
func TestConsumerOfAnEmptyPartitionGoesOnAfterAPurge(t *testing.T) {
	n := withTopic(kafkatest.Start(t), 1)
	c := n.Dial()
	for purges := range int64(2) {
		if err := n.Client().PurgeTopic(t.Context(), galgo.NamedID("kafka"), galgo.NamedID("t")); err != nil {
			t.Fatal(err)
		}
		first := (purges + 1) * epochOffset
		mustProduce(t, c, 0, plainBatch(1, 2, 3))
		wantFetched(t, c.Ask(fetchOf(0)), fmt.Sprintf("p0 3 of %d..%d", first, first+3))
	}
}

func TestCommitOutlivesItsPartitionAtTheFirstRecord(t *testing.T) {
	c := newCrew(t, kafkatest.Start(t))
	c.code(c.commit(outsider, 1, 3, "text"), nil)
	c.ok(c.own.DeletePartitions(t.Context(), crewStreamID, crewTopicID, 1))
	c.is(c.offsets(), "[]")
	c.Do("GET"+crewPath, "").Want(200)
	c.ok(c.own.CreatePartitions(t.Context(), crewStreamID, crewTopicID, 1))
	c.is(c.offsets(), fmt.Sprintf("[1:%d]", epochOffset))
}

func TestMembersEndWithTheirOnlyTopic(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	m := c.join("consumer", time.Minute)
	c.ok(c.own.DeleteTopic(t.Context(), crewStreamID, crewTopicID))
	c.makeTopic("orders")
	code := kerr.NotCoordinator.Code
	c.until("the coordinator has noticed", func() bool { code = c.commit(m, 0, 10, ""); return code != kerr.NotCoordinator.Code })
	c.code(code, kerr.UnknownMemberID)
}

func TestCommitsAfterAPurge(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.ok(c.own.PurgeTopic(t.Context(), crewStreamID, crewTopicID))
	c.send(0, 10)
	m := c.join("consumer", time.Minute)
	for commit, want := range map[int64][2]int64{3: {epochOffset, 10}, epochOffset + 3: {epochOffset + 3, 7}} {
		c.code(c.commit(m, 0, commit, ""), nil)
		c.is(c.offsets(), fmt.Sprintf("[0:%d]", want[0]))
		c.Do("GET"+crewPath, "").Want(200, fmt.Sprintf(`"lag":%d,`, want[1]))
	}
}

func TestSearchByTimeBehindAFastClock(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1, "compression.type=uncompressed")
	ahead, producer := time.Now().Add(30*time.Minute), n.Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.SnappyCompression()))
	all, value := make([]*kgo.Record, 9000), make([]byte, 16<<10)
	for i := range all {
		all[i] = &kgo.Record{Value: value, Timestamp: ahead.Add(time.Duration(i) * time.Millisecond)}
	}
	if err := producer.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	c := n.Dial()
	for _, offset := range []int64{0, 8999, 4000, 1} {
		if got := listed(c, ahead.UnixMilli()+offset); got[0] != offset {
			t.Errorf("%v, want offset %d", got, offset)
		}
	}
	deleteBelow(c, 100)
	if got := listed(c, ahead.UnixMilli()); got[0] != 100 {
		t.Errorf("%v, want the first record that is left", got)
	}
}
