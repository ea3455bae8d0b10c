//go:build linux

package test

import (
	"cmp"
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

	"golang.org/x/sys/unix"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/testutil/testenv"
)

// busyCluster is three nodes with a topic, and a producer of single messages that never pauses for long.
// The producer is connected to node 0, and node 2 is the one that falls behind.
type busyCluster struct {
	fleet
	t          testing.TB
	admin      *client.Client
	partitions uint32
	stop       func()

	mu        sync.Mutex
	latencies []time.Duration
}

const busyMessage = 1000 // bytes

func newBusyCluster(t testing.TB, partitions uint32, env ...string) *busyCluster {
	b := &busyCluster{fleet: newFleet(t, 3, append(env[:len(env):len(env)], anyDisk)...), t: t, partitions: partitions}
	b.start()
	b.admin = b.dial(0)
	const most = 1000 // of one request
	createTopic(t, b.admin, min(partitions, most))
	for have := uint32(most); have < partitions; have += most {
		if err := b.admin.CreatePartitions(t.Context(), loadStream, loadTopic, min(partitions-have, most)); err != nil {
			t.Fatal(err)
		}
	}
	return b
}

// fill adds about size bytes, evenly to all partitions.
func (b *busyCluster) fill(size uint64) {
	const senders = 8
	messages := make([]galgo.Message, min(max(size/uint64(b.partitions)/busyMessage, 1), 500))
	for i := range messages {
		messages[i].Payload = testenv.Noise(busyMessage)
	}
	var all sync.WaitGroup
	for first := range uint64(senders) {
		c := b.dial(0)
		all.Go(func() {
			for n := first; n < size/uint64(len(messages)*busyMessage); n += senders {
				if _, err := c.SendMessages(b.t.Context(), loadStream, loadTopic, galgo.ToPartition(uint32(n)%b.partitions), slices.Clone(messages)); err != nil {
					b.t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
}

// produce sends up to perSecond messages a second to partition 0, until stop is called.
func (b *busyCluster) produce(perSecond int) {
	const senders = 16
	ctx, cancel := context.WithCancel(context.Background())
	ticker := time.NewTicker(time.Second / time.Duration(perSecond))
	var all sync.WaitGroup
	for range senders {
		c := b.dial(0)
		all.Go(func() {
			for ; ctx.Err() == nil; <-ticker.C {
				began := time.Now()
				if _, err := c.SendMessages(context.Background(), loadStream, loadTopic, galgo.ToPartition(0), []galgo.Message{{Payload: testenv.Noise(busyMessage)}}); err != nil {
					b.t.Error(err)
					return
				}
				b.mu.Lock()
				b.latencies = append(b.latencies, time.Since(began))
				b.mu.Unlock()
			}
		})
	}
	b.stop = func() { cancel(); all.Wait(); ticker.Stop() }
	b.t.Cleanup(b.stop)
}

// takeLatencies returns the sorted latencies of the sends since the last call.
func (b *busyCluster) takeLatencies() []time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := b.latencies
	b.latencies = nil
	slices.Sort(all)
	return all
}

// loseDisk kills node 2 and empties its directory. Its next start replaces the disk.
func (b *busyCluster) loseDisk() {
	s := b.fleet[2]
	s.kill()
	if err := os.RemoveAll(s.dir); err != nil {
		b.t.Fatal(err)
	}
	s.args = []string{"--replace"}
}

// caughtUp reports whether node 2 serves every group, and has applied what node 0 had a moment ago.
func (b *busyCluster) caughtUp(at *client.Client) bool {
	want, err := b.admin.Groups(b.t.Context())
	if err != nil {
		return false
	}
	time.Sleep(100 * time.Millisecond)
	got, err := at.Groups(b.t.Context())
	return err == nil && slices.EqualFunc(got.Groups, want.Groups, func(got, want client.GroupStatus) bool {
		return got.CommitMin >= want.CommitMin && got.Flags&(client.GroupReadable|client.GroupTransferring) == client.GroupReadable
	})
}

// bytesWritten returns the bytes that the process has written, to files and sockets.
func (s *server) bytesWritten() (n uint64) {
	counters, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", s.cmd.Process.Pid))
	_, field, _ := strings.Cut(string(counters), "wchar:")
	fmt.Sscan(field, &n)
	return n
}

// smallLogs makes the nodes release their logs after little load.
var smallLogs = []string{"GALGO_WAL_FILE_SIZE=1 MiB", "GALGO_WAL_LIMIT=2 MiB"}

// A node with a new disk catches up while a producer goes on, and writes the old messages once. After
// a long absence, and after it has fallen behind while running, it fetches only what it has missed.
func TestNodeCatchesUpUnderLoad(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const size, missed = 64 << 20, 8 << 20
	b := newBusyCluster(t, 1, smallLogs...)
	s := b.fleet[2]
	catchUp := func(resume func(), most uint64) {
		t.Helper()
		resume()
		at, sent := s.dial(), 0
		until(t, "the node has caught up", func() bool {
			done := b.caughtUp(at)
			sent += len(b.takeLatencies())
			const logs = 16 << 20 // New log files are filled with zeros.
			if got, fresh := s.bytesWritten(), uint64(sent)*busyMessage; got > most+logs+6*fresh {
				t.Fatalf("the node has written %d bytes, want at most %d and those of %d new messages", got, most, sent)
			}
			return done
		})
	}
	b.fill(size)
	b.loseDisk()
	b.produce(3000)
	catchUp(s.start, size*11/10)

	s.args = nil
	s.stop()
	b.fill(missed)
	catchUp(s.start, 2*missed*11/10) // The rest of a segment is written twice.

	s.cmd.Process.Signal(syscall.SIGSTOP)
	b.fill(missed)
	catchUp(func() { s.cmd.Process.Signal(syscall.SIGCONT) }, s.bytesWritten()+3*missed) // Some arrive from socket buffers, through the log.
	b.stop()
	b.killAndVerify(t)
}

// An operator sees a transfer, and changes its rate. The node forwards sends meanwhile. The transfer goes
// on where it was after a restart of the node, and after the loss of either source.
func TestTransferIsThrottledAndResumed(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const size = 32 << 20
	b := newBusyCluster(t, 1, append(smallLogs, "GALGO_CLUSTER_TRANSFER_RATE=4 MiB")...)
	b.fill(size)
	b.loseDisk()
	s := b.fleet[2]
	s.start()
	s.args = nil
	cli := func(args ...string) (string, int) {
		return run(t, nil, append(args, "--tcp-server-address", b.fleet[0].address, "-u", "iggy", "-p", "iggy")...)
	}
	var seen client.NodeTransfers
	await := func(what string, holds func() bool) {
		at := s.dial()
		until(t, what, func() bool {
			var err error
			seen, err = at.Transfers().Status(t.Context())
			return err == nil && holds()
		})
	}
	await("the transfer has a rate", func() bool { return seen.SecondsLeft > 0 })
	if out, status := cli("cluster", "transfer-rate", "1kB"); status != 0 || strings.Count(out, "1.0 kB/s") != 3 {
		t.Errorf("status %d:\n%s", status, out)
	}
	if out, status := cli("cluster", "status"); status != 1 || !strings.Contains(out, "n2: catching up in 1 partition: ") || !strings.Contains(out, " to go") {
		t.Errorf("status %d:\n%s", status, out)
	}
	if _, err := s.dial().SendMessages(t.Context(), loadStream, loadTopic, galgo.ToPartition(0), []galgo.Message{{Payload: []byte("x")}}); err != nil {
		t.Errorf("a send at the node that is catching up: %v", err)
	}
	before := seen
	s.stop()
	s.start()
	await("the transfer goes on", func() bool { return seen.BytesDone > 0 })
	if total := seen.BytesDone + seen.BytesLeft; total > before.BytesLeft {
		t.Errorf("%d bytes are to be fetched after a restart, and %d were left before it", total, before.BytesLeft)
	}
	before = seen
	for _, source := range b.fleet[:2] {
		source.kill()
		source.start()
	}
	if out, status := cli("cluster", "transfer-rate", "none", "--node", "n2"); status != 0 {
		t.Errorf("status %d:\n%s", status, out)
	}
	await("the transfer has ended", func() bool { return seen.Partitions == 0 })
	if seen.BytesDone > before.BytesDone+before.BytesLeft+4<<20 { // The other source's checkpoint may be newer by one log.
		t.Errorf("%d bytes were stored, want about %d", seen.BytesDone, before.BytesDone+before.BytesLeft)
	}
	b.killAndVerify(t)
}

// BenchmarkReplace replaces a node under load, with the default settings; see make replace. It needs disk
// space for three times the data.
func BenchmarkReplace(b *testing.B) {
	size, err := config.ParseSize(cmp.Or(os.Getenv("TEST_REPLACE_SIZE"), "10 GB"))
	partitions, err2 := strconv.ParseUint(cmp.Or(os.Getenv("TEST_REPLACE_PARTITIONS"), "1"), 10, 32)
	if err := cmp.Or(err, err2); err != nil {
		b.Fatal(err)
	}
	c := newBusyCluster(b, uint32(partitions), "GALGO_WAL_FILE_SIZE=64 MiB", "GALGO_WAL_LIMIT=512 MiB")
	c.fill(uint64(size))
	for _, s := range c.fleet { // A stop takes a checkpoint, so all data is in segments.
		s.stop()
		s.start()
		for at := s.dial(); !c.caughtUp(at); {
			continue
		}
	}
	c.produce(3000)
	p99 := func(took time.Duration) (ms, perSecond float64) {
		all := c.takeLatencies()
		return all[len(all)*99/100].Seconds() * 1000, float64(len(all)) / took.Seconds()
	}
	const quiet = 5 * time.Second
	time.Sleep(quiet)
	before, rateBefore := p99(quiet)

	c.loseDisk()
	s, segments := c.fleet[2], filepath.Join(c.fleet[0].dir, "groups")
	dropCaches(b, c.fleet[:2])
	c.takeLatencies()
	began := time.Now()
	for _, command := range [][]string{{"cp", "-r", "--reflink=never", segments, s.dir}, {"sync", "--file-system", s.dir}} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			b.Fatalf("%v: %v\n%s", command, err, out)
		}
	}
	copied := time.Since(began)
	duringCopy, _ := p99(copied)
	if err := os.RemoveAll(s.dir); err != nil {
		b.Fatal(err)
	}

	data := dropCaches(b, c.fleet[:2]) / 2
	c.takeLatencies()
	began = time.Now()
	s.start()
	for at := s.dial(); !c.caughtUp(at); {
		continue
	}
	took, written := time.Since(began), s.bytesWritten()
	during, rateDuring := p99(took)
	b.ReportMetric(0, "ns/op")
	b.Logf("%d partitions with %d MB: replaced in %.1f s, and %d MB written; a copy with a sync takes %.1f s", partitions, data/1e6, took.Seconds(), written/1e6, copied.Seconds())
	b.Logf("producer: p99 %.1f ms at %.0f messages/s before, %.1f ms at %.0f meanwhile, %.1f ms during the copy", before, rateBefore, during, rateDuring, duringCopy)
	b.ReportMetric(took.Seconds()/copied.Seconds(), "x-copy")
}

// dropCaches takes the segments of the servers out of the page cache, and returns their size.
func dropCaches(t testing.TB, servers []*server) (size int64) {
	unix.Sync()
	for _, s := range servers {
		names, _ := filepath.Glob(filepath.Join(s.dir, "groups/*/*.log"))
		for _, name := range names {
			f, err := os.Open(name)
			if err != nil {
				t.Fatal(err)
			}
			end, _ := f.Seek(0, io.SeekEnd)
			size += end
			unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
			f.Close()
		}
	}
	return size
}
