package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
)

var noRoom = memdisk.Fault{Class: memdisk.FullCopyOnWrite, Times: memdisk.Forever}

// A start on a full disk waits and says so. It can be stopped, and goes on when there is room.
func TestStartWaitsForRoom(t *testing.T) {
	t.Parallel()
	d := memdisk.New(memdisk.Options{})
	for _, room := range []bool{false, true, false, true} { // an empty disk, then one with data
		d.Inject(noRoom)
		ctx, cancel := context.WithCancel(t.Context())
		waited, served := false, false
		log := slog.New(onMessage{slog.DiscardHandler, func(msg string) {
			if !strings.Contains(msg, "free disk space") {
				return
			}
			if waited = true; room {
				d.ClearFaults()
			} else {
				cancel()
			}
		}})
		err := Run(ctx, Options{Config: runConfig(), Log: log, Disk: d, Ready: func(*Node) { served = true; cancel() }})
		cancel()
		if err != nil || !waited || served != room {
			t.Fatalf("room comes %v: waited %v, served %v, %v", room, waited, served, err)
		}
	}
}

func TestUnattendedStartFailsOnAFullDisk(t *testing.T) {
	t.Parallel()
	d := memdisk.New(memdisk.Options{})
	d.Inject(noRoom)
	err := Run(t.Context(), Options{Config: runConfig(), Log: slog.New(slog.DiscardHandler), Disk: d, FailOnFullDisk: true})
	if err == nil || !strings.Contains(err.Error(), "MiB on it") {
		t.Errorf("got %v, want the space to free", err)
	}
}

// A node whose log takes nothing stays ready and warns. Its own operations wait, and it stops without an error.
func TestFullDiskIsAWarning(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	ctx, cancel := context.WithCancel(t.Context())
	err := Run(ctx, Options{Config: runConfig(), Log: slog.New(slog.DiscardHandler), Disk: d, Ready: func(n *Node) {
		defer cancel()
		d.Inject(noRoom)
		n.cfg.Tokens.MaxPerUser++
		for warned := false; !warned; {
			s := n.Ready(ctx)
			warned = len(s.Warnings) > 0
			short, stop := context.WithTimeout(ctx, 5*bootstrapRetry)
			err := n.bootstrap(short)
			stop()
			if !s.OK || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("ready: %+v; new settings: %v, want them to wait", s, err)
				return
			}
		}
	}})
	if err != nil {
		t.Errorf("the stop ends with %v", err)
	}
}

// A node of a cluster that has formatted its disk, and has done nothing else, waits for room too.
func TestFormattedNodeWaitsForRoom(t *testing.T) {
	c, d := members(t, 2), empty()
	if err := engine.Format(d, engine.Options{Config: c[0], Nodes: 2, Clock: wallClock{}, Random: randomUint64}); err != nil {
		t.Fatal(err)
	}
	d.Inject(memdisk.Fault{Class: memdisk.NoSpace})
	begin(t, c[1], empty())
	begin(t, c[0], d).serves(t)
}

func TestOnlyUnsetSizesAreFittedToTheDisk(t *testing.T) {
	usual := config.Default()
	for set, want := range map[string][2]bool{
		"system.shards=1": {true, true},
		"wal.file_size=" + usual.WAL.FileSize.String():                         {false, false},
		"wal.limit=" + usual.WAL.Limit.String():                                {false, false},
		"metadata.checkpoint_bytes=" + usual.Metadata.CheckpointBytes.String(): {true, false},
	} {
		c, sources, err := config.Load(config.LoadInput{Set: []string{set}})
		fitLogs(&c, sources, 64<<20)
		if got := [2]bool{c.WAL != usual.WAL, c.Metadata.CheckpointBytes != usual.Metadata.CheckpointBytes}; got != want || err != nil {
			t.Errorf("%s: the logs and the checkpoints were fitted: %v, %v; want %v", set, got, err, want)
		}
	}
}

func TestSpaceToStartCoversTheFilesOfAnEarlierRelease(t *testing.T) {
	var c config.Config
	c.System.Path, c.System.Shards, c.WAL.FileSize = t.TempDir(), 2, 4<<20
	file := filepath.Join(c.System.Path, layout.ShardLog(1), "1.wal")
	err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600), os.Truncate(file, 64<<20))
	if got := spaceToStart(&c, nil) >> 20; got != 2*4+64+8 || err != nil {
		t.Errorf("%d MiB for two new logs and a copy of 64 MiB (%v)", got, err)
	}
}
