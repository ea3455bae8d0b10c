package integration

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

func withBudget(bytes config.ByteSize) func(*config.Config) {
	return func(c *config.Config) { c.System.MemoryBudget = bytes }
}

// sizedBatch has count records of size bytes each.
func sizedBatch(count int32, size int) []byte {
	batch := kmsg.RecordBatch{Magic: 2, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: count, LastOffsetDelta: count - 1}
	for i := range count {
		r := kmsg.Record{OffsetDelta: i, Value: bytes.Repeat([]byte("v"), size)}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		batch.Records = r.AppendTo(batch.Records)
	}
	batch.Length = int32(49 + len(batch.Records))
	b := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// Java's consumer sends its next fetch before the application works on the last one, and reads the response afterwards.
func TestUnreadFetchResponsesDelayNobody(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t, withBudget(128<<20)), 2)
	c := n.Dial()
	mustProduce(t, c, 0, sizedBatch(160, 50_000))
	mustProduce(t, c, 1, plainBatch(1))
	q := fetchOf(0)
	q.Topics[0].Partitions[0].PartitionMaxBytes = 8 << 20
	sizes := map[*kafkatest.Conn]int64{}
	for range 24 {
		busy := n.Dial()
		busy.Conn.(*net.TCPConn).SetReadBuffer(64 << 10)
		busy.Send(q)
		var size int32
		if err := binary.Read(busy, binary.BigEndian, &size); err != nil {
			t.Fatalf("consumer %d got no response: %v", len(sizes), err)
		}
		sizes[busy] = int64(size)
	}
	wantFetched(t, c.Ask(fetchOf(160, 0)), "p0 0 of 0..160, p1 1 of 0..1")
	for busy, size := range sizes {
		if _, err := io.CopyN(io.Discard, busy, size); err != nil || size < 50_000 {
			t.Fatalf("a busy consumer has lost its response of %d bytes: %v", size, err)
		}
	}
}

func TestRequestsDrawFromTheBudget(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Dial().Write(append(binary.BigEndian.AppendUint32(nil, 500_000), 0, 0, 0, 9, 0, 0, 0, 1))
	for !strings.Contains(n.Do("GET /metrics", "").Body, "\ngalgo_memory_budget_used_bytes 524287\n") { // the size of its buffer
		runtime.Gosched()
	}
}

func TestStalledRequestsGiveWayToOthers(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t, withBudget(128<<20)), 1)
	for range 4 {
		start := binary.BigEndian.AppendUint32(nil, 40<<20)
		n.Dial().Write(append(start, 0, 0, 0, 9, 0, 0, 0, 1))
	}
	c := n.Dial()
	for !strings.Contains(n.Do("GET /metrics", "").Body, `galgo_waits_total{resource="kafka_request_memory"}`) {
		mustProduce(t, c, 0, sizedBatch(1, 5000))
	}
	mustProduce(t, c, 0, sizedBatch(1, 5000))
	mustProduce(t, c, 0, sizedBatch(30, 1<<20))
	n.Do("GET /v1/overview", "").Want(200, "limit=kafka_request_memory")
}

// A client without a fetch session may name its partitions in the same order each time.
func TestBusyPartitionDoesNotStarveTheNext(t *testing.T) {
	c := withTopic(kafkatest.Start(t), 2).Dial()
	for range 10 {
		mustProduce(t, c, 0, sizedBatch(1, 1000))
	}
	mustProduce(t, c, 1, sizedBatch(1, 1000))
	var got []string
	for offset := range int64(2) {
		q := fetchOf(offset, 0)
		q.MaxBytes = 1500
		got = append(got, fetchedText(c.Ask(q)))
	}
	if want := "[p0 1 of 0..10, p1 0 of 0..1 p0 0 of 0..10, p1 1 of 0..1]"; fmt.Sprint(got) != want {
		t.Errorf("fetched %v, want %s", got, want)
	}
}
