package disk

import (
	"errors"
	"fmt"
	"path"
)

// TmpSuffix is appended to the name of a file while Replace writes it.
const TmpSuffix = ".tmp"

// Stage is a step of Replace.
type Stage uint8

// The steps of Replace, in order.
const (
	StageWrite Stage = iota + 1
	StageSync
	StageRename
	StageSyncDir
)

// String names the step.
func (s Stage) String() string {
	switch s {
	case StageWrite:
		return "write"
	case StageSync:
		return "sync"
	case StageRename:
		return "rename"
	case StageSyncDir:
		return "sync directory"
	}
	return fmt.Sprintf("stage %d", uint8(s))
}

// ReplaceError says which step of Replace failed. After StageSyncDir failed, the file has the new
// content, but a power loss may bring the old content back. After any other step failed, the old
// content is untouched.
type ReplaceError struct {
	Name  string
	Stage Stage
	Err   error
}

// Error names file, stage and cause.
func (e *ReplaceError) Error() string {
	return fmt.Sprintf("disk: replace %s: %v: %v", e.Name, e.Stage, e.Err)
}

// Unwrap returns the cause.
func (e *ReplaceError) Unwrap() error { return e.Err }

// Replace atomically replaces the content of a file with the concatenation of pieces. After any
// failure or crash the file has either the old content or the new one; when Replace succeeds, the
// new one is durable. Errors are *ReplaceError.
//
// The content is written to name + TmpSuffix, synced, and only then renamed; otherwise a power loss
// could leave the file with bytes that never reached the device. Then the directory is synced,
// which makes the rename durable. A later process cannot know whether that sync happened, so it
// must call SyncDir before it relies on what it reads.
func Replace(d Disk, name string, pieces [][]byte) error {
	if _, twice := d.(copying); twice {
		return replaceBoth(d, name, pieces)
	}
	if err := renameNew(d, name+TmpSuffix, name, pieces); err != nil {
		return err
	}
	return syncName(d, name)
}

// renameNew writes and syncs tmp, and renames it to name.
func renameNew(d Disk, tmp, name string, pieces [][]byte) error {
	stage, err := writeNew(d, tmp, pieces)
	if err == nil {
		stage, err = StageRename, d.Rename(tmp, name)
	}
	if err != nil {
		d.Remove(tmp) // if this fails, the next attempt removes it
		return &ReplaceError{Name: name, Stage: stage, Err: err}
	}
	return nil
}

func syncName(d Disk, name string) error {
	if err := d.SyncDir(path.Dir(name)); err != nil {
		return &ReplaceError{Name: name, Stage: StageSyncDir, Err: err}
	}
	return nil
}

// writeNew makes a file and syncs it. It first removes a file that an earlier attempt left:
// after a failed sync only a new file can be trusted.
func writeNew(d Disk, name string, pieces [][]byte) (stage Stage, err error) {
	if err := d.Remove(name); err != nil && !errors.Is(err, ErrNotExist) {
		return StageWrite, err
	}
	f, err := d.Create(name, 0)
	if err != nil {
		return StageWrite, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.WritevAt(pieces, 0); err != nil {
		return StageWrite, err
	}
	return StageSync, f.Sync()
}
