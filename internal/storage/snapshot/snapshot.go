// Package snapshot stores checkpoint files, each of which holds a state machine's state at an op. A
// file is written atomically, and verified before any of it is decoded. The metadata and the
// partitions use the same container format, and each defines its own sections.
//
// A checkpoint takes effect only when a durable record refers to it. The order is always:
//
//  1. Make the file durable (Store.Write).
//  2. Make the record with the file's checksum durable: the superblock or, for partitions, the
//     pairing record in their shard's log.
//  3. Free what the checkpoint replaces: the log below it, and older files (Store.Prune).
//
// Equal states have equal bytes, and so equal checksums, on every replica. To ensure that, a state
// machine encodes in sorted order and leaves out everything that is local to a node.
package snapshot

import (
	"encoding/hex"
	"errors"
	"fmt"
)

const (
	// FormatVersion is the version of the container, and EncryptedVersion that of a container with
	// encrypted sections.
	FormatVersion    = 1
	EncryptedVersion = 2
	// SectionsMax bounds the sections of a file.
	SectionsMax = 1024
	// SizeMax bounds a whole file in bytes: it is read into memory.
	SizeMax = 1 << 30
)

// Sum is the checkpoint checksum: XXH3-128 over a whole file but its last 16
// bytes, which hold it (high half first, as Hash128.Bytes gives it). The
// superblock pairs with it.
type Sum [16]byte

// String shows the first four bytes.
func (s Sum) String() string { return hex.EncodeToString(s[:4]) }

// Header identifies the state that a checkpoint file holds.
type Header struct {
	Cluster   [16]byte
	Group     uint64 // for the metadata the group, for partitions the shard
	Op        uint64 // the last op (or log position) whose effects are in the state
	CreatedAt uint64 // µs since the Unix epoch, from the log and not from a clock
}

// Section is a part of the state that is encoded and versioned on its own.
type Section struct {
	Kind    uint32
	Version uint32
	// Data is written back to back. A section that was read has one element.
	Data [][]byte
}

// Size returns the length of the section's data in bytes.
func (s *Section) Size() uint64 {
	var n uint64
	for _, b := range s.Data {
		n += uint64(len(b))
	}
	return n
}

// Snapshot is a file that was read and verified.
type Snapshot struct {
	Name string // of the file
	Header
	Sections  []Section // as written, in that order
	Sum       Sum
	encrypted bool // the sections are not decrypted yet; see Open
}

// Section returns the data of the first section of a kind. It fails with
// ErrNoSection if there is none, and with a *VersionError if the section does not
// have the version that the caller wants.
func (s *Snapshot) Section(kind, version uint32) ([]byte, error) {
	if s.encrypted {
		panic(fmt.Sprintf("snapshot: bug: %s: section of kind %d is read before the file is decrypted", s.Name, kind))
	}
	for i := range s.Sections {
		sec := &s.Sections[i]
		if sec.Kind != kind {
			continue
		}
		if sec.Version != version {
			return nil, &VersionError{Name: s.Name, Part: fmt.Sprintf("section %d (kind %d)", i, kind), Found: sec.Version, Expected: version}
		}
		return sec.Data[0], nil
	}
	return nil, fmt.Errorf("%w: %s: kind %d; %s", ErrNoSection, s.Name, kind, stepRestore)
}

// CheckOwner returns a *ForeignError when the file is a checkpoint of another
// cluster or group.
func (s *Snapshot) CheckOwner(cluster [16]byte, group uint64) error {
	switch {
	case s.Cluster != cluster:
		return &ForeignError{s.Name, "cluster", hex.EncodeToString(cluster[:]), hex.EncodeToString(s.Cluster[:])}
	case s.Group != group:
		return &ForeignError{s.Name, "group", fmt.Sprint(group), fmt.Sprint(s.Group)}
	}
	return nil
}

// Sentinel errors. The typed errors below match them.
var (
	// ErrNotASnapshot: the file does not begin with the magic.
	ErrNotASnapshot = errors.New("snapshot: not a snapshot file")
	// ErrVersion is matched by VersionError.
	ErrVersion = errors.New("snapshot: unsupported format version")
	// ErrTruncated is matched by TruncatedError.
	ErrTruncated = errors.New("snapshot: truncated")
	// ErrChecksum is matched by ChecksumError.
	ErrChecksum = errors.New("snapshot: checksum mismatch")
	// ErrMalformed: the checksums are valid but the structure is not, or there are bytes after the
	// end. No release of galgo writes such a file.
	ErrMalformed = errors.New("snapshot: malformed")
	// ErrLimit: above SectionsMax or SizeMax.
	ErrLimit = errors.New("snapshot: above the limit")
	// ErrNoSection: a section that the reader needs is missing.
	ErrNoSection = errors.New("snapshot: section is missing")
	// ErrForeign is matched by ForeignError.
	ErrForeign = errors.New("snapshot: belongs to another group")
)

const (
	stepRestore = "restore the file from a copy, or rebuild this replica from its peers"
	stepVersion = "start the version of galgo that wrote this data directory"
)

// VersionError: the container, or a section, has a version that this galgo does
// not read. It is found before anything is decoded.
type VersionError struct {
	Name            string // of the file
	Part            string // "container", or which section
	Found, Expected uint32
}

// Error names file, part, both versions and the next step.
func (e *VersionError) Error() string {
	return fmt.Sprintf("snapshot: %s: %s has format version %d, this galgo reads %d; %s", e.Name, e.Part, e.Found, e.Expected, stepVersion)
}

// Is matches ErrVersion.
func (e *VersionError) Is(target error) bool { return target == ErrVersion }

// TruncatedError: the file is shorter than its header says, or has no whole
// header.
type TruncatedError struct {
	Name       string
	Size, Want int64 // bytes
}

// Error names the file, both sizes and the next step.
func (e *TruncatedError) Error() string {
	return fmt.Sprintf("snapshot: %s: truncated: %d bytes of %d; %s", e.Name, e.Size, e.Want, stepRestore)
}

// Is matches ErrTruncated.
func (e *TruncatedError) Is(target error) bool { return target == ErrTruncated }

// ChecksumError: bytes of the file changed after they were written.
type ChecksumError struct {
	Name        string
	Part        string // "header", "file", or which section
	Found, Want string // hex: computed over the bytes, and stored
}

// Error names file, part, both checksums and the next step.
func (e *ChecksumError) Error() string {
	return fmt.Sprintf("snapshot: %s: %s has checksum %s, the file says %s; check the device, and %s", e.Name, e.Part, e.Found, e.Want, stepRestore)
}

// Is matches ErrChecksum.
func (e *ChecksumError) Is(target error) bool { return target == ErrChecksum }

// ForeignError means that a file belongs to another cluster or group, and names the field that
// differs.
type ForeignError struct{ Name, Field, Expected, Found string }

// Error names file, field, both values and the next step.
func (e *ForeignError) Error() string {
	return fmt.Sprintf("snapshot: %s: %s is %s, want %s; it was put there from another data directory: %s", e.Name, e.Field, e.Found, e.Expected, stepRestore)
}

// Is matches ErrForeign.
func (e *ForeignError) Is(target error) bool { return target == ErrForeign }
