package systemd

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// listen returns a socket in the role of systemd's, and a Notifier that is connected to it.
func listen(t *testing.T, log *slog.Logger) (*net.UnixConn, *Notifier) {
	t.Helper()
	dir, err := os.MkdirTemp("", "galgo") // the path of t.TempDir may be too long for a socket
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
	env := map[string]string{"NOTIFY_SOCKET": name}
	return socket, New(func(name string) string { return env[name] }, log)
}

// Without pings, systemd restarts the node.
func TestNoWatchdogPingFromAStuckNode(t *testing.T) {
	socket, s := listen(t, slog.New(slog.DiscardHandler))
	next := func() string {
		b := make([]byte, 4096)
		n, err := socket.Read(b)
		if err != nil {
			t.Fatal(err)
		}
		return string(b[:n])
	}
	defer s.Start(t.Context())()
	s.ping(t.Context())
	s.SetLiveness(func(context.Context) bool { return false })
	s.ping(t.Context())
	s.notify("STATUS=next")
	if first, second := next(), next(); first != "WATCHDOG=1" || second != "STATUS=next" {
		t.Errorf("systemd got %q and %q, want one ping, from before the node got stuck", first, second)
	}
}

func TestSystemdThatDoesNotRead(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	_, s := listen(t, slog.New(slog.NewTextHandler(&log, nil)))
	defer s.socket.Close()
	for !strings.Contains(log.String(), "cannot notify systemd") {
		s.notify("WATCHDOG=1")
	}
}
