//go:build linux

package test

import (
	"fmt"
	"sync"
	"syscall"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// A node is paused while the others elect a new primary and continue. It leads some of the groups and follows in
// the others. When it resumes, its sockets hold new read requests and stale messages of its peers.
func TestNoStaleReadAfterAPause(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const partitions = 3
	f := newFleet(t, 3, "GALGO_CLUSTER_HEARTBEAT_TIMEOUT=2s")
	f.start()
	ctx, other := t.Context(), f[1].dial()
	stream, topic := createTopic(t, other, partitions)
	send := func() {
		for p := range uint32(partitions) {
			if _, err := other.SendMessages(ctx, stream, topic, galgo.ToPartition(p), []galgo.Message{{Payload: []byte("m")}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	send()
	type question struct {
		what string
		by   *client.Client
		ask  func(*client.Client) int // 1 before the pause, 2 after it, 0 without an answer
	}
	questions := []question{
		{"streams", f[0].dial(), func(c *client.Client) int { all, _ := c.Streams(ctx); return len(all) }},
		{"messages of the topic, by partition", f[0].dial(), func(c *client.Client) int {
			d, _ := c.Topic(ctx, stream, topic)
			return int(d.MessagesCount) / partitions
		}},
	}
	for p := range uint32(partitions) {
		questions = append(questions, question{fmt.Sprint("messages of partition ", p), f[0].dial(), func(c *client.Client) int { return count(t, c, stream, topic, p) }})
	}
	for _, q := range questions {
		until(t, "the node shows the "+q.what, func() bool { return q.ask(q.by) == 1 })
	}

	f[0].cmd.Process.Signal(syscall.SIGSTOP)
	until(t, "another node leads", func() bool { return leader(t, other) > 0 })
	send()
	if _, err := other.CreateStream(ctx, "later"); err != nil {
		t.Fatal(err)
	}
	var asking sync.WaitGroup
	for _, q := range questions {
		asking.Go(func() {
			if got := q.ask(q.by); got != 2 {
				t.Errorf("%s: %d, but 2 were acknowledged before the question", q.what, got)
			}
		})
	}
	f[0].cmd.Process.Signal(syscall.SIGCONT)
	asking.Wait()
}
