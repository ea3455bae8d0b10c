package node

import (
	"context"
	"errors"
	"time"

	"galgo/internal/storage/disk"
)

const (
	// roomPauseMin is the least pause between two attempts of a start on a full disk.
	roomPauseMin = 250 * time.Millisecond
	// roomPauseFactor is how many times longer than the attempt the pause is: an attempt may read all logs.
	roomPauseFactor = 3
	// roomReminder is how often the log says that the start waits.
	roomReminder = time.Minute
)

// withRoom runs a step of the start again and again while it fails for want of room, until ctx or work ends.
// The step must keep nothing of a failed attempt. Then the next one finds the disk as a new process would, and like
// that one relies on no sync that was made before.
func (n *Node) withRoom(ctx, work context.Context, step func() error) error {
	defer n.health.waitsFor("")
	var told time.Time
	for {
		began := time.Now()
		err := step()
		if !errors.Is(err, disk.ErrNoSpace) || errors.Is(err, ErrPast) || errors.Is(err, ErrOutlived) {
			return err
		}
		n.health.waitsFor("room: " + n.fullDisk())
		if time.Since(told) >= roomReminder {
			told = time.Now()
			n.log.Warn("the start waits for room on the disk", "err", err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-work.Done():
			return context.Cause(work)
		case <-time.After(max(roomPauseMin, roomPauseFactor*time.Since(began))):
		}
	}
}

func (n *Node) fullDisk() string { return "the disk of " + n.cfg.System.Path + " is full" }
