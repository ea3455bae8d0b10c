package cli

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"galgo/internal/config"
)

// systemd is the socket to which a service tells how it is.
type systemd struct {
	*testing.T
	socket *net.UnixConn
	name   string
}

func newSystemd(t *testing.T) systemd {
	t.Helper()
	dir, err := os.MkdirTemp("", "galgo") // that of the test may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	name := filepath.Join(dir, "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	return systemd{t, socket, name}
}

func (s systemd) next() string {
	s.Helper()
	b := make([]byte, 4096)
	n, err := s.socket.Read(b)
	if err != nil {
		s.Fatal(err)
	}
	return string(b[:n])
}

func (s systemd) await(state string) {
	s.Helper()
	for !strings.HasPrefix(s.next(), state) {
	}
}

// lonely are the variables of a server of a test: it leaves the garbage collector of the test alone.
func lonely(t *testing.T) []string {
	return []string{"GOGC=100", "GOMEMLIMIT=off", "GALGO_SYSTEM_PATH=" + filepath.Join(t.TempDir(), "data"), "GALGO_TCP_ADDRESS=127.0.0.1:0",
		"GALGO_QUIC_ENABLED=false", "GALGO_WEBSOCKET_ENABLED=false", "GALGO_HTTP_ENABLED=false", "GALGO_KAFKA_ENABLED=false"}
}

// TestSystemdIsTold: a server says that it serves, that it is alive, and that it stops.
func TestSystemdIsTold(t *testing.T) {
	s := newSystemd(t)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	t.Chdir(t.TempDir())
	environ := append(lonely(t), "NOTIFY_SOCKET="+s.name, "WATCHDOG_USEC=30000")
	go func() {
		err := RunNode(ctx, config.LoadInput{Env: environ}, io.Discard, io.Discard)
		if err != nil {
			t.Error(err)
			s.socket.Close() // nothing more will come
		}
		ended <- err
	}()
	s.await("READY=1\nSTATUS=serves clients at 127.0.0.1:")
	s.await("WATCHDOG=1")
	stop()
	s.await("STOPPING=1")
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}

// TestNoSignOfLifeFromAHangingNode: systemd then starts it again.
func TestNoSignOfLifeFromAHangingNode(t *testing.T) {
	d := newSystemd(t)
	s := newSupervisor((&env{program: Program{Environ: []string{"NOTIFY_SOCKET=" + d.name}}}).getenv, slog.New(slog.DiscardHandler))
	defer s.begin(t.Context())()
	s.ping(t.Context())
	s.live.Store(func(context.Context) bool { return false })
	s.ping(t.Context())
	s.notify("STATUS=next")
	if first, second := d.next(), d.next(); first != "WATCHDOG=1" || second != "STATUS=next" {
		t.Errorf("systemd got %q and %q, want one sign of life, from before the node hung", first, second)
	}
}

// TestUnitTellsPanicsFromMistakes: both end with status 2 without the variable of the unit.
func TestUnitTellsPanicsFromMistakes(t *testing.T) {
	const panics = "GALGO_TEST_PANICS"
	if os.Getenv(panics) != "" {
		go func() { panic("as wanted by the test") }()
		select {}
	}
	unit, err := os.ReadFile("../../dist/galgo.service")
	if err != nil {
		t.Fatal(err)
	}
	environ := append(os.Environ(), panics+"=1")
	for line := range strings.Lines(string(unit)) {
		if v, ok := strings.CutPrefix(line, "Environment="); ok {
			environ = append(environ, strings.TrimSpace(v))
		}
	}
	if !strings.Contains(string(unit), "\nRestartPreventExitStatus=1 2\n") {
		t.Error("the unit does not name the statuses that need a person")
	}
	cmd := exec.Command("sh", "-c", `ulimit -c 0; exec "$0" -test.run='^TestUnitTellsPanicsFromMistakes$'`, os.Args[0])
	cmd.Env = environ
	out, _ := cmd.CombinedOutput()
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); !ok || !status.Signaled() {
		t.Errorf("a panic ends with %v, want a signal:\n%s", cmd.ProcessState, out)
	}
}

func TestSystemdThatDoesNotRead(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	e := env{program: Program{Environ: []string{"NOTIFY_SOCKET=" + newSystemd(t).name}}}
	s := newSupervisor(e.getenv, slog.New(slog.NewTextHandler(&log, nil)))
	defer s.socket.Close()
	for !strings.Contains(log.String(), "cannot notify systemd") {
		s.notify("WATCHDOG=1")
	}
}
