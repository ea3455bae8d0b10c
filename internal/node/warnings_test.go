package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/testutil/memnet"
)

func TestShardsWhoseLogsMayFillTheDiskGetAWarning(t *testing.T) {
	t.Parallel()
	for shards, warns := range map[int]bool{1: false, 32: true} {
		c := runConfig()
		c.System.Path, c.System.Shards, c.WAL.Limit = t.TempDir(), shards, 1<<40
		ctx, stop := context.WithCancel(t.Context())
		var log strings.Builder
		err := Run(ctx, Options{Config: c, Log: slog.New(slog.NewTextHandler(&log, nil)), Ready: func(*Node) { stop() }})
		if stop(); err != nil || strings.Contains(log.String(), "lower system.shards") != warns {
			t.Errorf("%d shards: %v\n%s", shards, err, &log)
		}
	}
}

func TestAGeneratedPasswordIsOnlyOnTheConsole(t *testing.T) {
	c := runConfig()
	c.System.Path, c.Root = t.TempDir(), config.Root{}
	c.TCP.Address, c.HTTP.Address, c.HTTP.Enabled, c.QUIC.Enabled, c.WebSocket.Enabled = "0.0.0.0:1", "0.0.0.0:2", true, false, false
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var log, console strings.Builder
	var kept string
	if err := Run(ctx, Options{Config: c, Log: slog.New(slog.NewTextHandler(&log, nil)), Console: &console, Network: memnet.New(0).Host("node"), Ready: func(n *Node) {
		kept = fmt.Sprint(n.warnings.Warnings())
		stop()
	}}); err != nil {
		t.Fatal(err)
	}
	var password string
	fmt.Sscanf(console.String(), generatedMark+" iggy, password %s", &password)
	if password == "" || strings.Contains(log.String()+kept, password) || !strings.Contains(kept, "without TLS") {
		t.Errorf("showed %s\nand kept %s\nof the log %s", &console, kept, &log)
	}
}
