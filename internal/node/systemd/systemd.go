// Package systemd implements the sd_notify protocol: it reports readiness, watchdog pings and the start
// of a shutdown to systemd. A failure to notify is logged, and never stops the server.
package systemd

import (
	"context"
	"log/slog"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// Notifier sends datagrams of NAME=value lines to the socket that NOTIFY_SOCKET names. Without that
// variable it does nothing.
type Notifier struct {
	socket   *net.UnixConn // nil without systemd
	interval time.Duration // between watchdog pings; 0 if the watchdog is disabled
	live     atomic.Value  // func(context.Context) bool; see SetLiveness
	log      *slog.Logger
	pings    sync.WaitGroup
}

// New connects to the socket that the environment names.
func New(getenv func(string) string, log *slog.Logger) *Notifier {
	s := &Notifier{log: log}
	name := getenv("NOTIFY_SOCKET")
	if name == "" {
		return s
	}
	// A name that begins with @ is in the abstract name space; package net knows that.
	socket, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		log.Warn("cannot notify systemd; the server keeps running, but systemd may time it out", "NOTIFY_SOCKET", name, "err", err)
		return s
	}
	s.socket = socket
	if pid := getenv("WATCHDOG_PID"); pid == "" || pid == strconv.Itoa(os.Getpid()) {
		const perTimeout = 3 // a ping may be late, or be skipped once
		µs, _ := strconv.ParseInt(getenv("WATCHDOG_USEC"), 10, 64)
		s.interval = max(0, time.Duration(µs)*time.Microsecond/perTimeout)
	}
	return s
}

// notifyTimeout is how long a full socket may delay the start or the shutdown of the server.
const notifyTimeout = time.Second

func (s *Notifier) notify(state string) {
	if s.socket == nil {
		return
	}
	_ = s.socket.SetWriteDeadline(time.Now().Add(notifyTimeout)) // Write reports the same error
	if _, err := s.socket.Write([]byte(state)); err != nil {
		s.log.Warn("cannot notify systemd; the server keeps running, but systemd may time it out", "state", state, "err", err)
	}
}

// Ready reports that the service has started, with a status line for systemctl.
func (s *Notifier) Ready(status string) { s.notify("READY=1\nSTATUS=" + status) }

// SetLiveness sets a liveness check. From then on a watchdog ping is sent only if live returns
// true.
func (s *Notifier) SetLiveness(live func(context.Context) bool) { s.live.Store(live) }

// Start sends watchdog pings, and reports the shutdown when ctx is done, until end is called.
func (s *Notifier) Start(ctx context.Context) (end func()) {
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

func (s *Notifier) pingLoop(ctx context.Context) {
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

// ping sends a watchdog ping unless the liveness check fails. Before there is a check, the node is
// recovering or waiting for its peers, and counts as live.
func (s *Notifier) ping(ctx context.Context) {
	if live, ok := s.live.Load().(func(context.Context) bool); !ok || live(ctx) {
		s.notify("WATCHDOG=1")
	}
}
