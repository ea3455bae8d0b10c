//go:build linux

package test

import (
	"context"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// crampedServer is a server whose data directory is on a small filesystem.
type crampedServer struct {
	*server
	fs    *filesystem
	admin string
}

func (f *filesystem) host(s *server) crampedServer {
	admin := freeAddress(f.t)
	s.dir = filepath.Join(f.dir, "data")
	s.env = append(s.env, "GALGO_ADMIN_ADDRESS="+admin, "GALGO_SYSTEM_LOGGING_FILE_ENABLED=true", "GALGO_WAL_FILE_SIZE=1 MiB", "GALGO_WAL_LIMIT=4 MiB")
	return crampedServer{s, f, admin}
}

// readiness returns the response of /readyz, if there is one. The process must not have ended.
func (s crampedServer) readiness() string {
	s.t.Helper()
	s.mustRun()
	r, err := http.Get("http://" + s.admin + "/readyz")
	if err != nil {
		return ""
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	return string(body)
}

func (s *server) mustRun() {
	s.t.Helper()
	if s.cmd.Ended() {
		s.t.Fatalf("the server has ended: %v\n%s", s.cmd.Wait(), s.output)
	}
}

// awaitFull keeps the disk full, whatever the server frees, until the server reports it.
func (s crampedServer) awaitFull() {
	s.t.Helper()
	until(s.fs.t, "the server says that the disk is full", func() bool {
		s.fs.fill()
		return strings.Contains(s.readiness(), "is full")
	})
}

// awaitWell frees disk space, and waits until the server has noticed.
func (s crampedServer) awaitWell() {
	s.t.Helper()
	s.fs.freeSpace()
	until(s.fs.t, "the server is ready and warns of nothing", func() bool {
		said := s.readiness()
		return strings.Contains(said, `"ok":true`) && !strings.Contains(said, "is full")
	})
}

// sendBulk sends messages that are large enough for direct writes, and returns how many were acknowledged.
func sendBulk(ctx context.Context, c *client.Client, n int) int {
	for i := range n {
		if _, err := c.SendMessages(ctx, loadStream, loadTopic, galgo.ToPartition(0), []galgo.Message{{Payload: bulkPayload(i)}}); err != nil {
			return i
		}
	}
	return n
}

func bulkPayload(i int) []byte { return testenv.NoiseOf(uint64(byte(i)), 300<<10) }

// The disk fills under a server whose files share their blocks with a backup. The server stays, or
// is stopped or killed and started on the full disk. It resumes when there is disk space, and has every
// message once.
func TestFullFilesystem(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	onEachFilesystem(t, func(t *testing.T, f *filesystem) {
		const bulk = 40
		s := f.host(newServer(t))
		s.start()
		patient := client.WithRetryBudget(5 * time.Minute)
		c := s.dial(patient)
		createTopic(t, c, 1)
		for _, meanwhile := range []func(){
			func() {},
			func() { s.kill(); s.startFull() },
			func() {
				if status := s.stop(); status != 0 {
					t.Fatalf("a stop on a full disk ends with %d\n%s", status, s.output)
				}
				s.startFull()
			},
		} {
			sender, sent := s.dial(patient), make(chan int, 1)
			f.backUp(s.dir)
			f.fill()
			go func() { sent <- sendBulk(t.Context(), sender, bulk) }()
			s.awaitFull()
			meanwhile()
			s.awaitWell()
			if n := <-sent; n != bulk {
				t.Fatalf("%d of %d messages were acknowledged", n, bulk)
			}
		}
		s.kill()
		s.start()
		found := 0
		readAll(t.Context(), t, c, loadStream, loadTopic, 0, func(offset uint64, payload string) {
			if found++; payload != string(bulkPayload(int(offset)%bulk)) {
				t.Fatalf("offset %d holds another message than was sent", offset)
			}
		})
		s.stop()
		if out, status := run(t, nil, "verify", s.dir); status != 0 || found != 3*bulk {
			t.Errorf("%d of %d messages; verify ends with %d:\n%s", found, 3*bulk, status, out)
		}
	})
}

// startFull starts the server on a full disk, and waits until it serves or says why not.
func (s crampedServer) startFull() {
	s.t.Helper()
	s.fs.fill()
	s.launch()
	until(s.fs.t, "the server serves, or says that the disk is full", func() bool {
		said := s.readiness()
		return strings.Contains(said, "is full") || strings.Contains(said, `"ok":true`)
	})
}

// A node of a cluster waits for disk space: to create its directory at the first start, and to store its boot number at a
// later one. The others serve meanwhile.
func TestNodeStartsOnAFullFilesystem(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	onEachFilesystem(t, func(t *testing.T, f *filesystem) {
		nodes := newFleet(t, 3)
		s := f.host(nodes[2])
		nodes[0].launch()
		nodes[1].launch()
		s.startFull()
		s.awaitWell()
		nodes[0].await()
		nodes[1].await()
		c := nodes.dial(0)
		createTopic(t, c, 2)
		l := nodes.producers(t)
		l.awaitMore(100)
		s.kill()
		f.backUp(s.dir)
		s.startFull()
		l.awaitMore(100)
		l.end()
		s.awaitWell()
		nodes[0].kill() // the majority needs the node now
		l.verify(t.Context(), nodes.dial(2))
	})
}
