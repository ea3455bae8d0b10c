package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/kafkatest"
)

// fetchOf has an offset for each partition.
func fetchOf(offsets ...int64) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	q.Version, q.Topics = 12, []kmsg.FetchRequestTopic{{Topic: "t"}}
	for i, offset := range offsets {
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: int32(i), FetchOffset: offset, PartitionMaxBytes: 1 << 20})
	}
	return q
}

// fetchedText has, for each partition, its offsets and how many records came, or its error.
func fetchedText(answer kmsg.Response) string {
	a := answer.(*kmsg.FetchResponse)
	if a.ErrorCode != 0 {
		return fmt.Sprint("error ", a.ErrorCode)
	}
	var parts []string
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			var b kmsg.RecordBatch
			count := int32(0)
			for rest := p.RecordBatches; b.ReadFrom(rest) == nil; rest = rest[12+b.Length:] {
				count += b.NumRecords
			}
			text := fmt.Sprintf("p%d %d of %d..%d", p.Partition, count, p.LogStartOffset, p.HighWatermark)
			if p.ErrorCode != 0 {
				text = fmt.Sprintf("p%d error %d", p.Partition, p.ErrorCode)
			}
			parts = append(parts, text)
		}
	}
	return strings.Join(parts, ", ")
}

func wantFetched(t *testing.T, answer kmsg.Response, want string) {
	t.Helper()
	if got := fetchedText(answer); got != want {
		t.Errorf("fetched %q, want %q", got, want)
	}
}

func TestFetchWaits(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 2)
	reader, writer, q := n.Dial(), n.Dial(), fetchOf(0, 0)
	q.MinBytes, q.MaxWaitMillis = 200, 10
	wantFetched(t, reader.Ask(q), "p0 0 of 0..0, p1 0 of 0..0")
	q.MaxWaitMillis = 600_000
	answer := reader.Send(q)
	for i := range int32(3) { // of 69 bytes each
		mustProduce(t, writer, i%2, plainBatch(1))
	}
	wantFetched(t, answer(), "p0 2 of 0..2, p1 1 of 0..1")
	q.Topics = fetchOf(2, 2, 0).Topics
	wantFetched(t, reader.Ask(q), "p0 0 of 0..2, p1 error 1, p2 error 3")
}

func TestFetchSession(t *testing.T) {
	c := withTopic(kafkatest.Start(t), 2).Dial()
	for i := range int32(4) {
		mustProduce(t, c, i%2, plainBatch(1))
	}
	q := fetchOf(0, 0)
	q.SessionEpoch, q.MaxBytes = 0, 0
	next := func(want string) {
		t.Helper()
		answer := c.Ask(q)
		wantFetched(t, answer, want)
		q.SessionID, q.SessionEpoch, q.Topics = answer.(*kmsg.FetchResponse).SessionID, q.SessionEpoch+1, nil
	}
	next("p0 1 of 0..2, p1 0 of 0..2")
	next("p1 1 of 0..2")
	next("p0 1 of 0..2")
	q.Topics, q.ForgottenTopics = fetchOf(2).Topics, []kmsg.FetchRequestForgottenTopic{{Topic: "t", Partitions: []int32{1}}}
	next("")
	q.SessionEpoch++
	next("error 71")
	next("error 70")
}

func deleteBelow(c *kafkatest.Conn, offset int64) kmsg.DeleteRecordsResponseTopicPartition {
	return c.Ask(&kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: offset}}},
	}}).(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0]
}

func listed(c *kafkatest.Conn, time int64) [3]int64 {
	p := c.Ask(&kmsg.ListOffsetsRequest{Version: 8, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: time}}},
	}}).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	return [3]int64{p.Offset, p.Timestamp, int64(p.ErrorCode)}
}

func TestEveryNodeServesAndDeletes(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	withTopic(nodes[0], 1)
	conns := []*kafkatest.Conn{nodes[0].Dial(), nodes[1].Dial(), nodes[2].Dial()}
	for i := range 60 { // a backup hears of a commit later than the client
		end := mustProduce(t, conns[i%3], 0, plainBatch(1)) + 1
		if i%2 == 0 {
			if got := listed(conns[(i+1)%3], -1); got[0] != end && got[2] == 0 {
				t.Fatalf("the end is %v, want %d", got, end)
			}
		}
		if got := fetchedText(conns[(i+1)%3].Ask(fetchOf(end))); got == "p0 error 1" {
			t.Fatalf("offset %d is out of range", end)
		}
	}
	for i, c := range conns {
		first := int64(i + 1)
		if a := deleteBelow(c, first); a.ErrorCode != 0 || a.LowWatermark != first || deleteBelow(c, 61).ErrorCode != 1 || deleteBelow(c, -2).ErrorCode != 1 {
			t.Errorf("node %d: %+v", i, a)
		}
		wantFetched(t, c.Ask(fetchOf(first-1)), "p0 error 1")
		wantFetched(t, c.Ask(fetchOf(first)), fmt.Sprintf("p0 %d of %d..60", 60-first, first))
		wantFetched(t, c.Ask(fetchOf(61)), "p0 error 1")
		epochs := c.Ask(&kmsg.OffsetForLeaderEpochRequest{Version: 4, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{LeaderEpoch: 5}}},
		}}).(*kmsg.OffsetForLeaderEpochResponse)
		if p := epochs.Topics[0].Partitions[0]; p.EndOffset != 60 || p.LeaderEpoch != 5 {
			t.Errorf("node %d: %+v", i, p)
		}
	}
	if a := deleteBelow(conns[0], -1); a.LowWatermark != 60 {
		t.Errorf("%+v", a)
	}
}

func TestListOffsetsByTime(t *testing.T) {
	const future = 9_000_000_000_000
	c, times := withTopic(kafkatest.Start(t), 1, anyTime).Dial(), make([]int64, 10_000)
	for i := range times {
		times[i] = int64(10 * i)
	}
	times[1], times[9000], times[9500] = future+5, future, future
	mustProduce(t, c, 0, plainBatch(times...))
	if got := listed(c, -3); got != [3]int64{1, future + 5} {
		t.Errorf("the newest is %v", got)
	}
	deleteBelow(c, 2)
	for range 2 {
		for time, want := range map[int64][3]int64{
			-1: {10_000, -1}, -2: {2, -1}, -3: {9000, future}, -4: {2, -1}, -5: {-1, -1, 35},
			0: {2, 20}, 40_951: {4096, 40_960}, 95_000: {9000, future}, future: {9000, future}, future + 1: {-1, -1},
		} {
			if got := listed(c, time); got != want {
				t.Errorf("time %d: %v, want %v", time, got, want)
			}
		}
	}
}
