package integration

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/layout"
	"galgo/internal/testutil/testenv"
)

func TestSearchByTimeScansNothingAfterARestart(t *testing.T) {
	t.Parallel()
	const records = 22
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// search runs a node in whose topic the records have the timestamps from first on.
	search := func(name, dir string, fill bool, first, offset int64) {
		t.Run(name, func(t *testing.T) {
			n := kafkatest.Start(t, func(c *config.Config) { c.System.Path = dir })
			if fill {
				var all []*kgo.Record
				for i := range int64(records) {
					all = append(all, &kgo.Record{Topic: "t", Value: testenv.Noise(500 << 10), Timestamp: time.UnixMilli(first + i)})
				}
				if err := withTopic(n, 1).Kafka(kgo.ProducerBatchCompression(kgo.NoCompression())).ProduceSync(t.Context(), all...).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			if got, want := listed(n.Dial(), first+offset), [3]int64{offset, first + offset}; got != want {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
	dir := t.TempDir()
	search("first", dir, true, 1000, 0)
	segments, _ := filepath.Glob(filepath.Join(dir, layout.Group(1), "*.log"))
	f, err := os.OpenFile(segments[0], os.O_WRONLY, 0)
	must(err)
	_, err = f.WriteAt([]byte("a scan would fail here"), 4<<20)
	must(errors.Join(err, f.Close()))
	search("after a restart", dir, false, 1000, records-1)
}

// The index also has the times of records that readers do not get, and knows nothing of the type of the timestamps.
func TestSearchByTimeAgreesWithAConsumer(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1, anyTime)
	c, rng, now := crewAt(t, n), rand.New(rand.NewPCG(1, 2)), time.Now().UnixMilli()
	plain := n.Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	zipped := n.Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	value, sent := make([]byte, 4<<10), 0
	for round := range 40 {
		if round == 15 || round == 25 {
			c.succeeds(editOf(ofTopic, "t", "message.timestamp.type="+map[int]string{15: "LogAppendTime", 25: "CreateTime"}[round]))
		}
		var all []*kgo.Record
		var own []galgo.Message
		for range 1 + rng.IntN(20) {
			at := time.UnixMilli(now - 60_000 + int64(sent)*200 + rng.Int64N(2000))
			if sent == 0 {
				at = at.Add(time.Hour) // It is deleted below.
			}
			all, own, sent = append(all, &kgo.Record{Value: value, Timestamp: at}), append(own, galgo.Message{Payload: value, Timestamp: uint64(at.UnixMicro())}), sent+1
		}
		if round%3 == 2 {
			_, err := c.own.SendMessages(t.Context(), kafkaStream, topicT, galgo.ToPartition(0), own)
			c.ok(err)
		} else {
			c.ok([]*kgo.Client{plain, zipped}[round%3].ProduceSync(t.Context(), all...).FirstErr())
		}
	}
	conn := n.Dial()
	deleteBelow(conn, 1)
	consumer := n.Kafka(kgo.ConsumeTopics("t"))
	var read [][3]int64
	for len(read) < sent-1 {
		fetches := consumer.PollFetches(t.Context())
		c.ok(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { read = append(read, [3]int64{r.Offset, r.Timestamp.UnixMilli()}) })
	}
	wants := map[int64][3]int64{-3: slices.MaxFunc(read, func(a, b [3]int64) int { return cmp.Compare(a[1], b[1]) })}
	for _, r := range read {
		for _, ms := range []int64{r[1], r[1] + 1} {
			wants[ms] = [3]int64{-1, -1}
			i := slices.IndexFunc(read, func(other [3]int64) bool { return other[1] >= ms })
			if i >= 0 {
				wants[ms] = read[i]
			}
		}
	}
	for ms, want := range wants {
		got := listed(conn, ms)
		if got != want {
			t.Fatalf("time %d: %v, want %v", ms, got, want)
		}
	}
}
