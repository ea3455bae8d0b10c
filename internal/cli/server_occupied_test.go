package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"galgo/internal/config"
	"galgo/internal/storage/disk"
	"galgo/internal/sys/bind"
	"galgo/internal/sys/freeport"
)

// The wait is bounded, and runs in virtual time. Other errors are left for the node's startup to
// report.
func TestStartWaitsUntilFree(t *testing.T) {
	for _, tc := range []struct {
		name   string
		looks  int // how many find err
		err    error
		status Exit
		waits  bool
	}{
		{"free", 0, nil, ExitOK, false},
		{"held for a moment", 3, disk.ErrLocked, ExitOK, true},
		{"port in use for ever", 1 << 30, fmt.Errorf("tcp.address: %w", syscall.EADDRINUSE), ExitOccupied, true},
		{"no such address yet", 5, syscall.EADDRNOTAVAIL, ExitOK, true},
		{"not allowed", 1 << 30, fs.ErrPermission, ExitOK, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				looks := 0
				err := waitUntilFree(t.Context(), slog.New(slog.NewTextHandler(&log, nil)), func() error {
					if looks++; looks <= tc.looks {
						return tc.err
					}
					return nil
				})
				if got := statusOf(err); got != tc.status || err != nil && !errors.Is(err, tc.err) {
					t.Errorf("got %v with status %d, want %d", err, got, tc.status)
				}
				if got := strings.Count(log.String(), "waiting for an address"); (got == 1) != tc.waits || got > 1 {
					t.Errorf("the log has %d lines, want one: %t\n%s", got, tc.waits, &log)
				}
			})
		})
	}
}

// Each address and the data directory is probed, and is free again afterwards.
func TestFindOccupied(t *testing.T) {
	c := config.Default()
	c.TakeFreePorts()
	c.System.Path = t.TempDir()
	for range 2 {
		if err := findOccupied(c); err != nil {
			t.Fatal(err)
		}
	}
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	for setting, take := range map[string]func(*config.Config){
		"tcp.address":       func(c *config.Config) { c.TCP.Address = tcp.Addr().String() },
		"websocket.address": func(c *config.Config) { c.WebSocket.Address = tcp.Addr().String() },
		"kafka.address":     func(c *config.Config) { c.Kafka.Address = tcp.Addr().String() },
		"http.address":      func(c *config.Config) { c.HTTP.Address = tcp.Addr().String() },
		"admin.address":     func(c *config.Config) { c.Admin.Address = tcp.Addr().String() },
		"quic.address":      func(c *config.Config) { c.QUIC.Address = udp.LocalAddr().String() },
	} {
		taken := c
		take(&taken)
		if err := findOccupied(taken); !errors.Is(err, syscall.EADDRINUSE) || !strings.Contains(err.Error(), setting) {
			t.Errorf("%s is taken: %v", setting, err)
		}
	}
	d, err := disk.OpenOS(c.System.Path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := findOccupied(c); !errors.Is(err, disk.ErrLocked) {
		t.Errorf("the directory is held: %v", err)
	}
}

func TestStopWhileTheDataDirectoryHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		hang := func() error { stop(); <-t.Context().Done(); return nil }
		if err := waitUntilFree(ctx, slog.New(slog.DiscardHandler), hang); err != nil {
			t.Error(err)
		}
	})
}

func TestNobodyConnectsToTheProbeOfAnAddress(t *testing.T) {
	t.Parallel()
	ports, err := freeport.Take(1)
	if err != nil {
		t.Fatal(err)
	}
	address := freeport.Loopback(ports[0])
	ctx, dialed := context.WithCancel(t.Context())
	go func() {
		defer dialed()
		for range 2000 {
			if c, err := net.Dial("tcp", address); err == nil {
				c.Close()
				t.Error("a client has connected, and takes the server for started")
				return
			}
		}
	}()
	for ctx.Err() == nil && err == nil {
		err = errors.Join(bind.Once("tcp", address), bind.Once("tcp", fmt.Sprint("0.0.0.0:", ports[0])))
	}
	if <-ctx.Done(); err != nil {
		t.Error(err)
	}
}
