// Package superblock keeps the small records that say whose data directory this is,
// and what the replica has promised.
//
// Where to look:
//   - superblock.go: Store, which holds the newest record, and what can be found at start
//   - state.go: State, the record of a replica: its view, and the checkpoint it starts from
//   - twofile.go, record.go: the Store in two files, and the bytes of a file
//   - mem.go: a Store in memory, for tests
//   - identity.go: the file FORMAT, which says whose directory this is
//   - life.go: the file LIFE, which numbers the lives of a replica in a cluster
//   - verify.go: whether one of these files is sound, for who keeps copies of them
//
// # The superblock
//
// A replica that forgets its view can vote twice, and let a quorum elect a shorter log.
// So the record is durable before any message that reveals a view is sent.
//
// At start there are exactly three outcomes: Empty (never written), Present, and Unreadable
// (there are bytes that cannot be trusted: do not start).
//
// The record is kept in two files, the slots superblock.a and superblock.b. Each write
// replaces the older one. Since a rename is atomic, a crash never leaves half a record in
// a slot. So bytes that do not verify were damaged later, and may have been the newer
// record. Therefore a store with one damaged slot is Unreadable, even if the other one is
// good. It refuses to write, so that both files can be examined.
//
// # FORMAT
//
// FORMAT is read before anything else in the directory, and written last when the
// directory is formatted. So if it exists, the first superblock was written, and an empty
// superblock was lost.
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
	ErrDegraded = errors.New("superblock: store is unreadable and keeps its files as they are")
	// ErrUnreadable is matched by every UnreadableError.
	ErrUnreadable = errors.New("superblock: unreadable")
	// ErrSequence: the sequence number cannot grow any more. No node writes so often:
	// something else made the record.
	ErrSequence = errors.New("superblock: sequence number exhausted")
)

// Store holds the newest record. It has one owner, who makes one call at a time. A Write
// during another Write panics, since both would use the same sequence number.
type Store interface {
	// Latest returns what was found when the store was opened or, after the
	// first successful Write, what was last written.
	Latest() Outcome
	// Write makes payload durable as the newest record, at most PayloadMax
	// bytes. After an error the record before it still counts as the newest, and
	// Write may be called again, with the same payload or another.
	Write(payload []byte) error
}

// Kind is one of the three outcomes of reading.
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
	// With VersionKnown the store is Unreadable because a slot has the unknown format
	// Version; the higher one if both have.
	Version      uint16
	VersionKnown bool
	// Slots describes superblock.a and superblock.b, for people and tools.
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
		fmt.Fprintf(&b, "it was written by a version of galgo that is not this one: start with that one")
	} else {
		fmt.Fprintf(&b, "the damaged one may be the newer, so nothing was changed: "+
			"check the device, keep a copy of both files, and rebuild this replica from its peers or restore a backup")
	}
	return b.String()
}

// Is matches ErrUnreadable.
func (e *UnreadableError) Is(target error) bool { return target == ErrUnreadable }
