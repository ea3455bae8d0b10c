package integration

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/kafka/kafkatest"
)

// The tests of records use the topic "t".
const recordsPath = "/v1/streams/kafka/topics/t"

func withTopic(n *kafkatest.Node, partitions int32, configs ...string) *kafkatest.Node {
	n.Topic("t", partitions, configs...)
	return n
}

// rawBatch has a record for each time.
func rawBatch(producer int64, epoch int16, sequence int32, times ...int64) []byte {
	all := make([]kmsg.Record, len(times))
	for i, time := range times {
		all[i] = kmsg.Record{TimestampDelta64: time, Value: []byte("v")}
	}
	return producedBy(producer, epoch, sequence, all)
}

func producedBy(producer int64, epoch int16, sequence int32, all []kmsg.Record) []byte {
	n := int32(len(all))
	batch := kmsg.RecordBatch{Magic: 2, ProducerID: producer, ProducerEpoch: epoch, FirstSequence: sequence, NumRecords: n, LastOffsetDelta: n - 1}
	for i, r := range all {
		r.OffsetDelta = int32(i)
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		batch.Records = r.AppendTo(batch.Records)
	}
	batch.Length = int32(49 + len(batch.Records))
	b := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

func batchOf(all ...kmsg.Record) []byte { return producedBy(-1, -1, -1, all) }

func plainBatch(times ...int64) []byte { return rawBatch(-1, -1, -1, times...) }

func produceOf(partition int32, batch []byte) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}}},
	}}
}

func producedIn(answer kmsg.Response) kmsg.ProduceResponseTopicPartition {
	return answer.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
}

// mustProduce retries while a new partition does not accept the batch.
func mustProduce(t *testing.T, c *kafkatest.Conn, partition int32, batch []byte) int64 {
	t.Helper()
	for {
		if p := producedIn(c.Ask(produceOf(partition, batch))); p.ErrorCode == 0 {
			return p.BaseOffset
		} else if p.ErrorCode != 6 {
			t.Fatalf("%+v", p)
		}
	}
}

func readRecords(t *testing.T, n *kafkatest.Node, count int) (all []*kgo.Record) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for c := n.Kafka(kgo.ConsumeTopics("t")); len(all) < count; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		all = append(all, fetches.Records()...)
	}
	return all
}

func oddRecords() []*kgo.Record {
	long, now := []byte(strings.Repeat("é\xff", 300)), time.UnixMilli(1_800_000_000_000)
	return []*kgo.Record{
		{Key: []byte("ada"), Value: []byte("hello"), Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "a", Value: []byte{0xff}}}, Timestamp: now},
		{Key: []byte{}, Value: []byte{}, Timestamp: now.Add(-time.Minute)},
		{Key: long, Timestamp: time.UnixMilli(0)},
		{Value: long, Timestamp: now.AddDate(-3, 0, 0), Headers: []kgo.RecordHeader{
			{Value: long}, {Key: "null"}, {Key: "empty", Value: []byte{}}, {Key: "galgo.key", Value: []byte("no key")},
		}},
	}
}

func wantOddRecords(t *testing.T, got []*kgo.Record) {
	t.Helper()
	for i, g := range got {
		w := oddRecords()[i%len(oddRecords())]
		if g.Offset != int64(i) || !g.Timestamp.Equal(w.Timestamp) || !reflect.DeepEqual([][]byte{g.Key, g.Value}, [][]byte{w.Key, w.Value}) ||
			len(g.Headers)+len(w.Headers) > 0 && !reflect.DeepEqual(g.Headers, w.Headers) {
			t.Errorf("record %d is %+v, want %+v", i, g, w)
		}
	}
}

const anyTime = "message.timestamp.after.max.ms=9223372036854775807"

func TestRecordsComeBackUnchanged(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1, anyTime)
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	for _, codec := range codecs {
		if err := n.Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(codec)).ProduceSync(t.Context(), oddRecords()...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	got := readRecords(t, n, len(codecs)*len(oddRecords()))
	wantOddRecords(t, got)
	for i := range codecs {
		if codec := got[4*i+3].Attrs.CompressionType(); int(codec) != i {
			t.Errorf("what came with codec %d leaves with %d", i, codec)
		}
	}
}

func TestSequencesAtEveryNode(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	end := mustProduce(t, withTopic(nodes[0], 1).Dial(), 0, plainBatch(1)) + 1
	for _, n := range nodes {
		c := n.Dial()
		id := c.Ask(&kmsg.InitProducerIDRequest{}).(*kmsg.InitProducerIDResponse).ProducerID
		damaged := rawBatch(id, 0, 0, 1, 1)
		damaged[len(damaged)-2]++
		steps := []struct {
			what   string
			batch  []byte
			code   int16
			offset int64
		}{
			{"damaged", damaged, 2, -1},
			{"behind one that has failed", rawBatch(id, 0, 2, 1), 7, -1},
			{"damaged again", damaged, 2, -1},
			{"further behind it", rawBatch(id, 0, 3, 1), 7, -1},
			{"first", rawBatch(id, 0, 0, 1, 1), 0, end},
			{"second", rawBatch(id, 0, 2, 1), 0, end + 2},
			{"first again", rawBatch(id, 0, 0, 1, 1), 0, end},
			{"new epoch, not from 0", rawBatch(id, 1, 3, 1), 45, -1},
			{"gap", rawBatch(id, 0, 4, 1), 45, -1},
			{"new epoch", rawBatch(id, 1, 0, 1), 0, end + 3},
			{"old epoch", rawBatch(id, 0, 3, 1), 47, -1},
		}
		const pipelined = 7 // A gap behind a batch that is still in flight would get a retriable error.
		var answers []func() kmsg.Response
		for _, s := range steps[:pipelined] {
			answers = append(answers, c.Send(produceOf(0, s.batch)))
		}
		for i, s := range steps {
			if i >= pipelined {
				answers = append(answers, c.Send(produceOf(0, s.batch)))
			}
			if p := producedIn(answers[i]()); p.ErrorCode != s.code || p.BaseOffset != s.offset {
				t.Errorf("%s: code %d, offset %d; want %d, %d", s.what, p.ErrorCode, p.BaseOffset, s.code, s.offset)
			}
		}
		end += 4
	}
}

func TestAcksZero(t *testing.T) {
	t.Parallel()
	c := withTopic(kafkatest.Start(t), 1).Dial()
	q := produceOf(0, plainBatch(1))
	q.Acks = 0
	for range 1000 { // more than the queue of a partition takes
		c.Send(q)
	}
	if at := mustProduce(t, c, 0, plainBatch(1)); at != 1000 {
		t.Errorf("%d of 1000 are stored", at)
	}
	if q.Topics[0].Partitions[0].Partition = 1; c.Ask(q) != nil {
		t.Error("a failure does not close the connection")
	}
}

func TestProduceRefusals(t *testing.T) {
	n := withTopic(kafkatest.Start(t), 1)
	for code, change := range map[int16]func(*kmsg.ProduceRequest){
		3:   func(q *kmsg.ProduceRequest) { q.Topics[0].Partitions[0].Partition = -1 },
		21:  func(q *kmsg.ProduceRequest) { q.Acks = 2 },
		35:  func(q *kmsg.ProduceRequest) { q.Version = 2 },
		87:  func(q *kmsg.ProduceRequest) { q.Topics[0].Partitions[0].Records = nil },
		100: func(q *kmsg.ProduceRequest) { q.Version, q.Topics[0].TopicID = 13, [16]byte{9} },
	} {
		q := produceOf(0, plainBatch(1))
		if change(q); producedIn(n.Dial().Ask(q)).ErrorCode != code {
			t.Errorf("%+v is not refused with %d", q, code)
		}
	}
}

func TestOneMessageEveryProtocol(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1, anyTime)
	if err := n.Kafka(kgo.DefaultProduceTopic("t")).ProduceSync(t.Context(), oddRecords()...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	const one = "GET " + recordsPath + "/partitions/0/messages/"
	n.Do(one+"0", "").Want(200, `"sent_at":"2027-01-15T08:00:00`,
		`"key":"ada","headers":[{"key":"a","type":"string","value":"1"},{"key":"a","type":"raw","value":"ff"}],"text":"hello"`)
	for i := range oddRecords() { // a copy by HTTP loses only the time
		n.Do("POST "+recordsPath+"/messages", fmt.Sprintf(`{"messages":[%s]}`, n.Do(fmt.Sprint(one, i), "").Body)).Want(200)
	}
	n.Do("POST "+recordsPath+"/payloads?key=web&header=n:int8=-7", "1").Want(200)
	headers, _ := client.EncodeHeaders(galgo.Header{Key: galgo.Uint8Value(1), Value: galgo.BoolValue(true)})
	own := []galgo.Message{{Payload: []byte("own"), UserHeaders: headers, Timestamp: 5000}}
	if _, err := n.Client().SendMessages(t.Context(), galgo.NamedID("kafka"), galgo.NamedID("t"), galgo.ToPartition(0), own); err != nil {
		t.Fatal(err)
	}
	got := readRecords(t, n, 10)
	for i := range 4 {
		got[4+i].Timestamp = got[i].Timestamp
	}
	wantOddRecords(t, got[:8])
	text := fmt.Sprintf("%s %s, %v %s %s %d", got[8].Key, got[8].Headers, got[9].Key == nil, got[9].Value, got[9].Headers, got[9].Timestamp.UnixMilli())
	if text != "web [{n -7}], true own [{1 true}] 5" {
		t.Error(text)
	}
}

func TestRecordsFollowTheirTopic(t *testing.T) {
	n := withTopic(kafkatest.Start(t), 1, "compression.type=zstd", "message.timestamp.type=LogAppendTime", "max.message.bytes=1000", "cleanup.policy=compact")
	c := n.Dial()
	stored := producedIn(c.Ask(produceOf(0, batchOf(kmsg.Record{Key: []byte("k")})))).LogAppendTime
	if r := readRecords(t, n, 1)[0]; r.Attrs.CompressionType() != 4 || r.Attrs.TimestampType() != 1 || r.Timestamp.UnixMilli() != stored || listed(c, 2) != [3]int64{0, stored} {
		t.Errorf("stored at %d: %+v", stored, r)
	}
	if large, trim := producedIn(c.Ask(produceOf(0, plainBatch(make([]int64, 200)...)))), deleteBelow(c, 1); large.ErrorCode != 10 || trim.ErrorCode != 44 {
		t.Errorf("%+v, %+v", large, trim)
	}
	old := fetchOf(0)
	old.Version = 9
	wantFetched(t, c.Ask(old), "p0 error 76")
}

func TestRecordsTakeRights(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1)
	for name, test := range map[string]struct {
		may  galgo.GlobalPermissions
		want string
	}{
		"sender": {galgo.GlobalPermissions{SendMessages: true}, "0 29 0 29"},
		"reader": {galgo.GlobalPermissions{PollMessages: true}, "29 0 0 29"},
	} {
		if _, err := n.Client().CreateUser(t.Context(), client.UserSpec{Name: name, Password: "secret", Permissions: &galgo.Permissions{Global: test.may}}); err != nil {
			t.Fatal(err)
		}
		c := n.Dial()
		c.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
		c.Ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00" + name + "\x00secret")})
		fetched := c.Ask(fetchOf(0)).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if got := fmt.Sprint(producedIn(c.Ask(produceOf(0, plainBatch(1)))).ErrorCode, fetched.ErrorCode, listed(c, -1)[2], deleteBelow(c, 0).ErrorCode); got != test.want {
			t.Errorf("%s: produce, fetch, list and delete end with %s, want %s", name, got, test.want)
		}
	}
}
