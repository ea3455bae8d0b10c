//go:build linux

package test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

func markedPayload(i int) string { return fmt.Sprintf("marked message %03d", i) }

// corruptNewest corrupts the newest file of a stopped server that fits a pattern and holds a text.
func (s *server) corruptNewest(pattern, text string, change func(content []byte, at int)) {
	s.t.Helper()
	names, _ := filepath.Glob(filepath.Join(s.dir, pattern))
	for i := range names {
		name := names[len(names)-1-i]
		content, err := os.ReadFile(name)
		if at := bytes.Index(content, []byte(text)); at >= 0 {
			change(content, at)
			if err = os.WriteFile(name, content, 0o600); err == nil {
				return
			}
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
	s.t.Fatalf("no %s of %s has %q", pattern, s.dir, text)
}

// sendMarked sends messages one by one, and waits until every node serves all from the first on.
func (f fleet) sendMarked(t *testing.T, from, to int) {
	t.Helper()
	c := f.dial(0)
	for i := from; i < to; i++ {
		if _, err := c.SendMessages(context.Background(), loadStream, loadTopic, galgo.ToPartition(0), []galgo.Message{{Payload: []byte(markedPayload(i))}}); err != nil {
			t.Fatal(err)
		}
	}
	for node, s := range f {
		c := s.dial()
		until(t, "the node has all messages", func() bool { return count(t, c, loadStream, loadTopic, 0) == to })
		for next := 0; next < to; {
			b, err := c.Poll(context.Background(), client.PollRequest{
				Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: loadStream, Topic: loadTopic,
				Strategy: galgo.FromOffset(uint64(next)), Count: uint32(to),
			})
			if err != nil || b.Len() == 0 {
				t.Fatalf("node %d has nothing at offset %d: %v", node, next, err)
			}
			for m := range b.Messages() {
				if string(m.Payload) != markedPayload(next) {
					t.Fatalf("node %d has %q at offset %d", node, m.Payload, next)
				}
				next++
			}
		}
	}
}

// Each node has different corruption in both logs, in a segment and in its checkpoints. The cluster starts, serves
// everything, and its directories are intact and equal afterwards.
func TestCorruptFilesOnEachNode(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3, "GALGO_WAL_FILE_SIZE=1MiB")
	f.start()
	createTopic(t, f.dial(0), 1)
	f.sendMarked(t, 0, 10)
	for _, s := range f {
		s.stop() // with a checkpoint
	}
	f.start()
	admin := f.dial(0)
	for i := range len(f) {
		if _, err := admin.CreateStream(context.Background(), fmt.Sprint("marked-stream-", i)); err != nil {
			t.Fatal(err)
		}
	}
	f.sendMarked(t, 10, 150)
	flip := func(b []byte, at int) { b[at] ^= 1 }
	for _, s := range f {
		s.kill()
	}
	for i, s := range f {
		s.corruptNewest("groups/*/*.log", markedPayload(2+i), flip)
		s.corruptNewest("shards/*/wal/*.wal", markedPayload(12+i), flip)
		s.corruptNewest("shards/*/wal/*.wal", markedPayload(50+30*i), func(b []byte, at int) { clear(b[at&^4095:][:4096]) })
		s.corruptNewest("metadata/wal/*.wal", fmt.Sprint("marked-stream-", i), flip)
		s.corruptNewest("metadata/snapshot/*.snap", "iggy", flip)
		s.corruptNewest("shards/*/checkpoint/*.ckpt", "", flip)
	}
	f.start()
	f.sendMarked(t, 150, 160)
	for i, s := range f {
		if status := s.stop(); status != 0 || strings.Count(s.output.String(), "corruption repaired") < 6 {
			t.Errorf("node %d ends with status %d, and has told:\n%s", i, status, s.output)
		}
	}
	f.killAndVerify(t)
}
