package metadata

import (
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf8"

	"galgo"
)

// Errors of Decode, and of the bodies of galgo's own operations. They are wrapped
// with the part and the position in it.
var (
	// ErrVersion: the bytes have a format version that this release does not know.
	ErrVersion = errors.New("unknown format version")
	// ErrTruncated: the bytes end inside a field.
	ErrTruncated = errors.New("cut short")
	// ErrCorrupt: a field that no version of galgo writes.
	ErrCorrupt = errors.New("corrupt")
	// ErrDuplicateClient: two sessions with one client id.
	ErrDuplicateClient = errors.New("client id is in the table twice")
	// ErrDuplicateSlot: two sessions in one slot.
	ErrDuplicateSlot = errors.New("slot is in the table twice")
	// ErrSlotRange: a slot above the largest table.
	ErrSlotRange = errors.New("slot is out of range")
	// ErrReply: an inconsistent cached reply.
	ErrReply = errors.New("invalid reply")
)

// reader reads fields from b, one after the other. After the first error every field is zero, so that
// callers check err once: at the end, or before they use a count.
type reader struct {
	part string // what is read, for the error
	b    []byte
	off  int
	err  error
}

func (r *reader) fail(sentinel error, format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("metadata: %s at byte %d: %w: %s", r.part, r.off, sentinel, fmt.Sprintf(format, args...))
	}
}

// bytes returns the next n bytes, which share memory with the input.
func (r *reader) bytes(n uint64) []byte {
	if r.err != nil {
		return nil
	}
	if left := uint64(len(r.b) - r.off); n > left {
		r.fail(ErrTruncated, "%d bytes wanted, %d left", n, left)
		return nil
	}
	b := r.b[r.off : r.off+int(n) : r.off+int(n)]
	r.off += int(n)
	return b
}

func (r *reader) u8() uint8 {
	if b := r.bytes(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) u16() uint16 {
	if b := r.bytes(2); b != nil {
		return binary.LittleEndian.Uint16(b)
	}
	return 0
}

func (r *reader) u32() uint32 {
	if b := r.bytes(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

func (r *reader) u64() uint64 {
	if b := r.bytes(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

func (r *reader) array16() (a [16]byte) {
	copy(a[:], r.bytes(16))
	return a
}

// bool reads a byte that must be 0 or 1.
func (r *reader) bool() bool {
	v := r.u8()
	if v > 1 {
		r.fail(ErrCorrupt, "flag is %d, want 0 or 1", v)
	}
	return v == 1
}

// version reads the first byte of a format.
func (r *reader) version(want uint8) {
	if got := r.u8(); r.err == nil && got != want {
		r.fail(ErrVersion, "%d, this release reads %d; start the version of galgo that wrote the data", got, want)
	}
}

// versionUpTo reads a version from 1 to newest.
func (r *reader) versionUpTo(newest uint8) uint8 {
	got := r.u8()
	if r.err == nil && (got < 1 || got > newest) {
		r.fail(ErrVersion, "%d, this release reads 1 to %d; start the version of galgo that wrote the data", got, newest)
	}
	return got
}

// name reads a length byte, min .. max, and that many bytes of UTF-8.
func (r *reader) name(min, max int) string {
	n := int(r.u8())
	if r.err == nil && (n < min || n > max) {
		r.fail(ErrCorrupt, "name has %d bytes, want %d..%d", n, min, max)
	}
	b := r.bytes(uint64(n))
	if !utf8.Valid(b) {
		r.fail(ErrCorrupt, "name %q is not UTF-8", b)
	}
	return string(b)
}

// count reads the number of records that follow, of at least size bytes each. It refuses a number
// above max, and one that the rest of the input cannot hold: callers allocate memory for it.
func (r *reader) count(max uint64, size int) uint32 {
	n := r.u32()
	if r.err != nil {
		return 0
	}
	if uint64(n) > max {
		r.fail(ErrCorrupt, "%d records, at most %d", n, max)
		return 0
	}
	if left := uint64(len(r.b) - r.off); uint64(n)*uint64(size) > left {
		r.fail(ErrTruncated, "%d records of %d bytes or more do not fit in the %d bytes left", n, size, left)
		return 0
	}
	return n
}

// end checks that no input is left.
func (r *reader) end() error {
	if r.err == nil && r.off != len(r.b) {
		r.fail(ErrCorrupt, "%d bytes after the end", len(r.b)-r.off)
	}
	return r.err
}

var le = binary.LittleEndian

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// appendName appends a name with a 1-byte length prefix. Names have at most 255 bytes.
func appendName(b []byte, name string) []byte {
	if len(name) > galgo.NameMax {
		panic(fmt.Sprintf("metadata: bug: name of %d bytes, limit %d", len(name), galgo.NameMax))
	}
	return append(append(b, uint8(len(name))), name...)
}
