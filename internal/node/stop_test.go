package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/memnet"
)

// By default a node ends within the 30 s that Kubernetes gives, whenever its disk begins to hang. The
// time is virtual.
func TestStopWithAHangingDisk(t *testing.T) {
	const grace = 30*time.Second - time.Second // the process then waits for its standard error
	for _, when := range []string{"recovery", "request", "checkpoint", "failure"} {
		t.Run(when, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var hangs, logged atomic.Bool
				hangs.Store(when == "recovery")
				d := memdisk.New(memdisk.Options{OnCall: func(memdisk.Call) {
					if hangs.Load() {
						<-t.Context().Done()
					}
				}})
				log := slog.New(onMessage{slog.DiscardHandler, func(msg string) {
					if strings.Contains(msg, "shutdown timed out") {
						logged.Store(true)
						<-t.Context().Done() // the log is on that disk, too
					}
				}})
				c := runConfig()
				c.HTTP.Enabled, c.QUIC.Enabled, c.WebSocket.Enabled, c.TCP.Address = false, false, false, "127.0.0.1:8090"
				p := beginWith(t, Options{Config: c, Log: log, Network: memnet.New(0).Host("127.0.0.1")}, d)
				if when != "recovery" {
					p.serves(t)
					hangs.Store(true)
				}
				if when == "request" || when == "failure" {
					body, _ := metadata.Configure{Settings: metadata.Settings{ClientsMax: 64}}.Encode()
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					if p.node.runOperation(ctx, schema.OperationConfigure, body) == nil {
						t.Fatal("the disk does not hang")
					}
				}
				var want error
				if when == "failure" {
					want = ErrFailed
					p.node.fail(errors.New("a sync failed"))
				} else {
					p.stop()
				}
				select {
				case err := <-p.ended:
					p.ended <- err
					if !errors.Is(err, want) || !logged.Load() {
						t.Errorf("got %v, want %v; the log tells of it: %t", err, want, logged.Load())
					}
				case <-time.After(grace):
					t.Error("the node still runs")
				}
			})
		})
	}
}

func TestFollowerDetachesItsSessionsWhenItStops(t *testing.T) {
	watch(t, 3, func(w *watched) {
		follower := w.startAll()[1]
		w.dialOnly(1)
		w.halt(follower)
		if warnings := fmt.Sprint(follower.node.warnings.Warnings()); strings.Contains(warnings, "detached") {
			w.Error(warnings)
		}
	})
}
