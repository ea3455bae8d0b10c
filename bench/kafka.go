package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/freeport"
)

// kafkaJars is the directory in -bin with the Maven packages of Apache Kafka 4.
const kafkaJars = "kafka"

// Kafka's own load generator: its name in a job, and its Java class.
const (
	perfTest      = "kafka-producer-perf-test"
	perfTestClass = "org.apache.kafka.tools.ProducerPerformance"
)

// The number of 1 KiB records in a full batch, with the defaults of franz-go and of the Java
// client. Both clients have 5 batches in flight.
const (
	kgoBatch  = 966 // 1 MB
	javaBatch = 15  // 16 KiB
)

func kafkaStages() []stage {
	const own, apache = "galgo's own client", "Kafka with flush.messages=1"
	large, small := sends(1, 5, kgoBatch, 800_000, false), sends(1, 5, javaBatch, 150_000, false)
	java := sends(1, 5, javaBatch, 1_000_000, false) // enough to amortize the start of the tool's JVM
	java.tool = perfTest
	return []stage{{
		name: "a Kafka client beside galgo's", ours: galgoForKafka(1), theirs: galgoNodes(1), warm: large, warmed: large,
		rows: []row{
			{id: "K1", what: "kgo produces 1 KiB in its default batches of 1 MB, one node, synced", beside: own, must: 0.5, target: 0.8, ours: large, theirs: []job{large}},
			{id: "K2", what: "the load of K1 in Java's default batches of 16 KiB", beside: own, must: 0.5, target: 0.8, ours: small, theirs: []job{small}},
		},
	}, {
		// Many small requests warm up Java's JIT compiler before the measurement.
		name: "beside Apache Kafka", ours: galgoForKafka(1), theirs: kafkaNodes(1, kafkaSynced), warm: large, warmed: small.scaled(2), needs: []string{kafkaJars},
		rows: []row{
			{id: "K3", what: "the load of K1", beside: apache, must: 3, target: 3, ours: large, theirs: []job{large}},
			{id: "K4", what: "the load of K2", beside: apache, must: 3, target: 3, ours: small, theirs: []job{small}},
			{id: "K5", what: "kgo fetches what K1 has stored", beside: "Kafka", target: 1, ours: reads(large.count), theirs: []job{reads(large.count)}},
			{id: "K6", what: "kafka-producer-perf-test, 1 KiB in its default batches", beside: apache, must: 3, target: 3, ours: java, theirs: []job{java}},
		},
	}, {
		name: "Kafka's own tool beside galgo's", ours: galgoForKafka(1), theirs: galgoNodes(1), warm: large, warmed: large, needs: []string{kafkaJars},
		rows: []row{{id: "K7", what: "the load of K6", beside: own, must: 0.5, target: 0.8, ours: java, theirs: []job{java}}},
	}}
}

// kafkaServer is any server or cluster under the load of a Kafka client in this process.
type kafkaServer struct {
	all       []*process
	addresses []string
	tls       *tls.Config // of its clients; nil for none
	jars      string      // the class path
	topics    int
	stored    stored
}

func galgoForKafka(n int, more ...string) starter {
	return func(ctx context.Context, o *options, dir string) (system, error) {
		ports, err := freeport.Take(n)
		if err != nil {
			return nil, err
		}
		k := &kafkaServer{jars: classPath(o)}
		settings := []string{"IGGY_KAFKA_ENABLED=true", "GALGO_KAFKA_ADDRESS=" + freeport.Loopback(ports[0]), "GALGO_KAFKA_ANONYMOUS_USER=iggy"}
		for i, port := range ports {
			if k.addresses = append(k.addresses, freeport.Loopback(port)); n > 1 {
				settings = append(settings, fmt.Sprintf("GALGO_CLUSTER_NODES_%d_PORTS_KAFKA=%d", i, port))
			}
		}
		g, err := galgoNodes(n, append(settings, more...)...)(ctx, o, dir)
		if err != nil {
			return nil, err
		}
		k.all = g.servers()
		return k, nil
	}
}

func classPath(o *options) string { return filepath.Join(o.bin, kafkaJars, "*") }

const kafkaSettings = `process.roles=broker,controller
node.id=%d
listeners=PLAINTEXT://%s,CONTROLLER://%s
controller.listener.names=CONTROLLER
controller.quorum.voters=%s
log.dirs=%s
offsets.topic.replication.factor=%d
%s`

// kafkaSynced makes Kafka sync each batch, and use the operating system's default socket buffer sizes, as galgo does.
const kafkaSynced = `log.flush.interval.messages=1
socket.receive.buffer.bytes=-1
socket.send.buffer.bytes=-1
`

// kafkaNodes starts n nodes in KRaft mode, with the heap of Kafka's own start script and some more settings.
func kafkaNodes(n int, more string) starter {
	return func(ctx context.Context, o *options, dir string) (system, error) {
		k := &kafkaServer{jars: classPath(o)}
		err := k.start(ctx, dir, n, more)
		if err != nil {
			k.stop()
		}
		return k, err
	}
}

func (k *kafkaServer) start(ctx context.Context, dir string, n int, more string) error {
	ports, err := freeport.Take(2 * n)
	if err != nil {
		return err
	}
	var voters []string
	for i := range n {
		k.addresses, voters = append(k.addresses, freeport.Loopback(ports[i])), append(voters, fmt.Sprint(i, "@", freeport.Loopback(ports[n+i])))
	}
	for i, address := range k.addresses {
		name := fmt.Sprint("kafka", i)
		file := filepath.Join(dir, name+".properties")
		settings := fmt.Appendf(nil, kafkaSettings, i, address, freeport.Loopback(ports[n+i]), strings.Join(voters, ","), filepath.Join(dir, name), n, more)
		if err := os.WriteFile(file, settings, 0o600); err != nil {
			return err
		}
		if _, _, err := tool(ctx, nil, "java", "-cp", k.jars, "kafka.tools.StorageTool", "format", "-t", "Z2FsZ28tYmVuY2gta2Fma2", "-c", file); err != nil {
			return err
		}
		p, err := launch(dir, name, nil, "java", "-Xms1G", "-Xmx1G", "-XX:+UseG1GC", "-cp", k.jars, "kafka.Kafka", file)
		if err != nil {
			return err
		}
		k.all = append(k.all, p)
	}
	for i, p := range k.all {
		if err := p.awaitPort(ctx, k.addresses[i]); err != nil {
			return err
		}
	}
	return nil
}

func (k *kafkaServer) servers() []*process { return k.all }

func (k *kafkaServer) stop() {
	for _, p := range k.all {
		p.kill()
	}
}

func (k *kafkaServer) prepare(ctx context.Context, j job) (err error) {
	if j.kind == consume && k.stored.count < j.count {
		_, err = k.run(ctx, sends(1, 5, kgoBatch, j.count, false))
	}
	return err
}

func (k *kafkaServer) run(ctx context.Context, j job) (load, error) {
	if j.tool == perfTest {
		return k.runPerfTest(ctx, j)
	}
	work := k.produce
	if j.kind == consume {
		work = k.fetch
	}
	took, err := work(ctx, j)
	return load{rate: float64(j.count) / took.Seconds(), bytes: float64(j.count) * messageSize}, err
}

// produce sends into a new topic of one partition: idempotent, with acks from all, without compression.
func (k *kafkaServer) produce(ctx context.Context, j job) (time.Duration, error) {
	k.topics++
	topic := fmt.Sprint("t", k.topics)
	options := []kgo.Opt{
		kgo.SeedBrokers(k.addresses...), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100 * time.Millisecond),
	}
	if j.batch == javaBatch {
		options = append(options, kgo.ProducerBatchMaxBytes(16<<10))
	} else {
		k.stored = stored{topic: topic, count: j.count}
	}
	c, err := kgo.NewClient(options...)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	if _, err := kadm.NewClient(c).CreateTopic(ctx, 1, 1, nil, topic); err != nil {
		return 0, err
	}
	value := make([]byte, messageSize)
	rand.Read(value)
	if err := c.ProduceSync(ctx, kgo.SliceRecord(value)).FirstErr(); err != nil { // it waits for leader and producer id
		return 0, err
	}
	all, start := kgo.AbortingFirstErrPromise(c), time.Now()
	for range j.count {
		c.Produce(ctx, kgo.SliceRecord(value), all.Promise())
	}
	err = errors.Join(c.Flush(ctx), all.Err())
	return time.Since(start), err
}

// runPerfTest runs the tool against a new topic, which the server creates automatically. All its settings are Java's defaults.
func (k *kafkaServer) runPerfTest(ctx context.Context, j job) (load, error) {
	k.topics++
	out, cpu, err := tool(ctx, nil, "java", "-Xmx512M", "-cp", k.jars, perfTestClass, "--topic", fmt.Sprint("t", k.topics), "--num-records", fmt.Sprint(j.count),
		"--record-size", fmt.Sprint(messageSize), "--throughput", "-1", "--producer-props", "bootstrap.servers="+k.addresses[0])
	if err != nil {
		return load{}, err
	}
	rate, err := parsePerfTest(out, j.count)
	return load{rate: rate, bytes: float64(j.count) * messageSize, cpu: cpu}, err
}

// parsePerfTest reads the total, which is the last line. The tool exits with status 0 even if sends failed.
func parsePerfTest(out string, want int) (rate float64, err error) {
	out = strings.TrimSpace(out)
	total, sent := out[strings.LastIndexByte(out, '\n')+1:], 0
	if _, err := fmt.Sscanf(total, "%d records sent, %f records/sec", &sent, &rate); err != nil || sent != want {
		return 0, fmt.Errorf("kafka-producer-perf-test should have sent %d records, but its last line is %q", want, total)
	}
	return rate, nil
}

func (k *kafkaServer) fetch(ctx context.Context, j job) (time.Duration, error) {
	c, err := kgo.NewClient(kgo.SeedBrokers(k.addresses...), kgo.ConsumeTopics(k.stored.topic))
	if err != nil {
		return 0, err
	}
	defer c.Close()
	start := time.Now()
	for n := 0; n < j.count && err == nil; {
		fetches := c.PollFetches(ctx)
		n, err = n+fetches.NumRecords(), fetches.Err()
	}
	return time.Since(start), err
}
