//go:build linux

package test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/testenv"
)

// memoryGroupHome returns the directory in which a control group for memory can be made, and what to
// write into the files of that group: first the limit, then what keeps it from swapping.
func memoryGroupHome(limit int) (dir string, settings [2][2]string) {
	own, _ := os.ReadFile("/proc/self/cgroup")
	for line := range strings.SplitSeq(string(own), "\n") {
		if _, group, ok := strings.Cut(line, ":memory:"); ok {
			return "/sys/fs/cgroup/memory" + group, [2][2]string{{"memory.limit_in_bytes", fmt.Sprint(limit)}, {"memory.swappiness", "0"}}
		}
		if group, ok := strings.CutPrefix(line, "0::"); ok {
			dir = filepath.Dir(group) // in version 2 a group with processes has no limited children
		}
	}
	return "/sys/fs/cgroup" + dir, [2][2]string{{"memory.max", fmt.Sprint(limit)}, {"memory.swap.max", "0"}}
}

// newMemoryGroup makes a control group with a limit in bytes, and returns its directory.
func newMemoryGroup(t *testing.T, limit int) string {
	home, settings := memoryGroupHome(limit)
	dir, err := os.MkdirTemp(home, "galgo-test-")
	needMachine(t, "TEST_CGROUP", err)
	t.Cleanup(func() { os.Remove(dir) })
	set := func(setting [2]string) error {
		f, err := os.OpenFile(filepath.Join(dir, setting[0]), os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteString(setting[1])
		return errors.Join(err, f.Close())
	}
	needMachine(t, "TEST_CGROUP", set(settings[0]))
	_ = set(settings[1]) // the kernel may have no swap
	return dir
}

// limitMemory has a server run with default sizes, alone in a control group.
func (s *server) limitMemory(t *testing.T, program string, limit int) {
	// The shell joins the group first, as the server reads its limit at the start.
	s.runAfter(t, fmt.Sprintf("echo $$ > '%s/cgroup.procs'", newMemoryGroup(t, limit)), program)
}

// runAfter has a server run with default sizes, from a shell that has run a command.
func (s *server) runAfter(t *testing.T, command, program string) {
	script := fmt.Sprintf("#!/bin/sh\n%s && exec '%s' \"$@\"\n", command, program)
	s.binary, s.unset = filepath.Join(t.TempDir(), "galgo"), "GALGO_WAL_"
	check(t, os.WriteFile(s.binary, []byte(script), 0o700))
	t.Cleanup(func() { // before the group is removed
		if s.cmd != nil {
			s.kill()
		}
	})
}

func startInMemory(t *testing.T, program string, limit int) *server {
	s := newServer(t)
	s.limitMemory(t, program, limit)
	s.start()
	return s
}

// mustHaveSurvived stops the server, and fails if it was killed before, or its clients had an error.
func (s *server) mustHaveSurvived(err error) {
	s.t.Helper()
	cmd := s.cmd
	s.t.Logf("at most %d MiB were resident", peakMemory(cmd.Process.Pid)>>20)
	if status := s.stop(); status != 0 || err != nil {
		s.t.Fatalf("server: %v; clients: %v\n%s", cmd.ProcessState, err, s.output)
	}
}

// sendMebibytes sends n batches of 1 MiB, one after the other.
func sendMebibytes(t *testing.T, c *client.Client, partition uint32, n int) error {
	var batch []galgo.Message
	for payload := range slices.Chunk(noise()[:1<<20], 16<<10) {
		batch = append(batch, galgo.Message{Payload: payload})
	}
	for range n {
		if _, err := c.SendMessages(t.Context(), loadStream, loadTopic, galgo.ToPartition(partition), batch); err != nil {
			return err
		}
	}
	return nil
}

// 32 producers, each with a partition of its own and 4 MiB in flight, send twice as much as the server may hold.
func TestProducersInLittleMemory(t *testing.T) {
	testenv.Long(t)
	const producers, inFlight = 32, 4
	s := startInMemory(t, shippedBinary(t), 512<<20)
	createTopic(t, s.dial(), producers)
	clients := make([]*client.Client, producers)
	for i := range clients {
		clients[i] = s.dial(client.WithRetryBudget(time.Minute))
	}
	var sending errgroup.Group
	for i, c := range clients {
		for range inFlight {
			sending.Go(func() error { return sendMebibytes(t, c, uint32(i), 8) })
		}
	}
	s.mustHaveSurvived(sending.Wait())
}

// Ten connections poll 90 MB each and do not read the messages. The later ones get fewer.
func TestPollersThatDoNotReadInLittleMemory(t *testing.T) {
	testenv.Long(t)
	const pollers = 10
	s := startInMemory(t, shippedBinary(t), 600<<20)
	c := s.dial()
	createTopic(t, c, 1)
	if err := sendMebibytes(t, c, 0, 86); err != nil {
		t.Fatal(err)
	}
	clients := make([]*rawClient, pollers)
	for i := range clients {
		var err error
		if clients[i], err = dialRaw(s.address); err != nil {
			t.Fatal(err)
		}
		defer clients[i].conn.Close()
	}
	var polling errgroup.Group
	answered := make(chan *rawClient, pollers)
	for _, c := range clients {
		polling.Go(func() error {
			defer func() { answered <- c }()
			return c.pollAllUnread()
		})
	}
	var holding []*rawClient
	for n := 0; n < pollers; {
		select {
		case c := <-answered:
			holding, n = append(holding, c), n+1
		case <-time.After(time.Second): // the server has answered as many as it will
			for _, c := range holding {
				c.conn.Close()
			}
		}
	}
	for _, c := range holding {
		c.conn.Close()
	}
	s.mustHaveSurvived(polling.Wait())
}

// pollAllUnread polls a whole partition, and reads only the header of the response.
func (c *rawClient) pollAllUnread() error {
	h := wire.RequestHeader{Client: c.id, Operation: wire.OperationNonReplicated, Command: wire.CommandPollMessages, Session: c.session}
	frame := h.AppendFrame(nil, wire.PollMessagesRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: loadStream, Topic: loadTopic,
		Strategy: galgo.FromOffset(0), Count: 1 << 20,
	}.Append(nil))
	for head := make([]byte, wire.HeaderSize); ; {
		if _, err := c.conn.Write(frame); err != nil {
			return err
		}
		if _, err := io.ReadFull(c.conn, head); err != nil {
			return err
		}
		switch reply, err := wire.DecodeReplyHeader(head); {
		case err != nil || reply.Size > 128<<10: // it has messages, though few if memory is short
			return err
		case galgo.Code(reply.Status) != galgo.CodeTransientNotAccepted:
			return fmt.Errorf("the answer has status %d and %d bytes", reply.Status, reply.Size)
		}
	}
}
