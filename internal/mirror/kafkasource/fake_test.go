package kafkasource

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/mirror/source"
)

var orders = source.Partition{Topic: "orders", TopicID: [16]byte{1}}

// fake is a cluster whose topics have one partition on broker 0. A request without a script fails the test.
type fake struct {
	t       *testing.T
	mu      sync.Mutex
	id      string
	brokers []kmsg.MetadataResponseBroker
	seed    string
	topics  map[string][16]byte
	leader  source.Leader
	newest  map[kmsg.Key]int16
	counts  map[kmsg.Key]int
	scripts map[int16]func(int, kmsg.Request) kmsg.Response // A nil response is never sent.
}

func listen(t *testing.T, serve func(net.Conn)) *net.TCPAddr {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() { serve(conn); conn.Close() }()
		}
	}()
	return l.Addr().(*net.TCPAddr)
}

func newFake(t *testing.T, brokers int) *fake {
	f := &fake{
		t: t, id: "source", topics: map[string][16]byte{"orders": {1}, offsetsTopic: {9}}, leader: source.Leader{Epoch: 7},
		newest: map[kmsg.Key]int16{}, counts: map[kmsg.Key]int{}, scripts: map[int16]func(int, kmsg.Request) kmsg.Response{},
	}
	for i := range brokers {
		at := listen(t, func(conn net.Conn) { f.serve(i, conn) })
		f.seed, f.brokers = at.String(), append(f.brokers, kmsg.MetadataResponseBroker{NodeID: int32(i), Host: "127.0.0.1", Port: int32(at.Port)})
	}
	on(f, f.metadata)
	on(f, func(int, *kmsg.ApiVersionsRequest) kmsg.Response {
		r := kmsg.NewPtrApiVersionsResponse()
		for key := range int16(kmsg.MaxKey + 1) {
			newest, ok := f.newest[kmsg.Key(key)]
			if !ok {
				newest = 99
			}
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: newest})
		}
		return r
	})
	return f
}

func on[Q kmsg.Request](f *fake, script func(broker int, q Q) kmsg.Response) {
	var none Q
	f.locked(func() { f.scripts[none.Key()] = func(b int, q kmsg.Request) kmsg.Response { return script(b, q.(Q)) } })
}

func (f *fake) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *fake) count(key kmsg.Key) (n int) {
	f.locked(func() { n = f.counts[key] })
	return n
}

func (f *fake) metadata(_ int, q *kmsg.MetadataRequest) kmsg.Response {
	if q.AllowAutoTopicCreation {
		f.t.Error("a request may create topics")
	}
	if q.Topics == nil {
		q.Topics = []kmsg.MetadataRequestTopic{{Topic: new("orders")}, {Topic: new(offsetsTopic)}}
	}
	r := &kmsg.MetadataResponse{ClusterID: new(f.id), Brokers: f.brokers}
	for _, asked := range q.Topics {
		t := kmsg.MetadataResponseTopic{Topic: asked.Topic, TopicID: f.topics[*asked.Topic], Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: f.leader.Broker, LeaderEpoch: f.leader.Epoch}}}
		if *t.Topic == "hidden" {
			t.ErrorCode = kerr.TopicAuthorizationFailed.Code
		} else if t.TopicID == [16]byte{} {
			t.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
		r.Topics = append(r.Topics, t)
	}
	return r
}

func (f *fake) serve(broker int, conn net.Conn) {
	for size := uint32(0); binary.Read(conn, binary.BigEndian, &size) == nil && size < 2<<20; {
		in := kbin.Reader{Src: make([]byte, size)}
		if _, err := io.ReadFull(conn, in.Src); err != nil {
			return
		}
		q := kmsg.RequestForKey(in.Int16())
		q.SetVersion(in.Int16())
		out := kbin.AppendInt32(nil, in.Int32())
		if in.NullableString(); q.IsFlexible() {
			if kmsg.SkipTags(&in); q.Key() != kmsg.ApiVersions.Int16() {
				out = append(out, 0)
			}
		}
		f.locked(func() {
			f.counts[kmsg.Key(q.Key())]++
			if script := f.scripts[q.Key()]; script == nil || q.ReadFrom(in.Src) != nil {
				f.t.Errorf("unexpected %T", q)
			} else if r := script(broker, q); r != nil {
				r.SetVersion(q.GetVersion())
				_, _ = conn.Write(kbin.AppendBytes(nil, r.AppendTo(out)))
			}
		})
	}
}

func (f *fake) open() *cluster { return open(f.t, source.Config{Brokers: []string{f.seed}}) }

func open(t *testing.T, cfg source.Config) *cluster {
	t.Helper()
	c, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.(*cluster)
}

// wantError wants none if text is empty.
func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && (!strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "s3cret")) {
		t.Fatalf("got the error %v, want %q", err, text)
	}
}
