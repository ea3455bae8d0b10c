//go:build linux

package test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// sizedLoad is a topic with messages of one size. Each producer has a partition, and each consumer reads one of those.
type sizedLoad struct {
	size, producers, each, consumers int
}

func (l sizedLoad) topic() string { return fmt.Sprint("of", l.size) }

// clientKind sends and reads in one protocol. A read returns the sizes of the messages from an offset on.
type clientKind func(r *smallNodes, node int, topic string, partition int) (send func([]byte) error, read func(offset int) ([]int, error))

// errTooLarge stands for the refusal of each protocol.
var errTooLarge = errors.New("refused as too large")

// exchangeLargeMessages goes up to the largest message of any node. A node may refuse only what exceeds a sixteenth of its memory.
func exchangeLargeMessages(kind clientKind, payload func(size int) []byte) func(*smallNodes) {
	return func(r *smallNodes) {
		r.eventually(0, "topic create s.t", "")
		largest := r.memory/16 - 4<<10
		for _, l := range []sizedLoad{{900_000, 30, 10, 30}, {5e6, 8, 6, 10}, {largest, 8, 2, 10}, {20e6, 4, 3, 4}, {60e6, 4, 1, 1}} {
			r.t.Logf("%+v", l)
			r.eventually(0, fmt.Sprint("topic create s.", l.topic(), " --partitions ", l.producers), "")
			ctx, cancel := context.WithCancel(r.t.Context())
			defer cancel()
			var all errgroup.Group
			r.produce(&all, l, kind, payload(l.size))
			if l.size <= largest {
				r.consume(ctx, &all, l, kind)
			}
			err := r.await(&all)
			if l.size <= largest || !errors.Is(err, errTooLarge) {
				r.check(err)
			}
		}
	}
}

func incompressible(size int) []byte { return bytes.Repeat(noise()[:size/2+1], 2)[:size] }

func zeros(size int) []byte { return make([]byte, size) }

func (r *smallNodes) produce(all *errgroup.Group, l sizedLoad, kind clientKind, payload []byte) {
	for p := range l.producers {
		send, _ := kind(r, p%len(r.fleet), l.topic(), p)
		all.Go(func() (err error) {
			for i := 0; i < l.each && err == nil; i++ {
				err = send(payload)
			}
			return err
		})
	}
}

// consume starts consumers that pause after each response.
func (r *smallNodes) consume(ctx context.Context, all *errgroup.Group, l sizedLoad, kind clientKind) {
	for i := range l.consumers {
		_, read := kind(r, i%len(r.fleet), l.topic(), i%l.producers)
		all.Go(func() error {
			for offset := 0; offset < l.each && ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
				sizes, err := read(offset)
				if err != nil {
					return err
				}
				for _, size := range sizes {
					if size != l.size {
						return fmt.Errorf("message %d has %d bytes, want %d", offset, size, l.size)
					}
					offset++
				}
			}
			return nil
		})
	}
}

// await ends the test as soon as a node has died, because clients would retry for long.
func (r *smallNodes) await(all *errgroup.Group) error {
	done := make(chan error, 1)
	go func() { done <- all.Wait() }()
	for {
		select {
		case err := <-done:
			r.mustAllRun()
			return err
		case <-time.After(100 * time.Millisecond):
			r.mustAllRun()
		}
	}
}

func kafkaClients(codec kgo.CompressionCodec) clientKind {
	return func(r *smallNodes, node int, topic string, partition int) (func([]byte) error, func(int) ([]int, error)) {
		ctx, name := r.t.Context(), "s."+topic
		k, err := kgo.NewClient(kgo.SeedBrokers(r.kafka[node]), kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(64<<20),
			kgo.RecordPartitioner(kgo.ManualPartitioner()))
		r.check(err)
		r.t.Cleanup(k.Close)
		send := func(payload []byte) error {
			err := k.ProduceSync(ctx, &kgo.Record{Topic: name, Partition: int32(partition), Value: payload}).FirstErr()
			if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.InvalidRecord) {
				return errors.Join(errTooLarge, err)
			}
			return err
		}
		return send, func(offset int) (sizes []int, _ error) {
			if offset == 0 {
				k.AddConsumePartitions(map[string]map[int32]kgo.Offset{name: {int32(partition): kgo.NewOffset().At(0)}})
			}
			fetches := k.PollFetches(ctx)
			fetches.EachRecord(func(record *kgo.Record) { sizes = append(sizes, len(record.Value)) })
			return sizes, fetches.Err()
		}
	}
}

func iggyClients(r *smallNodes, node int, topic string, partition int) (func([]byte) error, func(int) ([]int, error)) {
	ctx, c := r.t.Context(), r.dial(node)
	send := func(payload []byte) error {
		_, err := c.SendMessages(ctx, loadStream, galgo.NamedID(topic), galgo.ToPartition(uint32(partition)), []galgo.Message{{Payload: payload}})
		code, _ := galgo.CodeOf(err)
		if code == galgo.CodeTooBigMessagePayload {
			return errors.Join(errTooLarge, err)
		}
		return err
	}
	return send, func(offset int) (sizes []int, _ error) {
		b, err := c.Poll(ctx, client.PollRequest{Stream: loadStream, Topic: galgo.NamedID(topic), Partition: uint32(partition), Strategy: galgo.FromOffset(uint64(offset)), Count: 100})
		for m := range b.Messages() {
			sizes = append(sizes, len(m.Payload))
		}
		return sizes, err
	}
}

// httpClients retry while a node is busy, as the manual tells them to.
func httpClients(r *smallNodes, node int, topic string, partition int) (func([]byte) error, func(int) ([]int, error)) {
	token := r.httpToken()
	call := func(method, path string, body []byte, result any) error {
		for {
			request, _ := http.NewRequestWithContext(r.t.Context(), method, "http://"+r.http[node]+"/v1/streams/s/topics/"+topic+path, bytes.NewReader(body))
			request.Header.Set("Authorization", "Bearer "+token)
			request.Header.Set("Expect", "100-continue") // as curl does, or else a refusal may reset the connection
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				return err
			}
			text, err := io.ReadAll(response.Body)
			response.Body.Close()
			switch status := response.StatusCode; {
			case status == http.StatusServiceUnavailable, status == http.StatusRequestTimeout, errors.Is(err, io.ErrUnexpectedEOF):
				time.Sleep(100 * time.Millisecond)
			case status == http.StatusRequestEntityTooLarge && strings.Contains(string(text), "memory"):
				return errTooLarge
			case status >= 300:
				return fmt.Errorf("%s %s: status %d: %s", method, path, status, text)
			default:
				return errors.Join(err, json.Unmarshal(text, result))
			}
		}
	}
	send := func(payload []byte) error {
		return call(http.MethodPost, fmt.Sprint("/payloads?partition=", partition), payload, new(any))
	}
	return send, func(offset int) (sizes []int, _ error) {
		var page struct{ Messages []struct{ Size int } }
		err := call(http.MethodGet, fmt.Sprint("/messages?partition=", partition, "&offset=", offset), nil, &page)
		for _, m := range page.Messages {
			sizes = append(sizes, m.Size)
		}
		return sizes, err
	}
}

func (r *smallNodes) httpToken() string {
	if r.token != "" {
		return r.token
	}
	response, err := http.Post("http://"+r.http[0]+"/users/login", "application/json", strings.NewReader(`{"username": "iggy", "password": "iggy"}`))
	r.check(err)
	defer response.Body.Close()
	var login struct {
		Access struct{ Token string } `json:"access_token"`
	}
	r.check(json.NewDecoder(response.Body).Decode(&login))
	r.token = login.Access.Token
	return r.token
}

// A small node serves and replicates messages that it would refuse from a producer: those that it had before it lost memory,
// those that it has missed meanwhile, and those that larger nodes take while it runs.
func TestMessagesOfALargerNode(t *testing.T) {
	testenv.Long(t)
	r := newSmallNodes(t, 3)
	small, kafka := r.fleet[2], kafkaClients(kgo.NoCompression())
	l := sizedLoad{size: 60e6, producers: 4, each: 1, consumers: 4}
	produce := func() {
		var all errgroup.Group
		for p := range l.producers {
			send, _ := []clientKind{iggyClients, kafka}[p%2](r, 0, l.topic(), p)
			all.Go(func() error { return send(incompressible(l.size)) })
		}
		r.check(r.await(&all))
	}
	r.start()
	r.eventually(0, fmt.Sprint("topic create s.", l.topic(), " --partitions ", l.producers), "")
	produce()
	small.kill()
	produce()
	small.limitMemory(t, shippedBinary(t), 256<<20)
	small.start()
	produce()
	l.each = 3
	for _, kind := range []clientKind{iggyClients, kafka, httpClients} {
		var all errgroup.Group
		r.consume(t.Context(), &all, l, func(r *smallNodes, _ int, topic string, partition int) (func([]byte) error, func(int) ([]int, error)) {
			return kind(r, 2, topic, partition)
		})
		r.check(r.await(&all))
		t.Logf("at most %d MiB were resident", peakMemory(small.cmd.Process.Pid)>>20)
	}
	small.mustHaveSurvived(nil)
}

// A node that has lost memory backs up its large messages, and moves them to the cold tier.
func TestUploadsOfALargerNode(t *testing.T) {
	testenv.Long(t)
	r := newSmallNodes(t, 1)
	s := r.fleet[0]
	s.env = append(s.env, "GALGO_STORE_URL=file://"+t.TempDir())
	r.start()
	r.eventually(0, "topic create s.history --partitions 2", "")
	for i := range 6 {
		send, _ := iggyClients(r, 0, "history", i%2)
		r.check(send(incompressible(60e6 - i)))
	}
	s.stop()
	s.limitMemory(t, shippedBinary(t), 256<<20)
	s.start()
	r.eventually(0, "backup create", "")
	r.eventually(0, "topic update s.history --set segment.ms=1000 --local-retention 1s", "")
	c := s.dial()
	until(t, "the messages are only in the store", func() bool {
		s.mustRun()
		got, err := c.TopicRetention(t.Context(), loadStream, galgo.NamedID("history"))
		return err == nil && got.Tier != nil && got.Tier.Cold > 0 && got.Tier.Local == 0
	})
	s.mustHaveSurvived(nil)
}
