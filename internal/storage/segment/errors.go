package segment

import (
	"errors"
	"fmt"

	"galgo/internal/storage/cipher"
	"galgo/internal/sys/buffer"
)

// ErrCorrupt, ErrMissing and ErrUnexplained are always wrapped in a CorruptionError, which names
// the file.
var (
	// ErrCorrupt means that bytes before the recovery point differ from the bytes that were
	// written.
	ErrCorrupt = errors.New("corrupt")
	// ErrMissing means that a file which the checkpoint lists is absent or too short.
	ErrMissing = errors.New("missing")
	// ErrUnexplained means that neither the checkpoint nor the write-ahead log accounts for a
	// segment file, or for a batch in it. This happens when the newest checkpoint was lost, or
	// belongs to other files.
	ErrUnexplained = errors.New("not covered by the checkpoint or the write-ahead log")
	// ErrStale means that a Plan or a Scanner can no longer be read: its segments were dropped, the
	// store was closed, or a batch in memory is corrupt. The caller makes a new one.
	ErrStale = errors.New("segment: the read plan is stale; poll again")
	// ErrNoMemory is buffer.ErrNoMemory.
	ErrNoMemory = buffer.ErrNoMemory
)

// CorruptionError reports which file of a group is corrupt, at which position, and what to do. It
// wraps ErrCorrupt, ErrMissing or ErrUnexplained. If a batch has a valid checksum but cannot be
// decrypted, it wraps an error of package cipher instead.
type CorruptionError struct {
	Kind   error // the wrapped sentinel
	Group  uint64
	File   string
	Pos    uint64 // byte position in the file
	Reason string
}

// Error names the group, the file, the position, the finding and the next step.
func (e *CorruptionError) Error() string {
	return fmt.Sprintf("segment: group %d: %s at byte %d: %v: %s; %s",
		e.Group, e.File, e.Pos, e.Kind, e.Reason, e.nextStep())
}

// Unwrap returns the sentinel.
func (e *CorruptionError) Unwrap() error { return e.Kind }

func (e *CorruptionError) nextStep() string {
	switch {
	case errors.Is(e.Kind, ErrUnexplained):
		return "no file was changed: restore the shard's checkpoint and write-ahead log, or move the file away if it does not belong to this group"
	case errors.Is(e.Kind, errUndecodable):
		return "all replicas store the same bytes, so report this as a bug; consumers can seek past the batch"
	case errors.Is(e.Kind, errUpload):
		return "a replica that has the file uploads it again; if none has, copy the object back from a copy of the store, or seek past the segment"
	case errors.Is(e.Kind, errReceived):
		return "poll again; if it recurs, check the memory of this node and of the nodes that have the partition"
	case errors.Is(e.Kind, cipher.ErrKeyUnknown):
		return "add that key to system.encryption.older_keys"
	case errors.Is(e.Kind, cipher.ErrKeyMissing):
		return "set system.encryption.enabled to true, and configure the key"
	}
	return "restore the file from a replica or a backup"
}
