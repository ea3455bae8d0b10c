//go:build linux

package test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// The same segment is corrupted on each node, at a different message. Polls and the scrub repair it, and
// galgo verify --repair does when the nodes are stopped.
func TestCorruptSegmentOnEachNode(t *testing.T) {
	t.Parallel()
	const messages = 50
	f := newFleet(t, 3)
	f.start()
	c := f[0].dial()
	stream, topic := createTopic(t, c, 1)
	for range messages {
		if _, err := c.SendMessages(t.Context(), stream, topic, galgo.ToPartition(0), []galgo.Message{{Payload: make([]byte, 1000)}}); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range f {
		at := s.dial()
		until(t, "the node has all messages", func() bool { return count(t, at, stream, topic, 0) == messages })
	}
	corrupt := func(from int) {
		for i, s := range f {
			s.stop()
			flipByte(t, filepath.Join(s.dir, "groups/00000000000000000001/00000000000000000000.log"), from+10_000*i)
		}
	}
	corrupt(5_000)
	f[1].env = append(f[1].env, "GALGO_DATA_MAINTENANCE_SCRUB_INTERVAL=2s")
	f.start()
	b, err := f[0].dial().Poll(t.Context(), client.PollRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: stream, Topic: topic, Strategy: galgo.FromFirst(), Count: messages,
	})
	if err != nil {
		t.Fatal(err)
	}
	if b.Len() != messages {
		t.Fatalf("the first poll has %d messages of %d", b.Len(), messages)
	}
	// A node rewrites LIFE after it has applied ops, which can undo the corruption before the scrub finds it.
	life, scrubbing := filepath.Join(f[1].dir, "LIFE"), f[1].dial()
	until(t, "the scrub has repaired LIFE", func() bool {
		corrupted := flipByte(t, life, 17)
		until(t, "LIFE is written again", func() bool {
			now, err := os.ReadFile(life)
			return err == nil && !bytes.Equal(now, corrupted)
		})
		d, err := scrubbing.Damage(t.Context())
		return err == nil && d.Mended >= 2
	})
	for i, want := range []uint64{1, 2, 1} {
		at := f[i].dial()
		until(t, "the node has repaired its files", func() bool {
			d, err := at.Damage(t.Context())
			return err == nil && d.Mended >= want && len(d.Waiting) == 0 && (i != 1 || !d.Scrubbed.IsZero())
		})
	}
	corrupt(35_000)
	if out, status := run(t, nil, "verify", "--repair", f[0].dir, f[1].dir, f[2].dir); status != 0 || strings.Count(out, "Repaired:") != 3 {
		t.Errorf("status %d:\n%s", status, out)
	}
}

// One of the four directories lacks the partition, and must neither vote on it nor get it.
func TestOfflineRepairOfSpreadPartitions(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const messages, segment = 20, "groups/00000000000000000001/00000000000000000000.log"
	c := newElastic(t, 4)
	c.link(0).start()
	for i := 1; i < len(c.nodes); i++ {
		startWith(c.link(i), "--join", c.peers[0])
	}
	admin := c.nodes[0].dial()
	stream, topic := createTopic(t, admin, 1)
	for range messages {
		_, err := admin.SendMessages(t.Context(), stream, topic, galgo.ToPartition(0), []galgo.Message{{Payload: make([]byte, 1000)}})
		check(t, err)
	}
	until(t, "the partition has three replicas in sync", func() bool {
		r, _ := admin.Admin().TopicReplicas(t.Context(), stream, topic)
		moves, err := admin.Admin().Moves(t.Context())
		return len(r.Partitions) == 1 && len(r.Partitions[0].InSync) == 3 && err == nil && moves.Total == 0
	})
	for _, s := range c.nodes {
		at := s.dial()
		until(t, "the node serves all messages", func() bool { return count(t, at, stream, topic, 0) == messages })
	}
	args, copies := []string{"verify", "--repair"}, 0
	for _, s := range c.nodes {
		s.stop()
		args = append(args, s.dir)
		if _, err := os.Stat(filepath.Join(s.dir, segment)); err == nil {
			copies++
			flipByte(t, filepath.Join(s.dir, segment), 5_000*copies)
		}
	}
	if out, status := run(t, nil, args...); status != 0 || copies != 3 || strings.Count(out, "Repaired:") != 3 {
		t.Errorf("%d copies, status %d:\n%s", copies, status, out)
	}
	c.nodes.killAndVerify(t)
}

func flipByte(t *testing.T, name string, at int) (content []byte) {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	b[at] ^= 1
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return b
}
