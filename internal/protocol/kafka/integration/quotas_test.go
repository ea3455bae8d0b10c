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
		setQuota(t, n, "client-id", new("app"), rate(1)), setQuota(t, n, "user", new("*"), rate(1)), setQuota(t, n, "user", nil, kadm.AlterClientQuotaOp{Key: "request_percentage", Value: 1}),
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
