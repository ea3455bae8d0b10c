//go:build linux

package test

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"galgo/client"
)

// defaultLog restores the default size of the write-ahead log, which is small in the other tests.
var defaultLog = []string{"GALGO_WAL_FILE_SIZE=64 MiB", "GALGO_WAL_LIMIT=512 MiB"}

// BenchmarkIdleCluster measures three nodes whose partitions each have one message. It reports:
//
//   - %core: the CPU time of the busiest idle node, over a minute, so that every periodic job is included.
//   - MiB: the most resident memory of a node at the end of that minute.
//   - s-failover: from the kill of one node until the others can read all partitions again.
//   - s-restart: from the start of that node until it can read all partitions.
//   - s-stop: until all nodes have stopped, with a checkpoint that creates the files of every partition.
//   - s-start: from the start of all nodes until they can read all partitions, with nothing in the page cache.
func BenchmarkIdleCluster(b *testing.B) {
	for _, partitions := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint("partitions=", partitions), func(b *testing.B) {
			for b.Loop() {
				measureIdleCluster(b, partitions)
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

func measureIdleCluster(b *testing.B, partitions int) {
	f := newFleet(b, 3, append(defaultLog, "GALGO_SHUTDOWN_TIMEOUT=15m")...) // The start follows a complete checkpoint at every size.
	report := func(n float64, unit string) {
		b.ReportMetric(n, unit)
		b.Logf("%.2f %s", n, unit) // A large cluster takes minutes.
	}
	timed := func(unit string, do func()) {
		began := time.Now()
		do()
		report(time.Since(began).Seconds(), unit)
	}
	f.start()
	c := f.dial(0)
	timed("s-create", func() { createPartitions(b, c, partitions) })
	timed("s-fill", func() { sendToEvery(b, c, partitions, 1) })
	c.Close()

	report(slices.Max(idle(b, time.Minute, f[0].cmd, f[1].cmd, f[2].cmd)), "%core")
	memory := 0
	for _, s := range f {
		memory = max(memory, s.procNumber("status", "VmRSS:"))
	}
	report(float64(memory>>10), "MiB")

	survivors := []*client.Client{f[0].dial(), f[1].dial()}
	timed("s-failover", func() { f[2].kill(); awaitReadable(b, partitions, 2, survivors...) })
	timed("s-restart", func() { f[2].start(); awaitReadable(b, partitions, -1, f[2].dial()) })
	timed("s-stop", func() {
		var stopping sync.WaitGroup
		for _, s := range f {
			stopping.Go(func() { s.stop() })
		}
		stopping.Wait()
	})
	emptySystemCaches(b)
	timed("s-start", func() { f.start(); awaitReadable(b, partitions, -1, f[0].dial(), f[1].dial(), f[2].dial()) })
	for _, s := range f {
		s.kill()
	}
}

// emptySystemCaches empties the caches of the file system, as a reboot does. Otherwise the system may have evicted the
// directories of a large cluster and kept those of a small one, and the times of their starts could not be compared.
func emptySystemCaches(b *testing.B) {
	syscall.Sync()
	if err := os.WriteFile("/proc/sys/vm/drop_caches", []byte("3"), 0); err != nil {
		b.Logf("the start depends on what is cached; run as root to empty the caches: %v", err)
	}
}

// awaitReadable waits until the nodes of the clients can read all partitions, and none has the given primary. Listing
// the partitions takes CPU time from the nodes, so the pauses in between grow with their number.
func awaitReadable(b *testing.B, partitions, failed int, clients ...*client.Client) {
	unready := func(g client.GroupStatus) bool { return g.Flags&client.GroupReadable == 0 || int(g.Leader) == failed }
	for _, c := range clients {
		for {
			node, err := c.Groups(b.Context())
			if err == nil && len(node.Groups) > partitions && !slices.ContainsFunc(node.Groups, unready) {
				break
			}
			time.Sleep(time.Duration(partitions) * 10 * time.Microsecond)
		}
	}
}
