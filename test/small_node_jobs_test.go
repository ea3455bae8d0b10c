//go:build linux

package test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// newNodeWithStore starts a node with ample memory. Its store is encrypted, which takes the most memory.
func newNodeWithStore(t *testing.T) *smallNodes {
	r, key := newSmallNodes(t, 1), filepath.Join(t.TempDir(), "key")
	r.check(os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n"), 0o600))
	s := r.fleet[0]
	s.env = append(s.env, "GALGO_STORE_URL=file://"+t.TempDir(), "GALGO_STORE_KEY_FILE="+key, "GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=1s")
	r.start()
	return r
}

// shrink starts the nodes with 256 MiB.
func (r *smallNodes) shrink() {
	for _, s := range r.fleet {
		if s.cmd != nil {
			s.stop()
		}
		s.limitMemory(r.t, shippedBinary(r.t), 256<<20)
	}
	r.start()
}

func (r *smallNodes) fillWith(l sizedLoad) {
	r.eventually(0, fmt.Sprint("topic create s.", l.topic(), " --partitions ", l.producers), "")
	var all errgroup.Group
	r.produce(&all, l, iggyClients, incompressible(l.size))
	r.check(r.await(&all))
}

func (r *smallNodes) readAll(l sizedLoad, kind clientKind) {
	var all errgroup.Group
	r.consume(r.t.Context(), &all, l, kind)
	r.check(r.await(&all))
	r.t.Logf("at most %d MiB were resident", peakMemory(r.fleet[0].cmd.Process.Pid)>>20)
}

// awaitOutput is eventually for any exit status, and ends the test as soon as a node has died.
func (r *smallNodes) awaitOutput(line string, texts ...string) {
	r.t.Helper()
	var out string
	defer func() { r.t.Logf("galgo %s: %s", line, out) }()
	until(r.t, fmt.Sprintf("galgo %s says %q", line, texts), func() bool {
		r.mustAllRun()
		out, _ = r.run(0, line)
		for _, text := range texts {
			if !strings.Contains(out, text) {
				return false
			}
		}
		return true
	})
}

// runOnce runs commands side by side, and ends the test if one fails or a node has died.
func (r *smallNodes) runOnce(lines ...string) {
	r.t.Helper()
	var all errgroup.Group
	for _, line := range lines {
		all.Go(func() error {
			out, status := r.run(0, line)
			if status != 0 {
				return fmt.Errorf("galgo %s: %s", line, out)
			}
			return nil
		})
	}
	r.check(r.await(&all))
}

// moveTo waits until all messages of a topic are only in the store, or all are local.
func (r *smallNodes) moveTo(cold bool, topic string) {
	r.t.Helper()
	r.runOnce("topic update s." + topic + " --set segment.ms=1000 --local-retention " + map[bool]string{true: "1s", false: "1d"}[cold])
	c := r.dial(0)
	until(r.t, fmt.Sprintf("the messages of %s are cold: %v", topic, cold), func() bool {
		r.mustAllRun()
		got, err := c.TopicRetention(r.t.Context(), loadStream, galgo.NamedID(topic))
		return err == nil && got.Tier != nil && (got.Tier.Cold > 0) == cold && (got.Tier.Local == 0) == cold
	})
}

func (r *smallNodes) mustAllHaveSurvived() {
	r.t.Helper()
	for _, s := range r.fleet {
		s.mustHaveSurvived(nil)
	}
}

func TestColdTierOfALargerNode(t *testing.T) {
	testenv.Long(t)
	r, l := newNodeWithStore(t), sizedLoad{size: 60e6, producers: 2, each: 2, consumers: 4}
	r.fillWith(l)
	r.runOnce("backup create")
	r.moveTo(true, l.topic())
	kinds := map[string]clientKind{"iggy": iggyClients, "kafka": kafkaClients(kgo.NoCompression()), "http": httpClients}
	r.shrink()
	r.consumeWithCommits(r.fleet[0].dial(), l.topic(), uint64(l.each))
	for name, kind := range kinds {
		t.Log(name)
		r.readAll(l, kind)
	}
	r.moveTo(false, l.topic())
	l.consumers = l.producers
	r.readAll(l, iggyClients)
	r.mustAllHaveSurvived()
}

// The large batches share their objects with small ones. Each further backup reads one of the objects again.
func TestRestoreOfALargerNode(t *testing.T) {
	testenv.Long(t)
	const partitions = 3
	from, sizes := newNodeWithStore(t), []int{900_000, 60e6, 100, 5e6, 60e6, 900_000}
	from.eventually(0, fmt.Sprint("topic create s.t --partitions ", partitions), "")
	for p := range partitions {
		send, _ := iggyClients(from, 0, "t", p)
		for _, size := range sizes {
			from.check(send(incompressible(size)))
		}
	}
	from.runOnce("backup create")
	from.shrink()
	from.runOnce("backup create")
	from.runOnce("restore --topic s.t --as copy")
	for p := range uint32(partitions) {
		for offset, size := range sizes {
			b, err := from.dial(0).Poll(t.Context(), client.PollRequest{Stream: loadStream, Topic: galgo.NamedID("copy"), Partition: p, Strategy: galgo.FromOffset(uint64(offset)), Count: 1})
			from.check(err)
			equal := false
			for m := range b.Messages() {
				equal = m.Offset == uint64(offset) && bytes.Equal(m.Payload, incompressible(size))
			}
			if !equal {
				t.Fatalf("message %d of partition %d is missing or differs", offset, p)
			}
		}
	}
	from.mustAllHaveSurvived()
}

// Each mirror has its own connections, and all meet a large batch at once.
func TestMirrorsOfALargerNode(t *testing.T) {
	testenv.Long(t)
	const mirrors = 5
	from, to := newSmallNodes(t, 1), newSmallNodes(t, 1)
	from.start()
	to.start()
	for i := range mirrors {
		from.runOnce(fmt.Sprint("topic create s.t", i))
		to.runOnce(fmt.Sprintf("mirror create m%d --from %s --topics s.t%d --rate 20MB", i, from.kafka[0], i))
	}
	to.fleet[0].stop()
	for i := range mirrors {
		send, _ := iggyClients(from, 0, fmt.Sprint("t", i), 0)
		for _, size := range []int{100, 60e6, 100} {
			from.check(send(incompressible(size)))
		}
	}
	to.shrink()
	for i := range mirrors {
		to.awaitOutput(fmt.Sprint("mirror status m", i), "is stopped", "at offset 1,", "has 60000", "916 MiB of memory")
	}
	to.mustAllHaveSurvived()
}

// A node compacts the largest batch that it takes, and a larger one.
func TestCompactionOfALargerNode(t *testing.T) {
	testenv.Long(t)
	r := newNodeWithStore(t)
	k, err := kgo.NewClient(kgo.SeedBrokers(r.kafka...), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(64<<20), kgo.ManualFlushing())
	r.check(err)
	defer k.Close()
	for topic, keys := range map[string]int{"s.own": 16, "s.large": 60} {
		r.runOnce("topic create " + topic + " --set segment.ms=1000")
		for _, n := range []int{1, keys, 1} { // The first is sent alone, while the client connects.
			for i := range n {
				k.Produce(t.Context(), &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: noise()[i*500_000:][:1e6]}, nil)
			}
			r.check(k.Flush(t.Context()))
		}
	}
	r.shrink()
	awaitMessages := func(topic string, want int) {
		c := r.dial(0)
		until(t, topic+" is compacted", func() bool {
			r.mustAllRun()
			got, err := c.Topic(t.Context(), loadStream, galgo.NamedID(topic))
			return err == nil && int(got.MessagesCount) == want
		})
	}
	r.runOnce("topic update s.own --set cleanup.policy=compact")
	awaitMessages("own", 16)
	r.runOnce("topic update s.large --set cleanup.policy=compact")
	awaitMessages("large", 60)
	r.mustAllHaveSurvived()
}

// A node runs its jobs at once, each on more data than it has memory.
func TestJobsInLittleMemory(t *testing.T) {
	testenv.Long(t)
	l := sizedLoad{size: 1e6, producers: 10, each: 30, consumers: 30}
	from, r := newSmallNodes(t, 1), newNodeWithStore(t)
	from.start()
	r.shrink()
	mirrored := sizedLoad{size: l.size + 1, producers: l.producers, each: l.each, consumers: l.producers}
	from.fillWith(mirrored)
	r.fillWith(l)
	r.runOnce("backup create")
	r.runOnce("mirror create m --from " + from.kafka[0] + " --topics s." + mirrored.topic())
	r.runOnce("restore --topic s."+l.topic()+" --as copy", "topic update s."+l.topic()+" --set segment.ms=1000 --local-retention 1s", "backup create")
	r.moveTo(true, l.topic())
	r.readAll(l, iggyClients)
	r.eventually(0, "topic get s."+mirrored.topic(), "") // The mirror adds no topic to a stream during a restore there.
	r.readAll(mirrored, iggyClients)
	r.readAll(sizedLoad{l.size, l.producers, l.each, l.producers}, func(r *smallNodes, node int, _ string, partition int) (func([]byte) error, func(int) ([]int, error)) {
		return iggyClients(r, node, "copy", partition)
	})
	r.mustAllHaveSurvived()
}
