package cli

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/node"
)

// supervisor tells systemd how the server is, with datagrams of lines NAME=value to the socket that
// NOTIFY_SOCKET names. Without that variable it does nothing.
type supervisor struct {
	socket   *net.UnixConn // nil if nobody listens
	interval time.Duration // between signs of life; 0 if none are wanted
	live     atomic.Value  // func(context.Context) bool, once there is a node that serves
	log      *slog.Logger
	pings    sync.WaitGroup
}

func newSupervisor(getenv func(string) string, log *slog.Logger) *supervisor {
	s := &supervisor{log: log}
	name := getenv("NOTIFY_SOCKET")
	if name == "" {
		return s
	}
	// A name that begins with @ is in the abstract name space; package net knows that.
	socket, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		log.Warn("cannot notify systemd", "NOTIFY_SOCKET", name, "err", err)
		return s
	}
	s.socket = socket
	if pid := getenv("WATCHDOG_PID"); pid == "" || pid == strconv.Itoa(os.Getpid()) {
		const perTimeout = 3 // a sign may be late or be left out once
		µs, _ := strconv.ParseInt(getenv("WATCHDOG_USEC"), 10, 64)
		s.interval = max(0, time.Duration(µs)*time.Microsecond/perTimeout)
	}
	return s
}

// notifyTimeout is how long a full socket may hold up the start or the stop of the server.
const notifyTimeout = time.Second

func (s *supervisor) notify(state string) {
	if s.socket == nil {
		return
	}
	_ = s.socket.SetWriteDeadline(time.Now().Add(notifyTimeout)) // Write has the same error
	if _, err := s.socket.Write([]byte(state)); err != nil {
		s.log.Warn("cannot notify systemd", "state", state, "err", err)
	}
}

// serves is called when clients can connect.
func (s *supervisor) serves(n *node.Node) {
	s.live.Store(func(ctx context.Context) bool { return n.Live(ctx).OK })
	s.notify(fmt.Sprintf("READY=1\nSTATUS=serves clients at %v", n.Addr()))
}

// begin has signs of life sent, and the begin of the stop when ctx ends, until end is called.
func (s *supervisor) begin(ctx context.Context) (end func()) {
	if s.socket == nil {
		return func() {}
	}
	stopping := context.AfterFunc(ctx, func() { s.notify("STOPPING=1") })
	pinging, stop := context.WithCancel(context.Background())
	if s.interval > 0 {
		s.pings.Go(func() { s.pingLoop(pinging) })
	}
	return func() {
		stopping()
		stop()
		s.pings.Wait()
		s.socket.Close()
	}
}

func (s *supervisor) pingLoop(ctx context.Context) {
	again := time.NewTicker(s.interval)
	defer again.Stop()
	for {
		s.ping(ctx)
		select {
		case <-ctx.Done():
			return
		case <-again.C:
		}
	}
}

// ping sends a sign of life if every loop of the node answers. A node that is recovering, or waits for
// other nodes, is alive.
func (s *supervisor) ping(ctx context.Context) {
	if live, ok := s.live.Load().(func(context.Context) bool); !ok || live(ctx) {
		s.notify("WATCHDOG=1")
	}
}
