//go:build linux

// Package test runs whole servers and clusters, and checks what their clients see. Most tests start
// real processes, kill them under load and start them again.
//
// Start with TestKilledAgainAndAgain in kill_test.go for one server, and with
// TestPrimaryKilledAgainAndAgain in cluster_test.go for several.
//
// The building blocks are a server process (server), a cluster of them (fleet), producers that record
// their acknowledgements (load), a network of namespaces whose links can be cut (network), and a disk that
// loses unsynced writes (device). TestChaos combines them with random faults. TestTroubleInVirtualTime does
// the same in one process, with an in-memory network and disks.
//
// Most tests wait for elections and syncs, so they call t.Parallel. Tests that measure memory or only compute
// do not.
package test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"galgo/client"
	"galgo/internal/cli"
	"galgo/internal/sys/freeport"
	"galgo/internal/testutil/subprocess"
	"galgo/internal/testutil/testenv"
)

// binary is galgo with cheap password hashes, except in benchmarks.
var binary string

// shippedBinary has the real cost of password hashes, for tests in which their time or memory matters.
func shippedBinary(t testing.TB) string {
	check(t, buildShipped())
	return binary + "-shipped"
}

var buildShipped = sync.OnceValue(func() error { return buildGalgo(binary+"-shipped", false) })

// buildGalgo has the flags of the Makefile, so that after make build only the link is left to do. It cannot take those of a
// plain go test, because pods need a static binary.
func buildGalgo(path string, cheapHashes bool) error {
	link := "-ldflags=-w"
	if cheapHashes {
		link += " -X " + reflect.TypeFor[cli.Program]().PkgPath() + ".cheapHashes=true"
	}
	build := exec.Command("go", "build", "-trimpath", "-gcflags=all=-dwarf=false", link, "-o", path, "../cmd/galgo")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOGC=400")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build galgo: %w\n%s", err, out)
	}
	return nil
}

func TestMain(m *testing.M) {
	drainAndExit()
	serveAndExit()
	readColdAndExit()
	testenv.OverlapWaits()
	flag.Parse()
	benchmarks := flag.Lookup("test.bench").Value.String() != ""
	if !benchmarks {
		os.Unsetenv("GOGC") // make test sets it, and servers must collect garbage as they do for users.
	}
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "galgo-test-")
		if err == nil {
			defer os.RemoveAll(dir)
			binary = filepath.Join(dir, "galgo")
			err = buildGalgo(binary, !benchmarks)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return m.Run()
	}())
}

// server is a data directory and an address, on which one galgo process runs after another.
type server struct {
	t       testing.TB
	dir     string
	address string
	env     []string
	unset   string              // if not empty, the process gets no variable with this prefix
	bare    bool                // It has the default settings, except for dir and env.
	binary  string              // of the next start; "": this release
	args    []string            // of the next start, after "server"
	host    *host               // nil: this machine
	device  *device             // nil: the process writes to ordinary files
	tee     io.Writer           // gets the output of all processes, if it is not nil
	stderr  *os.File            // gets what the process logs instead, if it is not nil
	cmd     *subprocess.Process // nil while it is down
	output  *bytes.Buffer
}

func newServer(t testing.TB, env ...string) *server {
	t.Helper()
	s := &server{t: t, dir: filepath.Join(t.TempDir(), "data"), address: freeAddress(t), env: env}
	t.Cleanup(func() {
		if s.cmd != nil {
			s.kill()
		}
	})
	return s
}

// freeAddress reserves a loopback address that no other test uses.
func freeAddress(t testing.TB) string {
	t.Helper()
	ports, err := freeport.Take(1)
	if err != nil {
		t.Fatal(err)
	}
	return freeport.Loopback(ports[0])
}

// start runs the server and waits until it answers.
func (s *server) start() {
	s.t.Helper()
	s.launch()
	s.await()
}

// launch runs the server without waiting for it.
func (s *server) launch() {
	s.t.Helper()
	s.output = new(bytes.Buffer)
	var output io.Writer = s.output
	if s.tee != nil {
		output = io.MultiWriter(s.output, s.tee)
	}
	cmd := subprocess.Server(s.program(), s.environment(), output, s.args...)
	if s.stderr != nil {
		cmd.Stderr = s.stderr
	}
	var network *namespace
	if s.host != nil {
		network = &s.host.namespace
	}
	s.cmd = network.launch(s.t, cmd)
}

// program is galgo, or this test program if the server has a device.
func (s *server) program() string {
	if s.device != nil {
		return os.Args[0]
	}
	return cmp.Or(s.binary, binary)
}

// await waits until the server answers.
func (s *server) await() {
	s.t.Helper()
	if err := s.cmd.AwaitListener(context.Background(), s.address, s.connect); err != nil {
		s.t.Fatalf("%v\n%s", err, s.output)
	}
}

// connect opens a connection from the machine of the clients.
func (s *server) connect(ctx context.Context, address string) (net.Conn, error) {
	if s.host != nil {
		return s.host.net.dial(ctx, address)
	}
	return subprocess.Dial(ctx, address)
}

// environment configures a server for this directory and address.
func (s *server) environment() []string {
	own := os.Environ()
	if s.bare {
		return append(append(own, "GALGO_SYSTEM_PATH="+s.dir), s.env...)
	}
	if s.device != nil {
		own = append(own, s.device.environment(s.dir)...)
	}
	own = append(own, append([]string{
		"GALGO_SYSTEM_PATH=" + s.dir, "GALGO_TCP_ADDRESS=" + s.address, "GALGO_DISPLAY_CONFIG=false",
		"GALGO_HTTP_ADDRESS=127.0.0.1:0", "GALGO_QUIC_ADDRESS=127.0.0.1:0", "GALGO_WEBSOCKET_ADDRESS=127.0.0.1:0",
		"IGGY_KAFKA_ADDRESS=127.0.0.1:0", // TestNodeUpgradedTooEarly starts releases that ignore an unknown variable only with this prefix.
		"IGGY_SCHEMAS_ADDRESS=127.0.0.1:0",
		"GALGO_SYSTEM_SHARDS=1", // whatever the CPUs, because tests name its files
		"GALGO_WAL_FILE_SIZE=4 MiB", "GALGO_WAL_LIMIT=8 MiB", "GALGO_SYSTEM_LOGGING_FILE_ENABLED=false",
	}, s.env...)...)
	return slices.DeleteFunc(own, func(v string) bool { return s.unset != "" && strings.HasPrefix(v, s.unset) })
}

// run runs a galgo command to its end and returns what it printed and its status.
func run(t testing.TB, env []string, args ...string) (output string, status int) {
	t.Helper()
	cmd := exec.Command(binary, args...)
	cmd.Env = env
	out, err := cmd.CombinedOutput()
	if _, exit := errors.AsType[*exec.ExitError](err); err != nil && !exit {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// kill ends the process at once, as a crash does, and waits until it is gone.
func (s *server) kill() {
	s.cmd.Kill()
	s.cmd = nil
}

// stop ends the process in order and returns its exit status.
func (s *server) stop() int {
	s.t.Helper()
	status := s.cmd.End(syscall.SIGTERM)
	s.cmd = nil
	return status
}

// peakMemory is the largest resident memory of a process so far, in bytes; 0 if it has ended.
func peakMemory(pid int) (bytes int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if _, field, found := strings.Cut(string(status), "VmHWM:"); found {
		fmt.Sscan(field, &bytes)
	}
	return bytes << 10
}

func (s *server) dial(opts ...client.Option) *client.Client {
	s.t.Helper()
	c, err := client.Dial(context.Background(), s.address, append([]client.Option{client.WithPassword("iggy", "iggy"), client.WithDialer(s.connect)}, opts...)...)
	if err != nil {
		s.t.Fatalf("dial %s: %v\n%s", s.address, err, s.output)
	}
	s.t.Cleanup(func() { c.Close() })
	return c
}
