package node

import (
	"context"
	"errors"
	"time"

	"galgo/internal/storage/disk"
)

const (
	// spaceBackoffMin is the shortest backoff between attempts to start on a full disk.
	spaceBackoffMin = 250 * time.Millisecond
	// spaceBackoffFactor is the ratio of the backoff to the duration of an attempt, which may read
	// all WAL files.
	spaceBackoffFactor = 3
	// spaceLogInterval is how often the wait for disk space is logged.
	spaceLogInterval = time.Minute
)

// retryOnFullDisk retries a step of the start while it fails because the disk is full, until ctx or
// work ends. The step must keep no state from a failed attempt. The next attempt then sees the disk
// as a new process would, and relies on no earlier sync.
func (n *Node) retryOnFullDisk(ctx, work context.Context, step func() error) error {
	defer n.health.waitsFor("")
	var logged time.Time
	for {
		began := time.Now()
		err := step()
		if !errors.Is(err, disk.ErrNoSpace) || errors.Is(err, ErrOutdatedDisk) || errors.Is(err, ErrNewerBoot) {
			return err
		}
		n.health.waitsFor("disk space: " + n.fullDisk())
		if time.Since(logged) >= spaceLogInterval {
			logged = time.Now()
			n.log.Warn("waiting for free disk space to start", "err", err)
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

func (n *Node) fullDisk() string { return "the disk of " + n.cfg.System.Path + " is full" }
