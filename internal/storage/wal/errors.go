package wal

import (
	"errors"
	"fmt"
	"strings"

	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// Errors of a log. Those of Open and of reads come wrapped in an *Error.
var (
	// ErrPoisoned means that an earlier write or fsync has failed. The log accepts no more writes,
	// because a later success would not show what the failure has lost. Reads still work.
	ErrPoisoned = errors.New("wal: poisoned by a failed write or sync; it accepts no more writes until a restart")
	// ErrUnfinished means that the disk filled up during a write. The log completes that write
	// later; see Write.
	ErrUnfinished = errors.New("wal: a write is waiting for disk space")
	// ErrDamaged means that bytes which were durable are corrupt.
	ErrDamaged = errors.New("damaged")
	// ErrMissing means that a required file, or the first ops of a group, are missing.
	ErrMissing = errors.New("missing")
	// ErrForeign means that a file belongs to another cluster, replica or shard, or has another
	// file's name.
	ErrForeign = errors.New("foreign")
	// ErrVersion means that this release does not know the format.
	ErrVersion = errors.New("unknown version")
	// ErrNotFound means that the log does not hold the op: it was never written, or was truncated
	// or released.
	ErrNotFound = errors.New("wal: op is not in the log")
)

// Full reports whether an error means only that the disk is full. The log is usable again once
// there is space.
func Full(err error) bool { return errors.Is(err, disk.ErrNoSpace) && !errors.Is(err, ErrPoisoned) }

// Advice to the operator, for Error.Next.
const (
	nextRestore = "nothing was changed; restore the file from a copy, or rebuild this replica from its peers"
	nextSpares  = "nothing was changed; only empty spare files follow. Restore the missing files from a copy, or rebuild this replica from its peers. " +
		"If neither is possible, remove %s and start again: that loses only the records of the missing files, which had none if a start on a full disk has removed them"
	nextForeign = "nothing was changed; put back the data directory that belongs to this node"
	nextUpgrade = "nothing was changed; start the version of galgo that wrote it, or a later one"
)

// Error describes a problem in the log and its location. errors.Is matches its Kind.
type Error struct {
	Kind   error       // ErrDamaged, ErrMissing, ErrForeign or ErrVersion
	File   string      // name below the data directory; a directory if no file is at fault
	Offset int64       // bytes; -1 if the whole file is meant
	Group  vsr.GroupID // if HasOp
	Op     vsr.Op      // if HasOp
	HasOp  bool
	Reason string // what was found, with the numbers
	Next   string // what the operator can do
}

// Error names file, offset, group and op, what was found, and the next step.
func (e *Error) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "wal: %s", e.File)
	if e.Offset >= 0 {
		fmt.Fprintf(&b, " at %d", e.Offset)
	}
	if e.HasOp {
		fmt.Fprintf(&b, ": group %d op %d", e.Group, e.Op)
	}
	fmt.Fprintf(&b, ": %v: %s", e.Kind, e.Reason)
	if e.Next != "" {
		fmt.Fprintf(&b, " (%s)", e.Next)
	}
	return b.String()
}

// Unwrap returns the kind.
func (e *Error) Unwrap() error { return e.Kind }
