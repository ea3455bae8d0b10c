// Package superblock stores three small records of a data directory: the superblock, with the
// replica's durable consensus state and checkpoint (State); the file FORMAT, which identifies the
// directory's owner (Identity); and the file LIFE, with the boot number (Boot).
//
// # The superblock
//
// A replica that forgets its view can vote twice, and let a quorum choose a log that lacks
// committed ops. So the superblock is durable before any message with a new view is sent.
//
// Reading it at startup has three outcomes: Empty (never written), Present, and Unreadable (the
// node must not start).
//
// The record is stored in two slots, the files superblock.a and superblock.b, and each write
// replaces the older one. A rename is atomic, so a crash never leaves a partial record in a slot.
// An invalid slot was therefore corrupted later, and may have held the newer record. Falling back
// to the other slot could roll the view back, so a store with one corrupt slot is Unreadable. It
// also refuses writes, so that both files can be examined.
//
// # FORMAT
//
// FORMAT is read before anything else in the directory, and written last when the directory is
// formatted. If it exists, a superblock was written too, so an Empty superblock means that it was
// lost.
package superblock

import (
	"errors"
	"fmt"
	"path"
	"strings"
)

// PayloadMax is the largest payload of a record, in bytes.
const PayloadMax = 4096

// Sentinel errors of a Store.
var (
	// ErrPayload: a payload above PayloadMax was to be written.
	ErrPayload = errors.New("superblock: payload is above the limit")
	// ErrDegraded: the store opened as Unreadable and takes no writes.
	ErrDegraded = errors.New("superblock: refusing to overwrite a superblock that cannot be read")
	// ErrUnreadable is matched by every UnreadableError.
	ErrUnreadable = errors.New("superblock: unreadable")
	// ErrSequence: the sequence number is at its maximum. No node writes that often, so something
	// else created the record.
	ErrSequence = errors.New("superblock: sequence number exhausted")
)

// Store holds the newest record. It is not safe for concurrent use: overlapping Writes panic,
// because they would use the same sequence number.
type Store interface {
	// Latest returns what was found when the store was opened or, after the
	// first successful Write, what was last written.
	Latest() Outcome
	// Write makes payload durable as the newest record, at most PayloadMax bytes. After an error
	// the previous record still counts as the newest, and Write may be called again, with the same
	// payload or a different one.
	Write(payload []byte) error
}

// Kind is the outcome of reading the superblock at startup.
type Kind uint8

const (
	// Empty: nothing was ever written.
	Empty Kind = iota
	// Present: Payload is the newest record.
	Present
	// Unreadable: there are bytes that cannot be trusted.
	Unreadable
)

// String returns the lower-case name of the kind.
func (k Kind) String() string {
	switch k {
	case Empty:
		return "empty"
	case Present:
		return "present"
	case Unreadable:
		return "unreadable"
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// Outcome is what was found in a store.
type Outcome struct {
	Kind     Kind
	Payload  []byte // Present: of the newest record; else nil
	Sequence uint64 // Present: its number, from 1; else 0
	// If VersionKnown is set, the store is Unreadable because a slot has the unknown format version
	// Version. If both slots have an unknown version, Version is the higher one.
	Version      uint16
	VersionKnown bool
	// Slots describes superblock.a and superblock.b, for error messages and tools.
	Slots [2]Slot
}

// Err returns nil unless the outcome is Unreadable, and then an
// *UnreadableError for the store in dir.
func (o Outcome) Err(dir string) error {
	if o.Kind != Unreadable {
		return nil
	}
	return &UnreadableError{Dir: dir, Version: o.Version, VersionKnown: o.VersionKnown, Slots: o.Slots}
}

// UnreadableError says why a node cannot start from its superblock. It matches
// ErrUnreadable.
type UnreadableError struct {
	Dir          string
	Version      uint16 // the unknown format version, if VersionKnown
	VersionKnown bool
	Slots        [2]Slot
}

// Error names both files with what is wrong in each, and the next step.
func (e *UnreadableError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "superblock: unreadable: ")
	for i, s := range e.Slots {
		fmt.Fprintf(&b, "%s: %s; ", path.Join(e.Dir, slotNames[i]), s)
	}
	if e.VersionKnown {
		fmt.Fprintf(&b, "it was written by another version of galgo: start with that one")
	} else {
		fmt.Fprintf(&b, "the damaged file may be the newer, so nothing was changed: "+
			"check the device, keep a copy of both files, and rebuild this replica from its peers or restore a backup")
	}
	return b.String()
}

// Is matches ErrUnreadable.
func (e *UnreadableError) Is(target error) bool { return target == ErrUnreadable }
