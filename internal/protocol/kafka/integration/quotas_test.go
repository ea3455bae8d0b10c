package integration

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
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

func setQuota(t *testing.T, n *kafkatest.Node, entity string, name *string, op kadm.AlterClientQuotaOp) error {
	done, err := kadm.NewClient(n.Kafka()).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: entity, Name: name}}, Ops: []kadm.AlterClientQuotaOp{op}}})
	if err != nil {
		t.Fatal(err)
	}
	return done[0].Err
}

func TestQuotasAreStoredOrRefused(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	rate := func(value float64) kadm.AlterClientQuotaOp {
		return kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Value: value}
	}
	for i, err := range []error{
		setQuota(t, n, "ip", nil, rate(1)), setQuota(t, n, "client-id", new(""), rate(1)), setQuota(t, n, "user", new("*"), rate(1)), setQuota(t, n, "user", nil, kadm.AlterClientQuotaOp{Key: "connection_creation_rate", Value: 1}),
		setQuota(t, n, "user", nil, rate(0)), setQuota(t, n, "user", nil, rate(1.5)), setQuota(t, n, "user", nil, rate(math.NaN())),
	} {
		if !errors.Is(err, kerr.InvalidRequest) {
			t.Errorf("change %d: %v", i, err)
		}
	}
	err := errors.Join(setQuota(t, n, "user", nil, rate(5)), setQuota(t, n, "user", new("ann"), rate(7)), setQuota(t, n, "user", new("bob"), rate(9)),
		setQuota(t, n, "user", new("bob"), kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Remove: true}))
	all, listed := kadm.NewClient(n.Kafka()).DescribeClientQuotas(t.Context(), false, nil)
	if got := fmt.Sprint(all, errors.Join(err, listed)); got != "[{{user=<default>} [producer_byte_rate=5.000000]} {{user=ann} [producer_byte_rate=7.000000]}] <nil>" {
		t.Error(got)
	}
	addAnn(n)
	n.Do("GET /v1/users/ann", "").Want(200, `"producer_byte_rate":7`)
}

type throttleCounter struct{ atomic.Int32 }

func (c *throttleCounter) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { c.Add(1) }

func sendNative(t *testing.T, n *kafkatest.Node, value string, count int) {
	c := n.Client()
	for range count {
		if _, err := c.SendMessages(t.Context(), galgo.NamedID("s"), galgo.NamedID("t"), galgo.Balanced(), []galgo.Message{{Payload: []byte(value)}}); err != nil {
			t.Fatal(err)
		}
	}
}

func pollNative(t *testing.T, n *kafkatest.Node, count int) {
	for c, got := n.Client(), 0; got < count; {
		polled, err := c.Poll(t.Context(), client.PollRequest{
			Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Consumer: anyConsumer, Strategy: galgo.FromOffset(uint64(got)), Count: 100,
		})
		if err != nil {
			t.Fatal(err)
		}
		got += polled.Len()
	}
}

// A slow machine only adds time, so the test checks that no protocol is faster than the quota.
func TestQuotasBindEveryProtocol(t *testing.T) {
	const rate, size, count = 100_000, 50_000, 6
	const least = (count*size - rate - 2*size) * time.Second / rate // The burst is free, and the last request is paid for later.
	value := strings.Repeat("x", size)
	var throttles throttleCounter
	for name, run := range map[string]func(*testing.T, *kafkatest.Node){
		"producer Kafka": func(t *testing.T, n *kafkatest.Node) {
			for range count { // A new connection does not escape the quota.
				c := n.Kafka(kgo.WithHooks(&throttles), kgo.ProducerBatchCompression(kgo.NoCompression()))
				if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "s.t", Value: []byte(value)}).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			if throttles.Load() == 0 {
				t.Error("no response had a throttle time")
			}
		},
		"producer Iggy": func(t *testing.T, n *kafkatest.Node) { sendNative(t, n, value, count) },
		"producer HTTP": func(_ *testing.T, n *kafkatest.Node) {
			for range count {
				n.Do("POST /v1/streams/s/topics/t/payloads", value, "Content-Type: text/plain").Want(200)
			}
		},
		"consumer Kafka": func(t *testing.T, n *kafkatest.Node) {
			for c, got := n.Kafka(kgo.ConsumeTopics("s.t")), 0; got < count; {
				got += c.PollFetches(t.Context()).NumRecords()
			}
		},
		"consumer Iggy": func(t *testing.T, n *kafkatest.Node) { pollNative(t, n, count) },
		"consumer HTTP": func(_ *testing.T, n *kafkatest.Node) {
			for i := range count {
				n.Do(fmt.Sprintf("GET /v1/streams/s/topics/t/messages?partition=0&limit=1&offset=%d", i), "").Want(200, value)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := kafkatest.Start(t)
			n.Topic("s.t", 1)
			sendNative(t, n, value, count)
			if err := setQuota(t, n, "user", nil, kadm.AlterClientQuotaOp{Key: strings.Fields(name)[0] + "_byte_rate", Value: rate}); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			if run(t, n); time.Since(began) < least {
				t.Errorf("%d bytes took %v", count*size, time.Since(began))
			}
		})
	}
}

func TestRequestThatOutwaitsItsTimeoutIsNotStored(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1)
	if err := setQuota(t, n, "user", nil, kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Value: 10_000}); err != nil {
		t.Fatal(err)
	}
	c, q := n.Dial(), produceOf(0, producedBy(-1, -1, -1, []kmsg.Record{{Value: make([]byte, 80_000)}}))
	q.TimeoutMillis = 1000
	var codes []int16
	for range 3 {
		codes = append(codes, producedIn(c.Ask(q)).ErrorCode)
	}
	if want := []int16{0, kerr.RequestTimedOut.Code, 0}; !slices.Equal(codes, want) {
		t.Errorf("got the codes %v, want %v", codes, want)
	}
}

func TestQuotasOfClientIDsAreDescribed(t *testing.T) {
	t.Parallel()
	admin := kadm.NewClient(kafkatest.Start(t).Kafka())
	ann, app, anyApp := kadm.ClientQuotaEntityComponent{Type: "user", Name: new("ann")}, kadm.ClientQuotaEntityComponent{Type: "client-id", Name: new("app")}, kadm.ClientQuotaEntityComponent{Type: "client-id"}
	var entries []kadm.AlterClientQuotaEntry
	for i, entity := range []kadm.ClientQuotaEntity{{ann}, {ann, anyApp}, {app, ann}, {anyApp}, {app}, {{Type: "user"}}} {
		entries = append(entries, kadm.AlterClientQuotaEntry{Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: float64(i + 1)}, {Key: "request_percentage", Value: 55.5}}})
	}
	entries[5].Ops[1].Key = "unknown"
	if done, err := admin.AlterClientQuotas(t.Context(), entries); err != nil || !strings.Contains(done[5].ErrMessage, `"unknown"`) || !strings.Contains(done[5].ErrMessage, "nothing of this entry was stored") {
		t.Fatal(done, err)
	}
	type filter = []kadm.DescribeClientQuotaComponent
	for _, c := range []struct {
		strict bool
		filter filter
		want   string
	}{
		{false, nil, "[1 2 3 4 5]"},
		{true, nil, "[]"},
		{false, filter{{Type: "user", MatchName: ann.Name}}, "[1 2 3]"},
		{true, filter{{Type: "user", MatchName: ann.Name}}, "[1]"},
		{false, filter{{Type: "client-id", MatchType: kmsg.QuotasMatchTypeDefault}}, "[2 4]"},
		{true, filter{{Type: "client-id", MatchType: kmsg.QuotasMatchTypeAny}}, "[4 5]"},
		{true, filter{{Type: "client-id", MatchName: app.Name}, {Type: "user", MatchType: kmsg.QuotasMatchTypeAny}}, "[3]"},
		{false, filter{{Type: "ip", MatchType: kmsg.QuotasMatchTypeAny}}, "[]"},
	} {
		all, err := admin.DescribeClientQuotas(t.Context(), c.strict, c.filter)
		var got []float64
		for _, e := range all {
			if got = append(got, e.Values[0].Value); len(e.Values) != 2 || e.Values[1].Value != 55.5 {
				t.Errorf("%v lacks its request_percentage", e)
			}
		}
		if fmt.Sprint(got) != c.want || err != nil {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}

func TestQuotasBindAClientID(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Topic("s.quota", 1)
	record := func() *kgo.Record { return &kgo.Record{Topic: "s.quota", Value: make([]byte, 1000)} }
	for _, c := range []struct {
		key   string
		value float64
		run   func(*kgo.Client) error
	}{
		{"producer_byte_rate", 1, func(c *kgo.Client) error { return c.ProduceSync(t.Context(), record()).FirstErr() }},
		{"consumer_byte_rate", 1, func(c *kgo.Client) error { c.AddConsumeTopics("s.quota"); return c.PollFetches(t.Context()).Err() }},
		{"request_percentage", 1e-9, func(c *kgo.Client) error { return c.Ping(t.Context()) }},
	} {
		if err := setQuota(t, n, "client-id", &c.key, kadm.AlterClientQuotaOp{Key: c.key, Value: c.value}); err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{c.key, "other"} {
			var throttles throttleCounter
			if err := c.run(n.Kafka(kgo.ClientID(id), kgo.WithHooks(&throttles))); err != nil || (throttles.Load() > 0) != (id == c.key) {
				t.Errorf("%s: client %s was throttled %d times: %v", c.key, id, throttles.Load(), err)
			}
		}
		n.Do("GET /metrics", "").Want(200, fmt.Sprintf(`galgo_quota_throttled_seconds_total{client_id=%q,quota=%[1]q,user="iggy"}`, c.key))
	}
	// A new connection has not been told a throttle time, so the server must hold its request.
	n.Kafka(kgo.ClientID("producer_byte_rate")).Produce(t.Context(), record(), nil)
	for deadline := time.Now().Add(20 * time.Second); !strings.Contains(string(n.Do("GET /metrics", "").Body), `galgo_waits_total{resource="producer_byte_rate"}`); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the request does not wait")
		}
	}
}

func TestMutationsBeyondTheQuotaAreRefused(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	if err := setQuota(t, n, "user", nil, kadm.AlterClientQuotaOp{Key: "controller_mutation_rate", Value: 0.001}); err != nil {
		t.Fatal(err)
	}
	c := n.Dial()
	created := c.Ask(&kmsg.CreateTopicsRequest{Version: 6, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "a", NumPartitions: 1, ReplicationFactor: -1}, {Topic: "b", NumPartitions: 1, ReplicationFactor: -1},
	}}).(*kmsg.CreateTopicsResponse)
	grown := c.Ask(&kmsg.CreatePartitionsRequest{Version: 3, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "a", Count: 2}}}).(*kmsg.CreatePartitionsResponse)
	deleted := c.Ask(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"a"}}).(*kmsg.DeleteTopicsResponse)
	got, refused := []int16{created.Topics[0].ErrorCode, created.Topics[1].ErrorCode, grown.Topics[0].ErrorCode, deleted.Topics[0].ErrorCode}, kerr.ThrottlingQuotaExceeded.Code
	if !slices.Equal(got, []int16{0, refused, refused, refused}) || deleted.ThrottleMillis == 0 || !strings.Contains(*deleted.Topics[0].ErrorMessage, "controller_mutation_rate=0.001") {
		t.Errorf("got the codes %v and %+v", got, deleted)
	}
}

func TestHTTPNamesTheQuota(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	n := kafkatest.Start(t)
	n.Topic("s.t", 1)
	sendNative(t, n, strings.Repeat("x", 5000), 2)
	if err := setQuota(t, n, "user", nil, kadm.AlterClientQuotaOp{Key: "consumer_byte_rate", Value: 10}); err != nil {
		t.Fatal(err)
	}
	const reason = `iggy\" has exceeded the default quota consumer_byte_rate=10,`
	n.Do("GET /v1/streams/s/topics/t/events?partition=0&offset=0", "").Want(200, "event: end", reason)
	n.Do("GET /v1/streams/s/topics/t/messages", "").Want(429, reason)
}

func TestAPageEndsWhereTheQuotaDoes(t *testing.T) {
	t.Parallel()
	n, value := kafkatest.Start(t), strings.Repeat("x", 5000)
	n.Topic("s.t", 1)
	sendNative(t, n, value, 2)
	if err := setQuota(t, n, "user", nil, kadm.AlterClientQuotaOp{Key: "consumer_byte_rate", Value: 10}); err != nil {
		t.Fatal(err)
	}
	n.Do("GET /v1/streams/s/topics/t/messages?partition=0&offset=0", "").Want(200, value)
}
