//go:build linux

package test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
	"galgo/client"
)

const (
	flowPartitions = 3
	flowInterval   = 50 * time.Millisecond // between two messages to a partition
	flowStream     = "flows"
)

// flow is a producer and a consumer of one client library, with default settings, on a topic of their own. Each
// message holds the time at which it was sent.
type flow struct {
	name string
	c    *cuttable
	ctx  context.Context
	stop func()
	all  sync.WaitGroup

	mu       sync.Mutex
	received [flowPartitions][]time.Time
	sent     [flowPartitions]time.Time // of the newest message that was received
}

// newFlow creates the topic of a flow.
func (c *cuttable) newFlow(admin *client.Client, name string) *flow {
	c.t.Helper()
	if _, err := admin.CreateTopic(c.t.Context(), galgo.NamedID(flowStream), client.TopicSpec{Name: name, Partitions: flowPartitions}); err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	f := &flow{name: name, c: c, ctx: ctx}
	f.stop = func() { cancel(); f.all.Wait() }
	c.t.Cleanup(f.stop)
	return f
}

// startFlows starts the flows of galgo's client, which begins at the given node, of franz-go, and of librdkafka if
// kcat is installed. Kafka's clients log in with SASL if sasl is set.
func (c *cuttable) startFlows(admin *client.Client, node int, sasl bool) []*flow {
	c.t.Helper()
	if _, err := admin.CreateStream(c.t.Context(), flowStream); err != nil {
		c.t.Fatal(err)
	}
	flows := []*flow{c.newFlow(admin, "galgo").runGalgo(node), c.newFlow(admin, "franz-go").runFranz(sasl)}
	if _, err := exec.LookPath("kcat"); err == nil {
		flows = append(flows, c.newFlow(admin, "librdkafka").runKcat(sasl))
	} else if t, ok := c.t.(*testing.T); ok {
		t.Run("librdkafka", func(t *testing.T) { t.Skip(err) })
	}
	return flows
}

func (f *flow) kafkaTopic() string { return flowStream + "." + f.name }

func flowPayload() []byte { return strconv.AppendInt(nil, time.Now().UnixMilli(), 10) }

// every calls do at the interval of messages, until the flow stops.
func (f *flow) every(do func()) {
	f.all.Go(func() {
		for ; f.ctx.Err() == nil; time.Sleep(flowInterval) {
			do()
		}
	})
}

func (f *flow) receive(partition int, payload string) {
	ms, _ := strconv.ParseInt(strings.TrimSpace(payload), 10, 64)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.received[partition] = append(f.received[partition], time.Now())
	if sent := time.UnixMilli(ms); sent.After(f.sent[partition]) {
		f.sent[partition] = sent
	}
}

// passed reports whether the consumer has received, from each partition, a message that was sent after a time.
func (f *flow) passed(after time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !slices.ContainsFunc(f.sent[:], func(sent time.Time) bool { return !sent.After(after) })
}

func (f *flow) failed(err error) {
	if err != nil && f.ctx.Err() == nil {
		f.c.t.Errorf("%s: %v", f.name, err)
	}
}

func (f *flow) poll(ctx context.Context, c *client.Client, partition uint32, offset uint64) (*client.Batch, error) {
	return c.Poll(ctx, client.PollRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: galgo.NamedID(flowStream), Topic: galgo.NamedID(f.name),
		Partition: partition, Strategy: galgo.FromOffset(offset), Count: 1000,
	})
}

func (f *flow) runGalgo(node int) *flow {
	producer, consumer := f.c.dial(node), f.c.dial(node)
	for p := range uint32(flowPartitions) {
		f.every(func() {
			_, err := producer.SendMessages(f.ctx, galgo.NamedID(flowStream), galgo.NamedID(f.name), galgo.ToPartition(p), []galgo.Message{{Payload: flowPayload()}})
			f.failed(err)
		})
		var next uint64
		f.every(func() {
			b, err := f.poll(f.ctx, consumer, p, next)
			if f.failed(err); err != nil {
				return
			}
			for m := range b.Messages() {
				f.receive(int(p), string(m.Payload))
				next = m.Offset + 1
			}
		})
	}
	return f
}

func (f *flow) runFranz(sasl bool) *flow {
	dial := func(options ...kgo.Opt) *kgo.Client {
		if sasl {
			options = append(options, kgo.SASL(plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism()))
		}
		c, err := kgo.NewClient(append(options, kgo.SeedBrokers(f.c.kafka...), kgo.Dialer(f.c.connect), kgo.WithContext(f.ctx))...)
		if err != nil {
			f.c.t.Fatal(err)
		}
		f.all.Go(func() { <-f.ctx.Done(); c.Close() })
		return c
	}
	producer, consumer := dial(kgo.RecordPartitioner(kgo.ManualPartitioner())), dial(kgo.ConsumerGroup(f.name), kgo.ConsumeTopics(f.kafkaTopic()))
	f.every(func() {
		for p := range int32(flowPartitions) {
			producer.Produce(f.ctx, &kgo.Record{Topic: f.kafkaTopic(), Partition: p, Value: flowPayload()}, func(_ *kgo.Record, err error) { f.failed(err) })
		}
	})
	f.every(func() {
		consumer.PollFetches(f.ctx).EachRecord(func(r *kgo.Record) { f.receive(int(r.Partition), string(r.Value)) })
	})
	return f
}

func (f *flow) runKcat(sasl bool) *flow {
	common := []string{"-b", strings.Join(f.c.kafka, ","), "-E", "-q"} // -E: a broken connection does not end the program.
	if sasl {
		common = append(common, "-X", "security.protocol=sasl_plaintext", "-X", "sasl.mechanism=PLAIN", "-X", "sasl.username=iggy", "-X", "sasl.password=iggy")
	}
	f.run("kcat", append(common, "-G", f.name, "-u", "-f", `%p %s\n`, f.kafkaTopic())...)
	input := f.run("kcat", append(common, "-P", "-K", ":", "-t", f.kafkaTopic())...)
	f.every(func() {
		// The keys reach all partitions, and the padding fills the buffer in which kcat reads.
		for key := range 4 * flowPartitions {
			fmt.Fprintf(input, "%d:%-100s\n", key, flowPayload())
		}
	})
	return f
}

// javaClassPath returns the jars of Kafka's Java client if Maven has them, as after make clients, and otherwise "".
func javaClassPath() string {
	home, _ := os.UserHomeDir()
	var jars []string
	for _, dir := range []string{"org/apache/kafka/kafka-clients", "org/slf4j/slf4j-api"} {
		found, _ := filepath.Glob(filepath.Join(home, ".m2/repository", dir, "*/*[0-9].jar"))
		if _, err := exec.LookPath("java"); err != nil || len(found) == 0 {
			return ""
		}
		jars = append(jars, found[len(found)-1])
	}
	return strings.Join(jars, ":")
}

func (f *flow) runJava(classPath string) *flow {
	f.run("java", "-XX:TieredStopAtLevel=1", "-cp", classPath, "testdata/Flow.java", strings.Join(f.c.kafka, ","), f.kafkaTopic(), strconv.Itoa(flowPartitions))
	return f
}

// run starts a program until the flow stops, and returns its input. Each line that it prints is the partition and
// the payload of a message that it has received.
func (f *flow) run(name string, args ...string) io.Writer {
	cmd := exec.CommandContext(f.ctx, name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var complaints strings.Builder
	cmd.Stderr = &complaints
	input, _ := cmd.StdinPipe() // Both fail only if they are called twice.
	output, _ := cmd.StdoutPipe()
	if err := f.c.startClient(cmd); err != nil {
		f.c.t.Fatal(err)
	}
	f.all.Go(func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			partition, payload, _ := strings.Cut(lines.Text(), " ")
			if p, err := strconv.Atoi(partition); err == nil {
				f.receive(p, payload)
			}
		}
		err := cmd.Wait()
		f.failed(fmt.Errorf("%s has ended: %v\n%s", name, err, &complaints))
	})
	return input
}

// gaps returns the longest time between from and to in which a partition stored nothing, and the longest in which
// the consumer received nothing of a partition.
func (f *flow) gaps(c *client.Client, from, to time.Time) (writes, reads time.Duration) {
	for p := range uint32(flowPartitions) {
		var stored []time.Time
		for more := true; more; {
			b, err := f.poll(f.c.t.Context(), c, p, uint64(len(stored)))
			if err != nil {
				f.c.t.Fatal(err)
			}
			for m := range b.Messages() {
				stored = append(stored, time.UnixMicro(int64(m.ServerTimestamp)))
			}
			more = b.Len() > 0
		}
		f.mu.Lock()
		writes, reads = max(writes, longestGap(stored, from, to)), max(reads, longestGap(f.received[p], from, to))
		f.mu.Unlock()
	}
	return writes, reads
}

// longestGap returns the longest time between from and to without any of the events, which are in order.
func longestGap(events []time.Time, from, to time.Time) (longest time.Duration) {
	for _, at := range events {
		if at.After(from) && at.Before(to) {
			longest, from = max(longest, at.Sub(from)), at
		}
	}
	return max(longest, to.Sub(from))
}
