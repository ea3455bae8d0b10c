package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/bits"
	"os"
	"path/filepath"
	"time"

	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/space"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
)

const (
	// spaceBackoffMin is the shortest backoff between attempts to start on a full disk.
	spaceBackoffMin = 250 * time.Millisecond
	// spaceBackoffFactor is the ratio of the backoff to the duration of an attempt, which may read
	// all WAL files.
	spaceBackoffFactor = 3
	// spaceLogInterval is how often the wait for disk space is logged.
	spaceLogInterval = time.Minute
	// tendInterval is how often the free space is measured while the node writes little.
	tendInterval = time.Second
	// eraseAfter is the number of passes of retention for which the logs may keep deleted messages. An erasure costs a
	// busy shard its recycled files, so it must be rare.
	eraseAfter = 10
)

// newSpaceManager returns the manager of d, which wraps dir. It fits the settings to the size of the disk.
func newSpaceManager(d disk.Disk, dir *disk.OS, c *config.Config, sources config.Sources, log *slog.Logger) *space.Manager {
	if _, total, err := dir.Free(); err == nil && total > 0 && fitLogs(c, sources, total) {
		log.Info("using smaller logs than the default, because the disk is small", "wal.file_size", c.WAL.FileSize, "wal.limit", c.WAL.Limit)
	}
	return space.New(space.Options{
		Disk: d, Free: dir.Free, LogFile: int64(c.WAL.FileSize), Unwritten: int64(c.TailsMemory()), Note: log.Warn,
		IsSparse: func(name string) bool { return isSparse(filepath.Join(dir.Dir(), name)) },
	})
}

// responseDisk returns the disk for oversize responses, or nil if the node has no directory of its own.
func (n *Node) responseDisk() disk.Disk {
	if n.space == nil {
		return nil
	}
	return n.space.Disk()
}

// headroom is space.Manager.Headroom, but asks the filesystem. One that does not tell its size has no limit.
func (n *Node) headroom() uint64 {
	free, total := n.space.Free()
	if total == 0 {
		return math.MaxUint64
	}
	return free - min(free, space.Watermark(total))
}

// fitLogs lowers the default sizes of the logs on a disk of less than 16 GiB, and reports whether it has. They would take
// more than a gigabyte, and their files would not fit into the reserve.
func fitLogs(c *config.Config, sources config.Sources, total uint64) bool {
	isSet := func(name string) bool { return sources.Of(name).Layer != config.LayerDefault }
	usual := config.Default().WAL
	if c.WAL != usual || isSet("wal.file_size") || isSet("wal.limit") {
		return false
	}
	// A power of two stays the same when the reported size varies a little, so that the files can be reused.
	part := max(config.ByteSize(1)<<(bits.Len64(total)-1)/64, 1<<20)
	c.WAL.FileSize, c.WAL.Limit = min(usual.FileSize, part), min(usual.Limit, 2*part)
	if c.Metadata.CheckpointBytes == config.Default().Metadata.CheckpointBytes && !isSet("metadata.checkpoint_bytes") {
		c.Metadata.CheckpointBytes = min(c.Metadata.CheckpointBytes, part)
	}
	return c.WAL != usual
}

// retryOnFullDisk retries a step of the start while it fails because the disk is full, until ctx or
// work ends. The step must keep no state from a failed attempt. The next attempt then sees the disk
// as a new process would, and relies on no earlier sync.
func (n *Node) retryOnFullDisk(ctx, work context.Context, step func() error) error {
	defer n.health.waitsFor("")
	var logged time.Time
	for attempt := 1; ; attempt++ {
		began := time.Now()
		err := step()
		if !errors.Is(err, disk.ErrNoSpace) || errors.Is(err, ErrOutdatedDisk) || errors.Is(err, ErrNewerBoot) {
			return err
		}
		released, releaseErr := n.releaseLogSpace(attempt > 1)
		if releaseErr != nil {
			return releaseErr
		}
		if released && attempt <= 2 {
			continue
		}
		next := fmt.Sprintf("free %d MiB on it, outside the data directory, enlarge it, or move the directory to a larger one", spaceToStart(&n.cfg, n.space)>>20)
		if n.failOnFullDisk {
			return fmt.Errorf("%w; %s", err, next)
		}
		n.health.waitsFor("disk space: " + n.fullDisk() + "; " + next)
		if time.Since(logged) >= spaceLogInterval {
			logged = time.Now()
			n.log.Warn("waiting for free disk space to start", "next", next, "err", err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-work.Done():
			return context.Cause(work)
		case <-time.After(max(spaceBackoffMin, spaceBackoffFactor*time.Since(began))):
		}
	}
}

// releaseLogSpace gives a start the space that the logs hold in advance, and reports whether another attempt is of use.
// That is the last resort of a directory without a reserve, such as one that an earlier release has filled: only a running
// node can delete a topic. It takes the spare files, and with all set also the unwritten part of the files in use, whose
// next records then need free space. The logs must be closed.
func (n *Node) releaseLogSpace(all bool) (bool, error) {
	m, log := n.space, n.log
	if m == nil {
		return false, nil
	}
	d := m.Disk()
	_, err := superblock.ReadIdentity(d)
	if errors.Is(err, superblock.ErrIdentityAbsent) { // A new directory has nothing to delete, and its logs should get their blocks.
		return false, nil
	}
	m.AllowSparseFiles()
	for _, dir := range logDirs(&n.cfg, m) {
		if freed, err := wal.RemoveSpares(d, dir); errors.Is(err, wal.ErrPoisoned) { // A start must not follow a removal that may not be durable.
			return false, fmt.Errorf("the disk is full, and the spare files of the log %s cannot be removed; free some space, and check the disk: %w", dir, err)
		} else if err != nil {
			log.Debug("cannot remove the spare files of a log to start on a full disk", "log", dir, "err", err)
		} else if freed > 0 {
			log.Info("removed the spare files of a log to start on a full disk", "log", dir, "bytes", freed)
		}
		if all {
			n.freeUnwrittenPart(dir)
		}
	}
	return true, nil
}

func (n *Node) freeUnwrittenPart(logDir string) {
	name, err := wal.NewestFile(n.owned, logDir)
	if name != "" {
		err = n.owned.FreeTrailingZeros(name)
	}
	if err != nil {
		n.log.Debug("cannot free the unwritten part of a log to start on a full disk", "log", logDir, "err", err)
	}
}

// logDirs returns the directories of the logs that a start opens or creates.
func logDirs(c *config.Config, m *space.Manager) []string {
	dirs := []string{layout.MetadataLog}
	shards, _ := os.ReadDir(filepath.Join(c.System.Path, layout.Shards))
	for i := range uint32(cmp.Or(c.System.Shards, len(shards), engine.DefaultShards(c, m))) {
		dirs = append(dirs, layout.ShardLog(i))
	}
	return dirs
}

// spaceToStart returns the free bytes with which a start gets through. The failed call does not tell, because it may be a
// small one before a large one. A start creates the logs that are missing, and copies the last file of the others, one
// after the other. Those files may be larger than today's wal.file_size.
func spaceToStart(c *config.Config, m *space.Manager) int64 {
	const smallFiles = 8 << 20
	created, copied := int64(0), int64(c.WAL.FileSize)
	for _, dir := range logDirs(c, m) {
		entries, _ := os.ReadDir(filepath.Join(c.System.Path, dir))
		if len(entries) == 0 {
			created += int64(c.WAL.FileSize)
		}
		for _, e := range entries {
			if info, err := e.Info(); err == nil {
				copied = max(copied, info.Size())
			}
		}
	}
	return created + copied + smallFiles
}

func (n *Node) fullDisk() string { return "the disk of " + n.cfg.System.Path + " is full" }
