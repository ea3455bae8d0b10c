package cli

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"galgo/internal/config"
)

// notifySocket is the socket on which systemd would receive notifications.
type notifySocket struct {
	*testing.T
	socket *net.UnixConn
	name   string
}

func newNotifySocket(t *testing.T) notifySocket {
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
	return notifySocket{t, socket, name}
}

func (s notifySocket) next() string {
	s.Helper()
	b := make([]byte, 4096)
	n, err := s.socket.Read(b)
	if err != nil {
		s.Fatal(err)
	}
	return string(b[:n])
}

func (s notifySocket) await(state string) {
	s.Helper()
	for !strings.HasPrefix(s.next(), state) {
	}
}

// untunedEnv returns the variables of a test server that does not change the garbage collector of the
// test process.
func untunedEnv(t *testing.T) []string {
	return []string{"GOGC=100", "GOMEMLIMIT=off", "GALGO_SYSTEM_PATH=" + filepath.Join(t.TempDir(), "data"), "GALGO_TCP_ADDRESS=127.0.0.1:0",
		"GALGO_QUIC_ENABLED=false", "GALGO_WEBSOCKET_ENABLED=false", "GALGO_HTTP_ENABLED=false", "GALGO_KAFKA_ENABLED=false"}
}

// A server reports readiness, watchdog pings and its shutdown.
func TestSystemdIsNotified(t *testing.T) {
	s := newNotifySocket(t)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	t.Chdir(t.TempDir())
	environ := append(untunedEnv(t), "NOTIFY_SOCKET="+s.name, "WATCHDOG_USEC=30000")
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

// Without the variable that the unit sets, a panic and a usage error would both exit with status 2.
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
