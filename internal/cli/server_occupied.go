package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"syscall"
	"time"

	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/storage/disk"
)

// ExitOccupied is the exit status of a server whose address or data directory was not free in time. It is
// EX_TEMPFAIL of sysexits.h: the same start may succeed later.
const ExitOccupied Exit = 75

// occupiedError means that an address or the data directory is in use by another process, or that
// the address is not available yet.
type occupiedError struct{ error }

func (e *occupiedError) Unwrap() error { return e.error }

// statusOf extends exitOf with the exit statuses that only a server has.
func statusOf(err error) Exit {
	if child, ok := errors.AsType[*childError](err); ok {
		return child.status
	}
	if _, ok := errors.AsType[*occupiedError](err); ok {
		return ExitOccupied
	}
	return exitOf(err)
}

// markOccupied wraps err in an occupiedError if it means that an address or the data directory is
// not free.
func markOccupied(err error) error {
	if errors.Is(err, disk.ErrLocked) || errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, syscall.EADDRNOTAVAIL) {
		return &occupiedError{err}
	}
	return err
}

const (
	// occupiedMax is how long a starting server waits for its addresses and its data directory. The
	// previous server rarely takes longer to exit. If it does, or the network is not up yet, the
	// supervisor restarts this one.
	occupiedMax   = 10 * time.Second
	occupiedPause = 250 * time.Millisecond
)

// waitUntilFree calls look until it finds nothing occupied, for at most occupiedMax. Any other
// error ends the wait too, and is left for the node's startup to report.
func waitUntilFree(ctx context.Context, log *slog.Logger, look func() error) error {
	begun := time.Now()
	for first := true; ; first = false {
		err := markOccupied(unlessStopped(ctx, look))
		if _, occupied := errors.AsType[*occupiedError](err); !occupied {
			return nil
		}
		if time.Since(begun) >= occupiedMax {
			return fmt.Errorf("%w (waited %v)", err, occupiedMax)
		}
		if first {
			log.Warn("waiting for an address or the lock of the data directory, which another process holds; the server starts as soon as both are free, or exits when the wait times out", "err", err, "at most", occupiedMax)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(occupiedPause):
		}
	}
}

// unlessStopped returns the result of look, or nil as soon as ctx ends: look may hang on a disk.
func unlessStopped(ctx context.Context, look func() error) error {
	result := make(chan error, 1)
	go func() { result <- look() }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return nil
	}
}

// findOccupied acquires and releases the data directory and each address that the server needs.
func findOccupied(c config.Config) error {
	d, err := disk.OpenOS(c.System.Path)
	if err != nil {
		return err
	}
	if err := d.Close(); err != nil {
		return err
	}
	return node.CheckAddresses(&c)
}
