package integration

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/kafka/kafkatest"
)

const (
	historyLength = 600
	historyBatch  = 50
	historyBegin  = 1_700_000_000_000 // ms
)

func cleansOften(c *config.Config) { c.DataMaintenance.Messages.Interval = 100 * time.Millisecond }

// historyRecord returns the record that is sent to an offset. Most keys are overwritten, among them all of several
// batches. The last record of one key is a tombstone.
func historyRecord(i int) *kgo.Record {
	r := &kgo.Record{Key: fmt.Append(nil, "often-", i%20), Value: fmt.Appendf(nil, "%0100d", i), Timestamp: time.UnixMilli(historyBegin + int64(i))}
	if i%7 == 3 && (i < 150 || i >= 300) {
		r.Key = fmt.Append(nil, "once-", i)
	}
	if i == historyLength-2 {
		r.Value = nil
	}
	return r
}

// entry is a message as every protocol shows it.
type entry struct {
	offset uint64
	value  string
}

// compacted is a node whose topic "t" gets the history.
type compacted struct {
	*kafkatest.Node
	t    *testing.T
	kept []entry // the last record of each key
}

// startHistory sends the history. It is not compacted before compact is called.
func startHistory(t *testing.T, codec kgo.CompressionCodec, configs ...string) compacted {
	n := compacted{Node: withTopic(kafkatest.Start(t, cleansOften), 1, append(configs, "cleanup.policy=compact,delete")...), t: t}
	producer, last := n.Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(codec)), map[string]int{}
	var records []*kgo.Record
	for i := range historyLength {
		records = append(records, historyRecord(i))
		last[string(records[i].Key)] = i
	}
	for i, r := range records {
		if last[string(r.Key)] == i {
			n.kept = append(n.kept, entry{uint64(i), string(r.Value)})
		}
	}
	for some := range slices.Chunk(records, historyBatch) {
		n.must(producer.ProduceSync(t.Context(), some...).FirstErr())
	}
	return n
}

func (n compacted) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// compact returns when a pass has covered all messages.
func (n compacted) compact() {
	n.t.Helper()
	c := n.Client()
	n.must(c.UpdateTopic(n.t.Context(), kafkaStream, topicT, "t",
		client.TopicOption(galgo.OptionCompaction, galgo.StringValue("true")), client.TopicOption(galgo.OptionCompactionMaxLag, galgo.StringValue("50ms"))))
	for {
		r, err := c.TopicRetention(n.t.Context(), kafkaStream, topicT)
		if n.must(err); r.Compaction.Uncompacted == 0 {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// want checks that a reader has got the kept messages from an offset on.
func (n compacted) want(reader string, from uint64, got []entry) {
	n.t.Helper()
	if want := slices.DeleteFunc(slices.Clone(n.kept), func(e entry) bool { return e.offset < from }); !slices.Equal(got, want) {
		offsets := func(all []entry) (offsets []uint64) {
			for _, e := range all {
				offsets = append(offsets, e.offset)
			}
			return offsets
		}
		n.t.Errorf("%s from offset %d has other offsets or values:\ngot  %v\nwant %v", reader, from, offsets(got), offsets(want))
	}
}

// readToEnd calls read with the offset after the last message, until it has the newest.
func readToEnd(from uint64, read func(from uint64) []entry) (all []entry) {
	for ; from < historyLength; from = all[len(all)-1].offset + 1 {
		all = append(all, read(from)...)
	}
	return all
}

func entriesOf(b *client.Batch) (all []entry) {
	for m := range b.Messages() {
		all = append(all, entry{m.Offset, string(m.Payload)})
	}
	return all
}

func TestEveryReaderPassesGaps(t *testing.T) {
	for name, c := range map[string]struct {
		producer kgo.CompressionCodec
		configs  []string
	}{
		"plain":                      {kgo.NoCompression(), nil},
		"compressed by the producer": {kgo.Lz4Compression(), nil},
		"compressed by the topic":    {kgo.NoCompression(), []string{"compression.type=zstd"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startHistory(t, c.producer, c.configs...)
			n.compact()
			for _, from := range []uint64{0, 160} { // Both offsets are in gaps.
				n.readWithKafka(from)
				n.readWithClient(from)
				n.readClassic(from)
				n.readV1(from)
			}
			n.readBackward()
			n.readIggyHTTP()
			n.readSingleMessages()
			n.listAndDelete()
		})
	}
}

func (n compacted) readWithKafka(from uint64) {
	for _, bytes := range []int32{1, 1000, 1 << 20} {
		c := n.Kafka(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(int64(from))}}), kgo.FetchMaxPartitionBytes(bytes))
		n.want(fmt.Sprint("a fetch of ", bytes, " bytes"), from, readToEnd(from, func(uint64) (all []entry) {
			fetches := c.PollFetches(n.t.Context())
			n.must(fetches.Err())
			for _, r := range fetches.Records() {
				if sent := historyRecord(int(r.Offset)); string(r.Key) != string(sent.Key) || !r.Timestamp.Equal(sent.Timestamp) || (r.Value == nil) != (sent.Value == nil) {
					n.t.Errorf("offset %d has the record %+v", r.Offset, r)
				}
				all = append(all, entry{uint64(r.Offset), string(r.Value)})
			}
			return all
		}))
		c.Close()
	}
}

// reader returns one that knows its start, and has fetched nothing yet.
func (n compacted) reader(cfg client.ReaderConfig) *client.Reader {
	cfg.Topics, cfg.VerifyChecksums = []string{"t"}, true
	r, err := client.NewReader(n.Client(), cfg)
	n.must(err)
	n.t.Cleanup(func() { r.Close(context.Background()) })
	_, err = r.Lag(n.t.Context())
	n.must(err)
	return r
}

func (n compacted) nextOf(r *client.Reader) func(uint64) []entry {
	return func(uint64) []entry {
		record, err := r.Next(n.t.Context())
		n.must(err)
		return []entry{{record.Offset, string(record.Value)}}
	}
}

func (n compacted) readWithClient(from uint64) {
	c, ctx := n.Client(), n.t.Context()
	n.want("polls", from, readToEnd(from, func(next uint64) []entry {
		b, err := c.Poll(ctx, client.PollRequest{Stream: kafkaStream, Topic: topicT, Strategy: galgo.FromOffset(next), Count: 7})
		n.must(err)
		n.must(b.Verify())
		return entriesOf(b)
	}))
	n.want("a reader", from, readToEnd(from, n.nextOf(n.reader(client.ReaderConfig{Start: client.AtOffset(from)}))))
	group := fmt.Sprint("from-", from)
	n.Do("POST "+recordsPath+"/groups", fmt.Sprintf(`{"name":%q}`, group)).Want(201)
	n.Do("POST "+recordsPath+"/groups/"+group+"/seek", fmt.Sprintf(`{"offset":%d}`, from)).Want(200)
	member := n.reader(client.ReaderConfig{Group: group})
	n.want("a group", from, readToEnd(from, n.nextOf(member)))
	n.must(member.Commit(ctx))
	n.must(member.Close(ctx))
	n.Do("GET "+recordsPath+"/groups/"+group, "").Want(200, `"lag":0,`)
}

// readClassic reads as a client of Iggy 0.10 does.
func (n compacted) readClassic(from uint64) {
	conn, err := net.Dial("tcp", n.Node.Node.Node.Addr().String())
	n.must(err)
	defer conn.Close()
	le := binary.LittleEndian
	ask := func(command wire.Command, body []byte) []byte {
		_, err := conn.Write(append(le.AppendUint32(le.AppendUint32(nil, uint32(4+len(body))), uint32(command)), body...))
		n.must(err)
		var head struct{ Status, Length uint32 }
		if n.must(binary.Read(conn, le, &head)); head.Status != 0 {
			n.t.Fatalf("%v: status %d", command, head.Status)
		}
		response := make([]byte, head.Length)
		_, err = io.ReadFull(conn, response)
		n.must(err)
		return response
	}
	ask(classic.CommandLogin, append(codec.AppendBytes32(codec.AppendBytes8(codec.AppendBytes8(nil, auth.WellKnown), auth.WellKnown), "0.10.0"), 0, 0, 0, 0))
	n.want("a classic poll", from, readToEnd(from, func(from uint64) (all []entry) {
		const headerSize = 64
		poll := wire.PollMessagesRequest{Consumer: anyConsumer, Stream: kafkaStream, Topic: topicT, Partition: codec.Partition(0), Strategy: galgo.FromOffset(from), Count: 7}
		for b := ask(wire.CommandPollMessages, poll.Append(nil))[wire.PollPrefixSize:]; len(b) > 0; {
			end := headerSize + le.Uint32(b[52:])
			all, b = append(all, entry{le.Uint64(b[24:]), string(b[headerSize:end])}), b[end+le.Uint32(b[48:]):]
		}
		return all
	}))
}

type v1Message struct {
	Offset uint64
	Base64 []byte
}

// pages reads /v1 until nothing remains.
func (n compacted) pages(query string) (all []entry) {
	for cursor := ""; ; {
		var page struct {
			Messages  []v1Message
			Cursor    string
			Remaining int
		}
		n.Do("GET "+recordsPath+"/messages?encoding=base64&limit=7&"+query+cursor, "").Want(200, `"gaps":[]`).Into(&page)
		for _, m := range page.Messages {
			all = append(all, entry{m.Offset, string(m.Base64)})
		}
		if cursor = "&cursor=" + page.Cursor; page.Remaining == 0 {
			return all
		}
	}
}

func (n compacted) readV1(from uint64) {
	start := fmt.Sprint("partition=0&offset=", from)
	n.want("pages", from, n.pages(start))
	events := n.Open("GET "+recordsPath+"/events?encoding=base64&"+start, "")
	defer events.Body.Close()
	lines := bufio.NewScanner(events.Body)
	n.want("events", from, readToEnd(from, func(uint64) []entry {
		for lines.Scan() {
			if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok && !strings.HasPrefix(data, `{"remaining"`) {
				var m v1Message
				n.must(json.Unmarshal([]byte(data), &m))
				return []entry{{m.Offset, string(m.Base64)}}
			}
		}
		n.t.Fatalf("the events end with status %d: %v", events.StatusCode, lines.Err())
		return nil
	}))
}

func (n compacted) readBackward() {
	all := n.pages("order=newest")
	slices.Reverse(all)
	n.want("pages from the newest", 0, all)
	for _, query := range []string{"contains=0003", "contains=0003&order=newest&partition=0&offset=200"} {
		if got := n.pages(query); !slices.Contains(got, n.kept[0]) {
			n.t.Errorf("%s finds %v", query, got)
		}
	}
	last := n.kept[len(n.kept)-30:]
	b, err := n.Client().Poll(n.t.Context(), client.PollRequest{Consumer: anyConsumer, Stream: kafkaStream, Topic: topicT, Strategy: galgo.FromLast(), Count: uint32(len(last))})
	n.must(err)
	n.want("a poll of the last messages", last[0].offset, entriesOf(b))
}

// readIggyHTTP retries each poll, as if its response were lost.
func (n compacted) readIggyHTTP() {
	n.want("retried polls over HTTP", 0, readToEnd(0, func(from uint64) (all []entry) {
		line, key := "GET /streams/kafka/topics/t/messages?consumer_id=2&partition_id=0&kind=next&count=7&auto_commit=true", fmt.Sprint("Idempotency-Key: ", from)
		n.Do(line, "", key).Want(200)
		var polled struct {
			Messages []struct {
				Header  struct{ Offset uint64 }
				Payload []byte
			}
		}
		n.Do(line, "", key).Want(200).Into(&polled)
		for _, m := range polled.Messages {
			all = append(all, entry{m.Header.Offset, string(m.Payload)})
		}
		return all
	}))
}

func (n compacted) readSingleMessages() {
	const at = "GET " + recordsPath + "/partitions/0/messages/"
	n.Do(at+"10/payload", "").Want(200, n.kept[1].value)
	for _, gap := range []string{"0", "4", "4/payload", "200"} {
		n.Do(at+gap, "").Want(404, "message_not_found", "compaction")
	}
}

func (n compacted) listAndDelete() {
	c, afterGap := n.Dial(), int64(304)
	wantListed := func(time, offset int64) {
		n.t.Helper()
		if got := listedOffset(c, time); got != offset {
			n.t.Errorf("the time %d is listed at offset %d, want %d", time, got, offset)
		}
	}
	wantListed(-2, 0)
	wantListed(-1, historyLength)
	wantListed(-3, historyLength-1)
	wantListed(historyBegin+160, afterGap)
	if r := deleteBelow(c, 160); r.ErrorCode != 0 || r.LowWatermark != 160 {
		n.t.Fatalf("DeleteRecords in a gap: %+v", r)
	}
	wantListed(-2, 160)
	wantListed(historyBegin, afterGap)
	n.readWithKafka(160)
	all := n.pages("order=newest")
	slices.Reverse(all)
	n.want("pages from the newest, after a deletion", 160, all)
}

func listedOffset(c *kafkatest.Conn, time int64) int64 {
	q := &kmsg.ListOffsetsRequest{Version: 7, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: time}}}}}
	return c.Ask(q).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
}

func TestCompactionOvertakesReaders(t *testing.T) {
	t.Parallel()
	n := startHistory(t, kgo.NoCompression())
	reader := n.reader(client.ReaderConfig{Start: client.AtOffset(historyBatch)})
	n.Do("POST "+recordsPath+"/groups", `{"name":"g"}`).Want(201)
	n.Do("GET "+recordsPath+"/groups/g", "").Want(200, `"next_offset":0,`)
	n.Do("GET "+recordsPath, "").Want(200, `"compaction":{"uncompacted_messages":600}`, `"in_sync":["galgo-node"],"uncompacted_messages":600}`)

	n.compact()
	n.want("a reader whose place is removed", historyBatch, readToEnd(historyBatch, n.nextOf(reader)))
	n.Do("GET "+recordsPath+"/groups/g", "").Want(200, `"next_offset":3,`, fmt.Sprintf(`"lag":%d,`, len(n.kept)))
	n.Do("GET "+recordsPath, "").Want(200, `"compaction":{"compacted_at":"2`, fmt.Sprintf(`"message_count":%d,`, len(n.kept)))
	n.Do("GET /metrics", "").Want(200, `galgo_topic_uncompacted_messages{stream="kafka",topic="t"} 0`, "galgo_compaction_failures_total{", fmt.Sprintf("} %d\n", historyLength-len(n.kept)))
}

func TestReaderNoticesAPurgeBehindAGap(t *testing.T) {
	t.Parallel()
	n := startHistory(t, kgo.NoCompression())
	c, reader := n.Client(), n.reader(client.ReaderConfig{Start: client.AtOffset(2)})
	n.must(c.PurgeTopic(t.Context(), kafkaStream, topicT))
	n.Do("POST "+recordsPath+"/messages", `{"messages":[{"key":"a","text":"first"},{"key":"b","text":"old"},{"key":"b","text":"new"}]}`).Want(200)
	n.compact()
	_, err := reader.Next(t.Context())
	lost, isLoss := errors.AsType[*client.LostError](err)
	if !isLoss || !lost.Purged || lost.Count != historyLength-2 {
		t.Errorf("error %v, want the loss of all but the first two messages", err)
	}
	next := n.nextOf(reader)
	rest := append(next(0), next(0)...)
	if !slices.Equal(rest, []entry{{0, "first"}, {2, "new"}}) {
		t.Errorf("the reader continues with %v", rest)
	}
}

func TestMaximumTimestampAfterCompaction(t *testing.T) {
	t.Parallel()
	n := compacted{Node: withTopic(kafkatest.Start(t, cleansOften), 1, "cleanup.policy=compact"), t: t}
	producer := n.Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for i, ms := range []int64{1, 9, 1, 5, 1, 1, 1, 1, 1, 1, 1, 2} {
		r := &kgo.Record{Key: []byte{byte(i % 10)}, Value: make([]byte, 900<<10), Timestamp: time.UnixMilli(historyBegin + ms)}
		n.must(producer.ProduceSync(t.Context(), r).FirstErr())
	}
	before := listedOffset(n.Dial(), -3)
	n.compact()
	if after := listedOffset(n.Dial(), -3); before != 1 || after != 3 {
		t.Errorf("the maximum is at offset %d, and after compaction at %d; want 1 and 3", before, after)
	}
}

func TestTopicSaysThatTheCleanerIsOff(t *testing.T) {
	n := withTopic(kafkatest.Start(t, func(c *config.Config) { c.DataMaintenance.Messages.Enabled = false }), 1, "cleanup.policy=compact")
	n.Do("GET "+recordsPath, "").Want(200, `"disabled_reason":"this node has data_maintenance.messages.cleaner_enabled=false"`)
}
