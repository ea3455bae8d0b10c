//go:build linux

package test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// All bad neighbours of neighbours_bad_test.go run at once, and well-behaved clients of each protocol get on with their work.
func TestBadNeighbours(t *testing.T) {
	testenv.Long(t)
	h := startNeighbourhood(t)
	h.roundTrips(40)
	metrics, err := h.request(http.MethodGet, "/metrics", "")
	if err != nil {
		t.Fatal(err)
	}
	for _, resource := range []string{"memory_budget", "kafka_request_memory", "login_attempts"} {
		if !strings.Contains(metrics, `galgo_waits_total{resource="`+resource+`"}`) {
			t.Errorf("the metrics show no wait for %s", resource)
		}
	}
	overview, err := h.request(http.MethodGet, "/v1/overview", "")
	if err != nil || !strings.Contains(overview, "the limit connections is at") {
		t.Errorf("the overview does not warn of the connections: %v\n%s", err, overview)
	}
	if peak := peakMemory(h.cmd.Process.Pid); peak > 1<<30 {
		t.Errorf("the server took %d MiB; its budget is that of a container of 1 GiB", peak>>20)
	}
}

// BenchmarkBadNeighbours reports how long a message takes from a well-behaved producer to its consumer.
func BenchmarkBadNeighbours(b *testing.B) {
	h := startNeighbourhood(b)
	all := map[string][]time.Duration{}
	for b.Loop() {
		for name, took := range h.roundTrips(100) {
			all[name] = append(all[name], took...)
		}
	}
	for name, took := range all {
		slices.Sort(took)
		b.ReportMetric(took[len(took)*99/100].Seconds()*1000, name+"-p99-ms")
	}
	b.ReportMetric(float64(peakMemory(h.cmd.Process.Pid)>>20), "peak-MiB")
}

// neighbourhood is a server whose clients all come from one address. Its topics are in the stream that Kafka's clients see.
type neighbourhood struct {
	*server
	web, kafka, quic, webSocket string
	good                        map[string]func(payload []byte) error // each sends a message and waits until it is consumed
}

const goodUser, goodPassword = "good", "secret"

var flatStream = galgo.NamedID("kafka")

func startNeighbourhood(t testing.TB) *neighbourhood {
	h := &neighbourhood{web: freeAddress(t), kafka: freeAddress(t)}
	h.server = newServer(t, "GALGO_SYSTEM_MEMORY_BUDGET=320 MiB", "GOMEMLIMIT=896MiB", "GALGO_LIMITS_CONNECTIONS=1024",
		"GALGO_HTTP_ADDRESS="+h.web, "IGGY_KAFKA_ADDRESS="+h.kafka, "GALGO_WAL_FILE_SIZE=16 MiB", "GALGO_WAL_LIMIT=256 MiB")
	h.binary = shippedBinary(t)
	h.start()
	bound := h.bound()
	h.quic, h.webSocket = bound.QUIC, bound.WebSocket
	h.furnish()
	if err := h.forgetGroupsAndTopics(); err != nil {
		t.Errorf("the careless program is refused: %v", err)
	}
	h.makeGroupsAndTopic()
	h.startBadNeighbours()
	h.good = map[string]func([]byte) error{"iggy": h.goodIggy(), "kafka": h.goodKafka(), "http": h.goodHTTP()}
	return h
}

func (h *neighbourhood) must(_ any, err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *neighbourhood) furnish() {
	ctx, root := h.t.Context(), h.dial()
	h.must(root.CreateStream(ctx, "kafka"))
	for _, name := range []string{"backlog", "sink", "iggy", "kafka", "http"} {
		h.must(root.CreateTopic(ctx, flatStream, client.TopicSpec{Name: name, Partitions: 1}))
	}
	all := &galgo.Permissions{Global: galgo.GlobalPermissions{ReadServers: true, ManageStreams: true, PollMessages: true, SendMessages: true}}
	h.must(root.CreateUser(ctx, client.UserSpec{Name: goodUser, Password: goodPassword, Permissions: all}))
	h.must(root.CreateUser(ctx, client.UserSpec{Name: "rightless", Password: goodPassword}))
	for range 32 {
		messages := make([]galgo.Message, 40)
		for i := range messages {
			messages[i].Payload = testenv.Noise(50_000)
		}
		h.must(root.SendMessages(ctx, flatStream, galgo.NamedID("backlog"), galgo.ToPartition(0), messages))
	}
}

// roundTrips runs the well-behaved clients at the same time. Most messages have 5 kB, and each tenth has 500 kB.
func (h *neighbourhood) roundTrips(count int) map[string][]time.Duration {
	var mu sync.Mutex
	var clients errgroup.Group
	took := map[string][]time.Duration{}
	for name, roundTrip := range h.good {
		clients.Go(func() error {
			for i := range count {
				size := 5000
				if i%10 == 9 {
					size = 500_000
				}
				start := time.Now()
				err := roundTrip(fmt.Appendf(bytes.Repeat([]byte("m"), size), "%d", start.UnixNano()))
				if err != nil {
					return fmt.Errorf("message %d of the %s client: %w", i, name, err)
				}
				mu.Lock()
				took[name] = append(took[name], time.Since(start))
				mu.Unlock()
			}
			return nil
		})
	}
	h.must(nil, clients.Wait())
	return took
}

func (h *neighbourhood) goodIggy() func([]byte) error {
	dial := func() *client.Client {
		c, err := client.Dial(h.t.Context(), h.address, client.WithPassword(goodUser, goodPassword))
		h.must(nil, err)
		h.t.Cleanup(func() { c.Close() })
		return c
	}
	producer, consumer, topic := dial(), dial(), galgo.NamedID("iggy")
	return func(payload []byte) error {
		placed, err := producer.SendMessages(h.t.Context(), flatStream, topic, galgo.ToPartition(0), []galgo.Message{{Payload: payload}})
		if err != nil {
			return err
		}
		polled, err := consumer.Poll(h.t.Context(), client.PollRequest{
			Consumer: anyConsumer, Stream: flatStream, Topic: topic, Strategy: galgo.FromOffset(placed.BaseOffset), Count: 100,
		})
		if err != nil {
			return err
		}
		for m := range polled.Messages() {
			return samePayload(m.Payload, payload)
		}
		return samePayload(nil, payload)
	}
}

func samePayload(got, want []byte) error {
	if !bytes.Equal(got, want) {
		return fmt.Errorf("consumed %d other bytes than the %d that were sent", len(got), len(want))
	}
	return nil
}

func (h *neighbourhood) goodKafka() func([]byte) error {
	dial := func(options ...kgo.Opt) *kgo.Client {
		c, err := kgo.NewClient(append(options, kgo.SeedBrokers(h.kafka), kgo.SASL(plain.Auth{User: goodUser, Pass: goodPassword}.AsMechanism()))...)
		h.must(nil, err)
		h.t.Cleanup(c.Close)
		return c
	}
	producer := dial(kgo.DefaultProduceTopic("kafka"), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	consumer := dial(kgo.ConsumeTopics("kafka"), kgo.ConsumerGroup("good"))
	roundTrip := func(payload []byte) error {
		ctx, cancel := context.WithTimeout(h.t.Context(), 5*time.Minute) // The client would retry for ever.
		defer cancel()
		if err := producer.ProduceSync(ctx, kgo.SliceRecord(payload)).FirstErr(); err != nil {
			return err
		}
		fetches := consumer.PollRecords(ctx, 1)
		if err := fetches.Err(); err != nil {
			return err
		}
		return samePayload(fetches.Records()[0].Value, payload)
	}
	h.must(nil, roundTrip([]byte("the group has formed")))
	return roundTrip
}

// goodHTTP opens a connection and signs in for each request.
func (h *neighbourhood) goodHTTP() func([]byte) error {
	const topic = "/v1/streams/kafka/topics/http"
	offset := 0
	return func(payload []byte) error {
		body, _ := json.Marshal(string(payload))
		if _, err := h.request(http.MethodPost, topic+"/payloads", string(body)); err != nil {
			return err
		}
		got, err := h.request(http.MethodGet, fmt.Sprint(topic, "/partitions/0/messages/", offset, "/payload"), "")
		if err != nil {
			return err
		}
		offset++
		return samePayload([]byte(got), body)
	}
}

func (h *neighbourhood) request(method, path, body string) (string, error) {
	request, err := http.NewRequestWithContext(h.t.Context(), method, "http://"+h.web+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	request.SetBasicAuth(goodUser, goodPassword)
	request.Header.Set("Content-Type", "application/json")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return "", fmt.Errorf("%s %s: %s %s", method, path, response.Status, text)
	}
	return string(text), err
}
