//go:build linux

package test

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// promise is the views in a superblock: what the node has promised to the others.
type promise struct {
	View    uint32 `json:"view"`
	LogView uint32 `json:"log_view"`
}

// readPromise reads the superblock of a node that may be running. It returns false if the superblock is
// being written.
func readPromise(s *server) (promise, bool) {
	out, err := exec.Command(binary, "inspect", "superblock", s.dir, "--output", "json", "--quiet").Output()
	var report struct{ State promise }
	return report.State, err == nil && json.Unmarshal(out, &report) == nil
}

// mustReadPromise reads the superblock of a stopped node.
func mustReadPromise(t *testing.T, s *server) promise {
	t.Helper()
	view, logView := promised(t, s)
	return promise{view, logView}
}

// leaders returns the nodes that lead the metadata, as the client's node knows them.
func leaders(t *testing.T, c *client.Client) (found []int) {
	t.Helper()
	m, err := c.ClusterMetadata(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	for i, n := range m.Nodes {
		if n.Role == client.RoleLeader {
			found = append(found, i)
		}
	}
	return found
}

// awaitOneLeader waits until all nodes name the same single leader.
func (f fleet) awaitOneLeader(t *testing.T) {
	t.Helper()
	var clients []*client.Client
	for _, s := range f {
		clients = append(clients, s.dial())
	}
	until(t, "all nodes see one leader, the same", func() bool {
		first := leaders(t, clients[0])
		for _, c := range clients {
			if got := leaders(t, c); len(got) != 1 || len(first) != 1 || got[0] != first[0] {
				return false
			}
		}
		return true
	})
	for _, c := range clients {
		c.Close()
	}
}

// The views that nodes have promised are on their disks. The first primary is killed: the others write
// their new view. It comes back: it writes that view too. The others restart: none goes back to an
// earlier view. The test reads the files, as clients cannot see any of this.
func TestViewsAreOnTheDisks(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3)
	f.start()
	ctx := context.Background()
	admin := f.dial(1)
	stream, topic := createTopic(t, admin, 1)
	message := []galgo.Message{{Payload: []byte("from before")}}
	if _, err := admin.SendMessages(ctx, stream, topic, galgo.ToPartition(0), message); err != nil {
		t.Fatal(err)
	}
	old := -1
	until(t, "somebody leads", func() bool { old = leader(t, admin); return old >= 0 })
	f[old].kill()
	before := mustReadPromise(t, f[old])
	survivors := []int{(old + 1) % 3, (old + 2) % 3}
	for _, i := range survivors {
		until(t, fmt.Sprintf("node %d has a later view and its log on the disk", i), func() bool {
			p, ok := readPromise(f[i])
			return ok && p.View >= 1 && p.View > before.View && p.LogView == p.View
		})
	}
	f[old].start()
	until(t, "the killed node is in a later view", func() bool {
		p, ok := readPromise(f[old])
		return ok && p.LogView > before.LogView
	})
	for _, i := range survivors {
		f[i].kill()
		held := mustReadPromise(t, f[i])
		if held.LogView <= before.LogView {
			t.Errorf("node %d: %+v on its disk, and %+v was before", i, held, before)
		}
		f[i].start()
		f.awaitOneLeader(t)
		f[i].kill()
		if after := mustReadPromise(t, f[i]); after.View < held.View || after.LogView < held.LogView {
			t.Errorf("node %d: %+v on its disk, and it had %+v", i, after, held)
		}
		f[i].start()
	}
	f.awaitOneLeader(t)
	for i, s := range f {
		c := s.dial()
		if _, err := c.Stream(ctx, stream); err != nil {
			t.Errorf("node %d: %v", i, err)
		}
		readAll(ctx, t, c, stream, topic, 0, func(_ uint64, payload string) {
			if payload != "from before" {
				t.Errorf("node %d has %q", i, payload)
			}
		})
		if n := count(t, c, stream, topic, 0); n != 1 {
			t.Errorf("node %d has %d messages", i, n)
		}
	}
}

// processOutput collects the output of a running process.
type processOutput struct {
	mu   sync.Mutex
	text strings.Builder
}

func (h *processOutput) Write(b []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.text.Write(b)
}

func (h *processOutput) says(words string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Contains(h.text.String(), words)
}

// A node that cannot write its superblock has no vote. With the third node down, no new view gets a
// primary until the superblock can be written.
func TestNoVoteWithoutADurableSuperblock(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3, "GALGO_CLUSTER_HEARTBEAT_TIMEOUT=2s", "GALGO_CLUSTER_VIEW_CHANGE_STATUS_TIMEOUT=2s")
	said := make([]processOutput, len(f))
	for i, s := range f {
		s.device, s.tee = &device{seed: uint64(i)}, &said[i]
	}
	f.start()
	ctx := context.Background()
	admin := f.dial(0)
	stream, topic := createTopic(t, admin, 1)
	old := -1
	until(t, "somebody leads", func() bool { old = leader(t, admin); return old >= 0 })
	mute, other := f[(old+1)%3], f[(old+2)%3]
	f.awaitOneLeader(t)
	mute.setFaults("refuse=superblock")
	var held, wants promise
	until(t, "the superblocks can be read", func() bool {
		var ok, too bool
		held, ok = readPromise(mute)
		wants, too = readPromise(other)
		return ok && too
	})
	f[old].kill()
	const attempts = "attempt=8 "
	until(t, "the superblock was refused some times, and the other has promised a view", func() bool {
		if p, ok := readPromise(mute); ok && p != held {
			t.Fatalf("%+v was written to a superblock that takes nothing", p)
		}
		p, ok := readPromise(other)
		if ok && p.LogView != wants.LogView {
			t.Fatalf("view %d has begun with the vote of a node that can forget it", p.LogView)
		}
		for _, s := range []*server{mute, other} {
			if s.cmd.Ended() {
				t.Fatalf("a survivor has ended: %v\n%s", s.cmd.Wait(), s.output)
			}
		}
		return ok && p.View > wants.View && said[(old+1)%3].says(attempts)
	})
	mute.setFaults("")
	if _, err := admin.SendMessages(ctx, stream, topic, galgo.ToPartition(0), []galgo.Message{{Payload: []byte("again")}}); err != nil {
		t.Fatal(err)
	}
	until(t, "the vote is on the disk", func() bool {
		p, ok := readPromise(mute)
		return ok && p.LogView > held.LogView
	})
	f[old].start()
	f.awaitOneLeader(t)
}
