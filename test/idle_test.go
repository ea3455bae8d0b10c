//go:build linux

package test

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// partitionsPerTopic is the most partitions that one request creates.
const partitionsPerTopic = 1000

// createPartitions creates that many partitions in the topics of the stream "s".
func createPartitions(t testing.TB, c *client.Client, partitions int) {
	t.Helper()
	if _, err := c.CreateStream(t.Context(), "s"); err != nil {
		t.Fatal(err)
	}
	for made := 0; made < partitions; made += partitionsPerTopic {
		spec := client.TopicSpec{Name: fmt.Sprint("t", made), Partitions: uint32(min(partitions-made, partitionsPerTopic))}
		if _, err := c.CreateTopic(t.Context(), galgo.NamedID("s"), spec); err != nil {
			t.Fatal(err)
		}
	}
}

// sendToEvery sends a message to every step-th of the partitions that createPartitions has made.
func sendToEvery(t testing.TB, c *client.Client, partitions, step int) {
	t.Helper()
	sends, ctx := errgroup.WithContext(t.Context())
	sends.SetLimit(32)
	for p := 0; p < partitions; p += step {
		sends.Go(func() error {
			topic, to := galgo.NumericID(uint32(p/partitionsPerTopic)), galgo.ToPartition(uint32(p%partitionsPerTopic))
			_, err := c.SendMessages(ctx, galgo.NamedID("s"), topic, to, []galgo.Message{{Payload: []byte("m")}})
			return err
		})
	}
	if err := sends.Wait(); err != nil {
		t.Fatal(err)
	}
}

// procNumber returns the number after a label in a file of the server's directory in /proc.
func (s *server) procNumber(file, label string) (n int) {
	s.t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", s.cmd.Process.Pid, file))
	_, rest, found := strings.Cut(string(text), label)
	if _, scanErr := fmt.Sscan(rest, &n); err != nil || !found || scanErr != nil {
		s.t.Fatalf("no %s in %s: %v", label, file, err)
	}
	return n
}

// awaitQuiescence waits for a second in which the nodes receive less than one heartbeat each for a quarter of the
// partitions would take. They must be on machines of their own.
func (f fleet) awaitQuiescence(t *testing.T, partitions int) {
	t.Helper()
	const heartbeatSize = 120
	received := func() (all int) {
		for _, s := range f {
			all += s.procNumber("net/dev", "eth0:")
		}
		return all
	}
	until(t, "the nodes send no heartbeats for their idle partitions", func() bool {
		before := received()
		time.Sleep(time.Second)
		return received()-before < len(f)*heartbeatSize*partitions/4
	})
}

// Idle partitions cause no traffic between nodes, whatever their numbers of shards. They still get new primaries when
// a node falls silent, and are idle again without that node.
func TestIdlePartitionsSendNoHeartbeats(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const partitions = 1000
	// A third of this timeout counts as a pause, which wakes every partition. At the default, a busy machine has one
	// after another. The interval of the heartbeats stays the same.
	f := newFleetOn(t, networkOrSkip(t, 3), 3, "GALGO_CLUSTER_HEARTBEAT_TIMEOUT=3s")
	for i, s := range f {
		s.env = append(s.env, fmt.Sprint("GALGO_SYSTEM_SHARDS=", 1+i))
	}
	f.start()
	c := f.dial(0)
	createPartitions(t, c, partitions)
	f.awaitQuiescence(t, partitions)
	sendToEvery(t, c, partitions, 100)

	f[2].cmd.Process.Signal(syscall.SIGSTOP)
	sendToEvery(t, c, partitions, 100)
	f[:2].awaitQuiescence(t, partitions)

	f[2].cmd.Process.Signal(syscall.SIGCONT)
	returned := f[2].dial()
	for p := uint32(0); p < partitions; p += 100 {
		until(t, "the node has both messages", func() bool { return count(t, returned, galgo.NamedID("s"), galgo.NumericID(0), p) == 2 })
	}
}
