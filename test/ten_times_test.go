//go:build linux

package test

import (
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// BenchmarkTenTimes gives one node a job, and another one ten times that job. It reports how many times as much that takes
// of time, of the node's CPU time, of its peak memory, and of time for the start after a kill.
//
// The small job is the mean of ten nodes, whose files stay. A single one would be over within the noise of the machine,
// and would fit into recently used pages of memory, which are several times faster on a virtual machine.
func BenchmarkTenTimes(b *testing.B) {
	for _, job := range []struct {
		name string
		size int
		run  func(b *testing.B, s *server, size int)
	}{{"partitions", 2000, fillPartitions}, {"connections", 500, openConnections}, {"MiB", 300, storeAndRead}} {
		measure := func(b *testing.B, size int) (figures [4]float64) {
			s := newServer(b, defaultLog...)
			s.start()
			cpu, began := cpuTime(b, s.cmd), time.Now()
			job.run(b, s, size)
			figures[0], figures[1], figures[2] = time.Since(began).Seconds(), (cpuTime(b, s.cmd) - cpu).Seconds(), float64(peakMemory(s.cmd.Process.Pid)>>20)
			s.kill()
			began = time.Now()
			s.start()
			figures[3] = time.Since(began).Seconds()
			s.kill()
			return figures
		}
		mean := func(b *testing.B, size, runs int) (figures [4]float64) {
			for range runs {
				for i, v := range measure(b, size) {
					figures[i] += v / float64(runs)
				}
			}
			b.Logf("%d %s: %.2f s, %.2f s of CPU, %.0f MiB, a start of %.2f s", size, job.name, figures[0], figures[1], figures[2], figures[3])
			return figures
		}
		b.Run(job.name, func(b *testing.B) {
			for b.Loop() {
				small, large := mean(b, job.size, 10), mean(b, 10*job.size, 1)
				for i, unit := range []string{"x-time", "x-CPU", "x-memory", "x-start"} {
					b.ReportMetric(large[i]/small[i], unit)
				}
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

func fillPartitions(b *testing.B, s *server, partitions int) {
	c := s.dial()
	defer c.Close()
	createPartitions(b, c, partitions)
	sendToEvery(b, c, partitions, 1)
}

// openConnections keeps all connections open, and sends ten messages for each.
func openConnections(b *testing.B, s *server, connections int) {
	admin := s.dial()
	defer admin.Close()
	stream, topic := createTopic(b, admin, 1)
	token, err := admin.CreateToken(b.Context(), "t", 0)
	check(b, err)
	var all []*client.Client
	for range connections {
		c, err := client.Dial(b.Context(), s.address, client.WithToken(token))
		check(b, err)
		defer c.Close()
		all = append(all, c)
	}
	spread(b, 10*connections*batchSize, connections, func(i int) func() error {
		return func() error {
			_, err := all[i].SendMessages(b.Context(), stream, topic, galgo.ToPartition(0), messagesOf(1))
			return err
		}
	})
}

// storeAndRead reads from the disk. Otherwise the small job would read from the page cache, and the large one might not.
func storeAndRead(b *testing.B, s *server, mebibytes int) {
	c := s.dial()
	defer c.Close()
	stream, topic := createTopic(b, c, 1)
	messages := make([]galgo.Message, 1024)
	for i := range messages {
		messages[i].Payload = testenv.Noise(1024)
	}
	for range mebibytes {
		_, err := c.SendMessages(b.Context(), stream, topic, galgo.ToPartition(0), messages)
		check(b, err)
	}
	dropCaches(b, []*server{s})
	for next := 0; next < mebibytes*len(messages); {
		polled, err := c.Poll(b.Context(), client.PollRequest{Stream: stream, Topic: topic, Strategy: galgo.FromOffset(uint64(next)), Count: 1024})
		check(b, err)
		next += polled.Len()
	}
}
