//go:build linux

package test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	byteorder "encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/framed"
	"galgo/internal/protocol/iggy/wire"
)

var anyConsumer = galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}

// badNeighbour is a kind of client that misbehaves on one connection after another.
type badNeighbour struct {
	count int
	dial  func(context.Context) (net.Conn, error)
	// act calls begun when the harm is under way, and returns when the connection is of no more use.
	act func(ctx context.Context, c net.Conn, begun func())
}

// startBadNeighbours returns when each has begun. They go on until the test ends.
func (h *neighbourhood) startBadNeighbours() {
	tcp := func(address string) func(context.Context) (net.Conn, error) {
		return func(ctx context.Context) (net.Conn, error) { return h.connect(ctx, address) }
	}
	iggy, kafka, web := tcp(h.address), tcp(h.kafka), tcp(h.web)
	quic := func(ctx context.Context) (net.Conn, error) {
		return framed.DialQUIC(ctx, h.quic, &tls.Config{InsecureSkipVerify: true}) // The server has signed its own certificate.
	}
	webSocket := func(ctx context.Context) (net.Conn, error) { return framed.DialWebSocket(ctx, h.webSocket, nil, 0) }
	const backlog = "/streams/kafka/topics/backlog/"
	h.run([]badNeighbour{
		{8, iggy, iggyUnreadPoll}, {4, webSocket, iggyUnreadPoll}, {4, quic, iggyUnreadPoll}, {4, iggy, classicUnreadPoll},
		{24, kafka, kafkaUnreadFetch},
		{8, web, httpUnread(backlog + "messages?partition_id=0&count=100000")},
		{8, web, httpUnread("/v1" + backlog + "messages?limit=1000")},
		{8, web, httpUnread("/v1" + backlog + "events?from=start")},
		{8, iggy, iggyStalledSend}, {4, iggy, classicStalledSend}, {4, kafka, kafkaStalledProduce}, {16, web, httpStalledBody},
		{8, kafka, kafkaWrongLogin(goodUser, func() string { return "the old password" })},
		{8, kafka, kafkaWrongLogin("victim", rand.Text)},
		{4, kafka, kafkaRepeat(zstdProduce)}, {1, kafka, kafkaRepeat(func() kmsg.Request { return commitOfANewGroup("sink") })},
		{1, kafka, kafkaRepeat(newFlatTopic)},
	})
	h.run([]badNeighbour{{800, iggy, iggyLeak}})
	h.run([]badNeighbour{{200, iggy, silent}})
}

func (h *neighbourhood) run(all []badNeighbour) {
	ctx := h.t.Context()
	var running sync.WaitGroup
	h.t.Cleanup(running.Wait)
	starting := make([]atomic.Int64, len(all))
	for i, n := range all {
		starting[i].Store(int64(n.count))
		for range n.count {
			begun := sync.OnceFunc(func() { starting[i].Add(-1) })
			running.Go(func() {
				for ; ctx.Err() == nil; pause(ctx, time.Second) {
					n.once(ctx, begun)
				}
			})
		}
	}
	for i := range all {
		for left := starting[i].Load(); left > 0; left = starting[i].Load() {
			until(h.t, fmt.Sprintf("one of %d bad neighbours of kind %d of %d is served", left, i+1, len(all)), func() bool { return starting[i].Load() < left })
		}
	}
}

func (n badNeighbour) once(ctx context.Context, begun func()) {
	c, err := n.dial(ctx)
	if err != nil {
		return
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	n.act(ctx, c, begun)
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// stall sends the beginning of a request, and waits until the server closes the connection.
func stall(c net.Conn, start []byte, begun func()) {
	c.Write(start)
	begun()
	io.Copy(io.Discard, c)
}

// leaveUnread sends a request several times, so that the socket's buffers cannot take all responses.
func leaveUnread(ctx context.Context, c net.Conn, request []byte, times int, begun func()) {
	for range times {
		c.Write(request)
	}
	begun()
	pause(ctx, 10*time.Second)
}

func silent(_ context.Context, c net.Conn, begun func()) { stall(c, nil, begun) }

func iggyLeak(_ context.Context, c net.Conn, begun func()) {
	if _, err := loginRaw(c); err == nil {
		stall(c, nil, begun)
	}
}

func iggyUnreadPoll(ctx context.Context, c net.Conn, begun func()) {
	raw, err := loginRaw(c)
	if err != nil {
		return
	}
	h := wire.RequestHeader{Client: raw.id, Operation: wire.OperationNonReplicated, Command: wire.CommandPollMessages, Session: raw.session}
	leaveUnread(ctx, c, h.AppendFrame(nil, wire.PollMessagesRequest{
		Consumer: anyConsumer, Stream: flatStream, Topic: galgo.NamedID("backlog"), Strategy: galgo.FromOffset(0), Count: 1 << 20,
	}.Append(nil)), 1, begun)
}

var largeBody = sync.OnceValue(func() []byte { return make([]byte, 40<<20) })

func iggyStalledSend(_ context.Context, c net.Conn, begun func()) {
	if raw, err := loginRaw(c); err == nil {
		stall(c, bytes.Clone(raw.frame(wire.OperationSendMessages, 1, largeBody())[:1000]), begun)
	}
}

func classicStart(command wire.Command, size int) []byte {
	return byteorder.LittleEndian.AppendUint32(byteorder.LittleEndian.AppendUint32(nil, uint32(4+size)), uint32(command))
}

func classicLogin(c net.Conn) bool {
	body := append(codec.AppendBytes32(codec.AppendBytes8(codec.AppendBytes8(nil, "iggy"), "iggy"), "0.8.0"), 0, 0, 0, 0)
	c.Write(append(classicStart(classic.CommandLogin, len(body)), body...))
	var reply struct{ Status, Size, User uint32 }
	return byteorder.Read(c, byteorder.LittleEndian, &reply) == nil && reply.Status == 0
}

func classicUnreadPoll(ctx context.Context, c net.Conn, begun func()) {
	body := codec.AppendIdentifier(codec.AppendIdentifier(codec.AppendConsumer(nil, anyConsumer), flatStream), galgo.NamedID("backlog"))
	body = codec.AppendStrategy(append(body, 1, 0, 0, 0, 0), galgo.FromOffset(0)) // partition 0
	body = codec.AppendBool(byteorder.LittleEndian.AppendUint32(body, 1<<20), false)
	if classicLogin(c) {
		leaveUnread(ctx, c, append(classicStart(wire.CommandPollMessages, len(body)), body...), 30, begun)
	}
}

func classicStalledSend(_ context.Context, c net.Conn, begun func()) {
	if classicLogin(c) {
		stall(c, classicStart(wire.CommandSendMessages, 20<<20), begun)
	}
}

func httpHead(line, more string) []byte {
	credentials := base64.StdEncoding.EncodeToString([]byte("iggy:iggy"))
	return fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic %s\r\n%s\r\n", line, credentials, more)
}

func httpUnread(path string) func(context.Context, net.Conn, func()) {
	return func(ctx context.Context, c net.Conn, begun func()) {
		c.Write(httpHead("GET "+path, ""))
		status := make([]byte, len("HTTP/1.1 200"))
		if _, err := io.ReadFull(c, status); err == nil && bytes.HasSuffix(status, []byte("200")) {
			leaveUnread(ctx, c, nil, 0, begun)
		}
	}
}

func httpStalledBody(_ context.Context, c net.Conn, begun func()) {
	stall(c, httpHead("POST /v1/streams/kafka/topics/sink/payloads", "Content-Type: application/json\r\nContent-Length: 1900000\r\n"), begun)
}

func kafkaFrame(q kmsg.Request) []byte { return new(kmsg.RequestFormatter).AppendRequest(nil, q, 1) }

// kafkaAsk returns the body of the response, or nil. The request must have a version without tags.
func kafkaAsk(c net.Conn, q kmsg.Request) []byte {
	c.Write(kafkaFrame(q))
	var head struct{ Size, Correlation int32 }
	if byteorder.Read(c, byteorder.BigEndian, &head) != nil {
		return nil
	}
	body := make([]byte, head.Size-4)
	if _, err := io.ReadFull(c, body); err != nil {
		return nil
	}
	return body
}

func kafkaLogin(c net.Conn, name, password string) bool {
	kafkaAsk(c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	return bytes.HasPrefix(kafkaAsk(c, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00" + name + "\x00" + password)}), []byte{0, 0})
}

func kafkaWrongLogin(name string, password func() string) func(context.Context, net.Conn, func()) {
	return func(_ context.Context, c net.Conn, begun func()) {
		kafkaLogin(c, name, password())
		begun()
	}
}

func kafkaUnreadFetch(ctx context.Context, c net.Conn, begun func()) {
	if kafkaLogin(c, "iggy", "iggy") {
		leaveUnread(ctx, c, kafkaFrame(&kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxBytes: 50 << 20, Topics: []kmsg.FetchRequestTopic{
			{Topic: "backlog", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 8 << 20}}},
		}}), 30, begun)
	}
}

func kafkaStalledProduce(_ context.Context, c net.Conn, begun func()) {
	if kafkaLogin(c, "rightless", goodPassword) {
		stall(c, append(byteorder.BigEndian.AppendUint32(nil, 40<<20), 0, 0, 0, 9, 0, 0, 0, 1), begun)
	}
}

func kafkaRepeat(next func() kmsg.Request) func(context.Context, net.Conn, func()) {
	return func(ctx context.Context, c net.Conn, begun func()) {
		for ok := kafkaLogin(c, "iggy", "iggy"); ok && kafkaAsk(c, next()) != nil; pause(ctx, 20*time.Millisecond) {
			begun()
		}
	}
}

// zstdProduce has one small record in a frame that names a window of 128 MiB.
var zstdProduce = sync.OnceValue(func() kmsg.Request {
	record := kmsg.Record{Value: []byte("small")}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	var packed bytes.Buffer
	w, _ := zstd.NewWriter(&packed)
	w.Write(record.AppendTo(nil))
	w.Flush()
	w.Close()
	packed.Bytes()[5] = (27 - 10) << 3 // the window descriptor
	b := (&kmsg.RecordBatch{
		Length: int32(49 + packed.Len()), Magic: 2, Attributes: 4, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: packed.Bytes(),
	}).AppendTo(nil)
	byteorder.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "sink", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b}}},
	}}
})

func commitOfANewGroup(topic string) kmsg.Request {
	return &kmsg.OffsetCommitRequest{Version: 5, Group: rand.Text(), Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}},
	}}
}

func newFlatTopic() kmsg.Request {
	return &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "t" + rand.Text(), NumPartitions: 1, ReplicationFactor: -1},
	}}
}
