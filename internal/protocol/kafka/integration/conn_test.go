package integration

import (
	"io"
	"net"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

// everyVersion has a request for each version of each API that the node lists. Lists have one entry, and each name is t.
func everyVersion(n *kafkatest.Node) (all []kmsg.Request) {
	for _, api := range n.Dial().Ask(&kmsg.ApiVersionsRequest{}).(*kmsg.ApiVersionsResponse).ApiKeys {
		for v := api.MinVersion; v <= api.MaxVersion; v++ {
			q := kmsg.RequestForKey(api.ApiKey)
			fillNames(reflect.ValueOf(q).Elem())
			q.SetVersion(v)
			if produce, ok := q.(*kmsg.ProduceRequest); ok {
				produce.Acks = -1
			}
			all = append(all, q)
		}
	}
	return all
}

func fillNames(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("t")
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillNames(v.Index(0))
	case reflect.Struct:
		for i := range v.NumField() {
			fillNames(v.Field(i))
		}
	}
}

func TestEveryListedVersionIsAnswered(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Topic("t", 1)
	for _, q := range everyVersion(n) {
		if n.Dial().Ask(q) == nil {
			t.Errorf("%s version %d: closed", kmsg.NameForKey(q.Key()), q.GetVersion())
		}
	}
}

// futureVersions is answered in the layout of version 0.
type futureVersions struct{ kmsg.ApiVersionsRequest }

func (*futureVersions) ResponseKind() kmsg.Response { return new(kmsg.ApiVersionsResponse) }

func TestNewerClientIsToldTheVersion(t *testing.T) {
	got := kafkatest.Start(t).Dial().Ask(&futureVersions{kmsg.ApiVersionsRequest{Version: 99}}).(*kmsg.ApiVersionsResponse)
	if got.ErrorCode != kerr.UnsupportedVersion.Code || len(got.ApiKeys) != 1 || got.ApiKeys[0].MaxVersion != 4 {
		t.Fatalf("%+v", got)
	}
}

// Together the requests exceed the memory limits of a connection and of the node, so each must
// release its memory.
func TestResponsesKeepTheOrderOfRequests(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, func(c *config.Config) {
		c.MessageBus.MaxMessageSize, c.Limits.BytesPerConnection, c.System.MemoryBudget, c.Limits.RequestsPerConnection = 1<<20, 1<<20, 4<<20, 2
	}).Dial()
	produce := &kmsg.ProduceRequest{Version: 9, Acks: -1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, 300_000)}}},
	}}
	versions := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: string(make([]byte, 30_000))}
	var answers []func() kmsg.Response
	for range 20 {
		answers = append(answers, c.Send(produce), c.Send(produce), c.Send(versions))
	}
	for i, receive := range answers {
		if receive() == nil {
			t.Fatalf("closed before answer %d", i)
		}
	}
}

func TestOtherProtocolsAreNamed(t *testing.T) {
	n := kafkatest.Start(t)
	for sent, logged := range map[string]string{
		"GET / HTTP/1.1\r\n\r\n":                                   "HTTP is served at http.address",
		"\x16\x03\x01\x02\x00\x01\x00\x01":                         "kafka.tls.enabled",
		"\x04\x00\x00\x00\x01\x00\x00\x00":                         "use tcp.address",
		"\xff\xff\xff\xff\x00\x12\x00\x00":                         "ffffffff",
		"\x00\x00\x00\x0a\x00\x58\x00\x00":                         "StreamsGroupHeartbeat",
		"\x00\x00\x00\x0a\x00\x03\x00\x63\x00\x00\x00\x01\xff\xff": "Metadata version 99",
		"\x00\x00\x00\x0a\x00\x03\x00\x01\x00\x00\x00\x01\xff\xff": "is truncated",
	} {
		c := n.Dial()
		io.WriteString(c, sent)
		if got, err := io.ReadAll(c); len(got) > 0 || os.IsTimeout(err) {
			t.Fatalf("%q: %q, %v", sent, got, err)
		}
		n.Do("GET /v1/overview", "").Want(200, logged)
	}
}

// No request crashes the node, or keeps its connection after the client has disconnected.
func FuzzRequests(f *testing.F) {
	n := kafkatest.Start(quietly{f})
	n.Topic("t", 1)
	for _, q := range everyVersion(n) {
		f.Add(new(kmsg.RequestFormatter).AppendRequest(nil, q, 1)[4:])
	}
	// Metadata 9 for a name that can be read, and not written
	f.Add(append(kbin.AppendCompactBytes([]byte{0, 3, 0, 9, 0, 0, 0, 1, 0, 0, 0, 2}, make([]byte, 40_000)), 0, 0, 0, 0, 0))
	f.Fuzz(func(t *testing.T, frame []byte) {
		c, err := net.Dial("tcp", n.Addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(20 * time.Second))
		c.Write(kbin.AppendBytes(nil, frame))
		c.(*net.TCPConn).CloseWrite()
		if _, err := io.Copy(io.Discard, c); os.IsTimeout(err) {
			t.Fatal(err)
		}
	})
}

// quietly drops the log of a node, which a fuzz target may not write to its parent.
type quietly struct{ testing.TB }

func (quietly) Output() io.Writer { return io.Discard }
