package segment

import (
	"errors"
	"fmt"

	"galgo/internal/storage/cipher"
)

// Sentinel errors. ErrCorrupt, ErrMissing and ErrUnexplained come wrapped in a
// CorruptionError that names the file.
var (
	// ErrCorrupt: bytes below the recovery point are not what was written.
	ErrCorrupt = errors.New("damaged")
	// ErrMissing: a file that the checkpoint names is absent or too short.
	ErrMissing = errors.New("missing")
	// ErrUnexplained: there is a segment file, or a record in one, that neither
	// the checkpoint nor the log accounts for, as when the newest checkpoint was
	// lost or belongs to other files.
	ErrUnexplained = errors.New("not explained by checkpoint and log")
	// ErrStale: the files a plan names were purged, truncated, removed or closed
	// since it was made. Poll again.
	ErrStale = errors.New("segment: plan is stale, poll again")
)

// CorruptionError says which file of a group is damaged, where, and what to do. It
// wraps ErrCorrupt, ErrMissing or ErrUnexplained, or an error of the cipher if a
// batch has a right checksum and cannot be decrypted.
type CorruptionError struct {
	Kind   error // one of the sentinels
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
		return "nothing was changed: restore the shard's checkpoint and log, or move the file away if it is not of this group"
	case errors.Is(e.Kind, cipher.ErrKeyUnknown):
		return "add that key to system.encryption.older_keys"
	case errors.Is(e.Kind, cipher.ErrKeyMissing):
		return "set system.encryption.enabled to true, and the key"
	}
	return "restore the file from a replica or a backup"
}
