//go:build linux

package test

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/iggy/wire"
)

// SIGTERM stops the server in order: it exits with status 0, and the next start finds a checkpoint and
// all acknowledged messages.
func TestStopsInOrder(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.start()
	ctx := context.Background()
	c := s.dial()
	if _, err := c.CreateStream(ctx, "s"); err != nil {
		t.Fatal(err)
	}
	stream, topic := galgo.NamedID("s"), galgo.NamedID("t")
	if _, err := c.CreateTopic(ctx, stream, client.TopicSpec{Name: "t", Partitions: 1}); err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if _, err := c.SendMessages(ctx, stream, topic, galgo.ToPartition(0), []galgo.Message{{Payload: fmt.Append(nil, "m", i)}}); err != nil {
			t.Fatal(err)
		}
	}
	c.Close()
	if status := s.stop(); status != 0 {
		t.Fatalf("exit status %d\n%s", status, s.output)
	}
	s.start()
	defer s.kill()
	next := 0
	readAll(ctx, t, s.dial(), stream, topic, 0, func(_ uint64, payload string) {
		if payload != fmt.Sprint("m", next) {
			t.Fatalf("message %d is %q", next, payload)
		}
		next++
	})
	if next != 100 {
		t.Fatalf("%d messages after the restart, want 100", next)
	}
}

// Clients that say nothing, stop within a request, or read no answers do not hold up the stop.
func TestStopWithStuckClients(t *testing.T) {
	t.Parallel()
	admin, http, websocket := freeAddress(t), freeAddress(t), freeAddress(t)
	s := newServer(t, "GALGO_ADMIN_ADDRESS="+admin, "GALGO_HTTP_ADDRESS="+http, "GALGO_WEBSOCKET_ADDRESS="+websocket, "GALGO_MESSAGE_BUS_HANDSHAKE_GRACE=1m")
	s.start()
	deaf, err := dialRaw(s.address)
	failOnAny(t, err)
	defer deaf.conn.Close()
	request := string(deaf.frame(wire.OperationNonReplicated, 1, nil))
	requests := []byte(strings.Repeat(request, 1000))
	for err == nil { // until the server, whose answers pile up, reads no more
		deaf.conn.SetWriteDeadline(time.Now().Add(time.Second))
		_, err = deaf.conn.Write(requests)
	}
	if !os.IsTimeout(err) {
		t.Fatal(err)
	}
	for _, c := range [][2]string{{s.address, ""}, {s.address, request[:100]}, {websocket, "GET /"}, {admin, "GET /"},
		{http, "POST /users/login HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n{"}} {
		conn, err := net.Dial("tcp", c[0])
		failOnAny(t, err)
		defer conn.Close()
		fmt.Fprint(conn, c[1])
	}
	s.dial() // by now the others are accepted
	if status, log := s.stop(), s.output.String(); status != 0 || strings.Contains(log, "shutdown_timeout") {
		t.Errorf("exit status %d\n%s", status, log)
	}
}

// A second server on the same data directory refuses to start, and says that the
// directory is in use.
func TestSecondServerOnADirectoryIsRefused(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.start()
	defer s.kill()
	out, status := run(t, append(s.environment(), "GALGO_TCP_ADDRESS="+freeAddress(t)), "server")
	if status == 0 || !strings.Contains(out, s.dir) || !strings.Contains(out, "in use") {
		t.Errorf("status %d, output:\n%s", status, out)
	}
}

// A port in use is a clear error, and the failed start leaves the data directory usable.
func TestTakenPortIsAClearError(t *testing.T) {
	t.Parallel()
	s, other := newServer(t), newServer(t)
	s.start()
	defer s.kill()
	out, status := run(t, append(other.environment(), "GALGO_TCP_ADDRESS="+s.address), "server")
	if status == 0 || !strings.Contains(out, "tcp.address") || !strings.Contains(out, s.address) {
		t.Errorf("status %d, output:\n%s", status, out)
	}
	other.start()
	other.kill()
}

// Some supervisors read the log of a process through a pipe, and let it fill. The server goes on and stops in order.
func TestLogThatNobodyReads(t *testing.T) {
	t.Parallel()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	defer writer.Close()
	const setPipeSize = 1031 // F_SETPIPE_SZ of Linux
	if _, _, errno := syscall.Syscall(syscall.SYS_FCNTL, writer.Fd(), setPipeSize, 4<<10); errno != 0 {
		t.Fatal(errno)
	}
	s := newServer(t)
	s.stderr = writer
	s.start()
	for range 30 { // each login is a line of some 200 bytes
		s.dial().Close()
	}
	if status := s.stop(); status != 0 {
		t.Errorf("exit status %d", status)
	}
}
