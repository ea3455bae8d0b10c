package node

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"galgo/internal/sys/clock"
	"galgo/internal/testutil/memnet"
)

func TestPausedRetentionIsLoggedWhileTheDiskFills(t *testing.T) {
	for _, c := range []struct {
		topics      int
		free, total uint64
		warns       bool
	}{{1, 199, 1000, true}, {1, 200, 1000, false}, {0, 1, 1000, false}, {1, 0, 0, false}} {
		var out strings.Builder
		warnOfPausedRetention(slog.New(slog.NewTextHandler(&out, nil)), c.topics, c.free, c.total)
		if strings.Contains(out.String(), "galgo restore resume-retention") != c.warns {
			t.Errorf("%+v: logged %q", c, out.String())
		}
	}
}

func TestAStoreOnTheDeviceOfTheDataIsLoggedAtTheStart(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("devices are not compared")
	}
	c := runConfig()
	c.System.Path, c.Store.URL = t.TempDir(), filepath.Join(t.TempDir(), "not yet created")
	c.TCP.Address, c.HTTP.Enabled, c.QUIC.Enabled, c.WebSocket.Enabled = "0.0.0.0:1", false, false, false
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	var watcher sync.WaitGroup
	defer watcher.Wait()
	if err := Run(ctx, Options{Config: c, Log: slog.New(slog.NewTextHandler(io.Discard, nil)), Network: memnet.New(0).Host("node"), Ready: func(n *Node) {
		watcher.Go(func() {
			defer stop()
			for !strings.Contains(fmt.Sprint(n.warnings.Warnings()), "on the same device as the data") {
				if !clock.Sleep(ctx, clock.System{}, 10*time.Millisecond) {
					t.Error("the warning is missing")
					return
				}
			}
		})
	}}); err != nil {
		t.Fatal(err)
	}
}
