//go:build linux

package test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
	"galgo/client"
)

// loadWithKafka starts an idempotent producer and a consumer group of franz-go. Each value is the offset that it must get.
// The returned function waits until the group has read all of them.
func (c *growingChaos) loadWithKafka(l *chaosLoad, admin *client.Client) func(*client.Client) {
	const partitions, topic = 4, "s.kafka"
	_, err := admin.CreateTopic(c.t.Context(), chaosStream, client.TopicSpec{Name: "kafka", Partitions: partitions})
	c.must(err)
	dial := func(options ...kgo.Opt) *kgo.Client {
		k, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.kafka...), kgo.Dialer(c.connect), kgo.SASL(plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism()))...)
		c.must(err)
		c.t.Cleanup(k.Close)
		return k
	}
	producer := dial(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	consumer := dial(kgo.ConsumeTopics(topic), kgo.ConsumerGroup("kafka"), kgo.SessionTimeout(10*time.Second))
	var acked, read [partitions]atomic.Int64
	for p := range int32(partitions) {
		l.writers.Go(func() {
			for n := int64(0); !l.stopped(); n++ {
				r, err := producer.ProduceSync(c.t.Context(), &kgo.Record{Topic: topic, Partition: p, Value: fmt.Append(nil, n)}).First()
				if err != nil || r.Offset != n {
					l.fail(c.t.Context(), "Kafka's producer, partition %d, record %d: offset %d, %v", p, n, r.Offset, err)
					return
				}
				acked[p].Add(1)
				l.pause(20 * time.Millisecond)
			}
		})
	}
	go func() {
		for ctx := c.t.Context(); ctx.Err() == nil; {
			for r := range consumer.PollFetches(ctx).RecordsAll() { // A rebalance may repeat records, but must skip none.
				next := read[r.Partition].Load()
				if string(r.Value) != fmt.Sprint(r.Offset) || r.Offset > next {
					l.fail(ctx, "Kafka's consumer, partition %d: offset %d has %q, and offset %d was due", r.Partition, r.Offset, r.Value, next)
				}
				read[r.Partition].Store(max(next, r.Offset+1))
			}
		}
	}()
	return func(*client.Client) {
		for p := range acked {
			until(c.t, fmt.Sprint("Kafka's consumer has read partition ", p), func() bool { return read[p].Load() == acked[p].Load() })
			c.done["Kafka records"] += int(acked[p].Load())
		}
	}
}

// loadWithIggy starts a writer with Iggy's published Go SDK, which sends at least once; see the step "write" in test/clients.
// The returned function ends it, and checks that every acknowledged message is there.
func (c *growingChaos) loadWithIggy() func(*client.Client) {
	program := filepath.Join(c.t.TempDir(), "iggy")
	if out, err := exec.Command("go", "build", "-C", "clients/go", "-o", program, ".").CombinedOutput(); err != nil {
		c.t.Fatalf("build the client with Iggy's SDK: %v\n%s", err, out)
	}
	var addresses []string
	for _, s := range c.f {
		addresses = append(addresses, s.address)
	}
	ctx, stop := context.WithCancel(c.t.Context())
	cmd := exec.CommandContext(ctx, program, strings.Join(addresses, ","), "tcp", "write")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	c.must(err)
	var clients *namespace
	if h := c.f[0].host; h != nil {
		clients = &h.net.clients
	}
	c.must(clients.start(cmd))
	var acked, lastAck, longestPause atomic.Int64 // The times are in ns since the test began.
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var line struct{ Acked int64 }
			json.Unmarshal(lines.Bytes(), &line)
			if line.Acked > 0 {
				now := int64(time.Since(c.began))
				acked.Store(line.Acked)
				longestPause.Store(max(longestPause.Load(), now-lastAck.Swap(now)))
			}
			if ctx.Err() == nil {
				time.Sleep(20 * time.Millisecond) // The full pipe slows the writer down.
			}
		}
		cmd.Wait()
	}()
	until(c.t, "Iggy's SDK has sent a message", func() bool { return acked.Load() > 0 })
	return func(reader *client.Client) {
		before := acked.Load()
		until(c.t, "Iggy's SDK still sends", func() bool { return acked.Load() > before })
		stop()
		<-ended
		c.done["longest pause of Iggy's SDK in s"] = int(longestPause.Load() / int64(time.Second))
		next, name := 0, galgo.NamedID("written")
		readAll(c.t.Context(), c.t, reader, name, name, 0, func(offset uint64, payload string) {
			n, err := strconv.Atoi(payload)
			if err != nil || n > next {
				c.t.Fatalf("Iggy's SDK: offset %d has %q, and message %d was due", offset, payload, next)
			}
			next = max(next, n+1)
		})
		if c.done["messages of Iggy's SDK"] = next; int64(next) < acked.Load() {
			c.t.Errorf("Iggy's SDK: %d messages are there, and %d were acknowledged", next, acked.Load())
		}
	}
}
