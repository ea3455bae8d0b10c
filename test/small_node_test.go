//go:build linux

package test

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/subprocess"
	"galgo/internal/testutil/testenv"
)

// smallNodes have their default sizes, and take large requests over HTTP too.
type smallNodes struct {
	*release
	memory int // bytes that each node counts as its own
	http   []string
	token  string // see httpToken
}

func newSmallNodes(t *testing.T, size int) *smallNodes {
	r := &smallNodes{release: newRelease(t, size)}
	env := []string{"GALGO_SYSTEM_SHARDS=1", "GALGO_KAFKA_ANONYMOUS_USER=iggy", "GALGO_HTTP_ENABLED=true", "GALGO_HTTP_MAX_REQUEST_SIZE=64MiB"}
	for i := range size {
		r.http = append(r.http, freeAddress(t))
		if size > 1 {
			env = append(env, subprocess.MemberSetting(i, "PORTS_HTTP")+portOf(r.http[i]))
		}
	}
	for i, s := range r.fleet {
		s.env, s.unset = append(append(s.env, env...), "GALGO_HTTP_ADDRESS="+r.http[i]), "GALGO_WAL_"
	}
	return r
}

func (r *smallNodes) mustAllRun() {
	r.t.Helper()
	for _, s := range r.fleet {
		if s.cmd != nil {
			s.mustRun()
		}
	}
}

// Nodes with little memory live through loads that are far larger than it, and start again.
func TestLoadsInLittleMemory(t *testing.T) {
	testenv.Long(t)
	loads := map[string]func(*smallNodes){
		"queue":      func(r *smallNodes) { growQueue(r.release, 2) },
		"queues":     createManyQueues,
		"readers":    func(r *smallNodes) { readSlowly(r.release) },
		"producers":  func(r *smallNodes) { produceInAllSizes(r.release) },
		"kafka":      exchangeLargeMessages(kafkaClients(kgo.NoCompression()), incompressible),
		"compressed": exchangeLargeMessages(kafkaClients(kgo.ZstdCompression()), zeros),
		"iggy":       exchangeLargeMessages(iggyClients, incompressible),
		"partitions": sendOnceToEach,
		"http":       exchangeLargeMessages(httpClients, incompressible),
	}
	for _, c := range []struct {
		nodes, mebibytes int
		by               string
	}{{1, 256, "cgroup"}, {1, 512, "cgroup"}, {3, 256, "cgroup"}, {3, 512, "cgroup"}, {1, 256, "ulimit"}} {
		for name, load := range loads {
			t.Run(fmt.Sprintf("%s/%dx%dMiB-%s", name, c.nodes, c.mebibytes, c.by), func(t *testing.T) {
				r := newSmallNodes(t, c.nodes)
				r.memory = c.mebibytes << 20
				for _, s := range r.fleet {
					if c.by == "ulimit" {
						s.runAfter(t, fmt.Sprint("ulimit -d ", r.memory>>10), shippedBinary(t))
						r.memory = (r.memory - 64<<20) / 4 * 3
					} else {
						s.limitMemory(t, shippedBinary(t), r.memory)
					}
				}
				r.start()
				defer func() {
					for _, s := range r.fleet {
						if t.Failed() && s.cmd != nil && peakMemory(s.cmd.Process.Pid) == 0 {
							t.Errorf("the node at %s has died", s.address)
						}
					}
				}()
				load(r)
				for _, s := range r.fleet {
					s.mustRun()
					t.Logf("at most %d MiB were resident", peakMemory(s.cmd.Process.Pid)>>20)
					s.kill()
				}
				r.start()
				r.eventually(0, "topic delete s.t --yes", "")
				for _, s := range r.fleet {
					s.mustHaveSurvived(nil)
				}
			})
		}
	}
}

// A node with ample memory lets its queues grow as far as 0.5.0 did on any node. With TEST_EARLIER_RELEASE, that fills them.
func TestStartWithQueuesOfALargerNode(t *testing.T) {
	testenv.Long(t)
	r := newRelease(t, 1)
	s := r.fleet[0]
	s.env = append(s.env, "GALGO_SYSTEM_SHARDS=1", "GALGO_KAFKA_ANONYMOUS_USER=iggy")
	s.binary, s.unset = earlierRelease, "GALGO_WAL_"
	r.start()
	growQueue(r, 1) // Most keys fit if none has a waiting job, and their index is the largest part.
	s.stop()
	s.limitMemory(t, shippedBinary(t), 512<<20)
	r.start()
	r.eventually(0, "produce s.t job", "")
	s.mustHaveSurvived(nil) // It takes a checkpoint as it stops.
	r.start()
	r.eventually(0, "topic delete s.t --yes", "")
	s.mustHaveSurvived(nil)
}

// growQueue leaves a dead letter for ever more keys, and their other jobs waiting, until the queue begins no new jobs.
func growQueue(r *release, jobsPerKey int) {
	const keys, reason = 50_000, "the payment provider has declined the card, and gives no reason for order "
	ctx, c := r.t.Context(), r.dial(0)
	r.eventually(0, "topic create s.t", "")
	r.eventually(0, "queue create s.t q --ordered --dead-letter-stops-key", "")
	k, err := kgo.NewClient(kgo.SeedBrokers(r.kafka...), kgo.DefaultProduceTopic("s.t"))
	r.check(err)
	defer k.Close()
	isFull := func() bool {
		out, _ := r.run(0, "cluster status --output json")
		return strings.Contains(out, `"queue_full"`)
	}
	for round := 0; ; round++ {
		var records []*kgo.Record
		for i := range jobsPerKey * keys {
			records = append(records, kgo.KeyStringRecord(fmt.Sprint(round, "-", i%keys), "job"))
		}
		r.check(k.ProduceSync(ctx, records...).FirstErr())
		for left := keys; left > 0; {
			jobs, err := c.Queue("s.t", "q").Receive(ctx, client.ReceiveOptions{Max: 5000, Wait: time.Second, Lease: time.Hour})
			r.check(err)
			if len(jobs) == 0 && isFull() {
				r.t.Logf("the queue has stopped at %d keys", (round+1)*keys-left)
				return
			}
			acks := client.AckAll(jobs, client.AckReject)
			for i := range acks {
				acks[i].Reason = fmt.Sprint(reason, i)
			}
			r.check(c.Queue("s.t", "q").Acknowledge(ctx, acks))
			left -= len(jobs)
		}
	}
}

// createManyQueues creates ordered queues on a backlog until the node refuses one, and then has a worker at the last.
func createManyQueues(r *smallNodes) {
	const partitions, jobs = 100, 400_000
	ctx, c := r.t.Context(), r.dial(0)
	r.eventually(0, fmt.Sprint("topic create s.t --partitions ", partitions), "")
	k, err := kgo.NewClient(kgo.SeedBrokers(r.kafka...), kgo.DefaultProduceTopic("s.t"))
	r.check(err)
	defer k.Close()
	records := make([]*kgo.Record, jobs)
	for i := range records {
		records[i] = kgo.KeyStringRecord(fmt.Sprint(i), "job")
	}
	r.check(k.ProduceSync(ctx, records...).FirstErr())
	queues := 0
	for ; ; queues++ {
		out, status := r.run(0, fmt.Sprintf("queue create s.t q%d --ordered", queues))
		if status != 0 && strings.Contains(out, "queue_partitions") {
			break
		}
		if status != 0 {
			r.t.Fatal(out)
		}
	}
	r.t.Logf("the node has taken %d queues", queues)
	r.eventually(0, fmt.Sprintf("queue jobs s.t q%d --count 1", queues-1), "") // It waits for the scans ahead.
	last := c.Queue("s.t", fmt.Sprint("q", queues-1))
	for left := 10_000; left > 0; {
		got, err := last.Receive(ctx, client.ReceiveOptions{Max: 500, Wait: time.Second})
		r.check(err)
		r.check(last.Acknowledge(ctx, client.AckAll(got, client.AckAccept)))
		left -= len(got)
	}
}

// sendOnceToEach leaves a large batch at the end of many logs, whose commit a node does not know at its next start.
func sendOnceToEach(r *smallNodes) {
	const partitions = 64
	c := r.dial(0)
	createTopic(r.t, c, partitions)
	for p := range uint32(partitions) {
		_, err := c.SendMessages(r.t.Context(), loadStream, loadTopic, galgo.ToPartition(p), []galgo.Message{{Payload: noise()[:5e6]}})
		r.check(err)
	}
	for _, s := range r.fleet {
		s.kill()
	}
	r.start()
	for _, s := range r.fleet {
		at := s.dial()
		for p := range uint32(partitions) {
			until(r.t, "the node has the batch", func() bool { r.mustAllRun(); return count(r.t, at, loadStream, loadTopic, p) == 1 })
		}
	}
}

// produceInAllSizes has Kafka's producers send small batches, and Iggy's large ones, all at once.
func produceInAllSizes(r *release) {
	const partitions = 32
	createTopic(r.t, r.dial(0), partitions)
	var sending errgroup.Group
	for i := range 100 {
		k, err := kgo.NewClient(kgo.SeedBrokers(r.kafka...), kgo.DefaultProduceTopic("s.t"), kgo.ProducerBatchCompression(kgo.NoCompression()))
		r.check(err)
		defer k.Close()
		sending.Go(func() (err error) {
			size, count := 1000, 200
			if i%3 == 0 {
				size, count = 900_000, 8
			}
			for ; count > 0 && err == nil; count-- {
				err = k.ProduceSync(r.t.Context(), kgo.SliceRecord(noise()[count*1000:][:size])).FirstErr()
			}
			return err
		})
	}
	for p := range uint32(partitions) {
		c := r.dial(int(p) % len(r.fleet))
		sending.Go(func() error {
			_, err := c.SendMessages(r.t.Context(), loadStream, loadTopic, galgo.ToPartition(p), []galgo.Message{{Payload: noise()[:5e6]}})
			return cmp.Or(err, sendMebibytes(r.t, c, p, 6))
		})
	}
	r.check(sending.Wait())
}

// readSlowly has many of Kafka's consumers fetch a backlog with the usual sizes, over a slow network.
func readSlowly(r *release) {
	const partitions, readers, piece = 8, 2000, 16 << 10
	c := r.dial(0)
	createTopic(r.t, c, partitions)
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Version, fetch.MaxBytes, fetch.MinBytes, fetch.MaxWaitMillis = 12, 50<<20, 1, 500
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "s.t"}}
	for p := range uint32(partitions) {
		for range 20 {
			batch := make([]galgo.Message, 1000)
			for i := range batch {
				batch[i].Payload = noise()[i*1000:][:1000]
			}
			_, err := c.SendMessages(r.t.Context(), loadStream, loadTopic, galgo.ToPartition(p), batch)
			r.check(err)
		}
		from := kmsg.NewFetchRequestTopicPartition()
		from.Partition, from.PartitionMaxBytes = int32(p), 1<<20
		fetch.Topics[0].Partitions = append(fetch.Topics[0].Partitions, from)
	}
	request := kmsg.NewRequestFormatter().AppendRequest(nil, fetch, 1)
	var reading errgroup.Group
	for range readers {
		reading.Go(func() error {
			conn, err := net.Dial("tcp", r.kafka[0])
			if err != nil {
				return err
			}
			defer conn.Close()
			conn.(*net.TCPConn).SetReadBuffer(piece)
			conn.Write(request)
			// The server may shorten a response, or end a connection that is too slow.
			for got := int64(0); got < 20*piece; time.Sleep(time.Second / 2) {
				conn.SetReadDeadline(time.Now().Add(5 * time.Second))
				n, err := io.CopyN(io.Discard, conn, piece)
				if got += n; err != nil {
					break
				}
			}
			return nil
		})
	}
	r.check(reading.Wait())
	out, status := r.run(0, "produce s.t served")
	if status != 0 {
		r.t.Fatal(out)
	}
}
