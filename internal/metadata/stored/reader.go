package stored

import (
	"cmp"
	"errors"
	"fmt"
	"unicode/utf8"

	"galgo/internal/message/codec"
)

// Errors of a Reader. They are wrapped with the part and the position in it.
var (
	// ErrVersion: the bytes have a format version that this release does not know.
	ErrVersion = errors.New("unknown format version")
	// ErrTruncated: the bytes end inside a field.
	ErrTruncated = errors.New("cut short")
	// ErrCorrupt: a field that no version of galgo writes.
	ErrCorrupt = errors.New("corrupt")
)

// Reader is a codec.Reader for bytes that galgo itself has written. It accepts only one encoding of each value, and its
// errors tell a newer format from corruption. After the first error every field is zero, so that callers check once: at the
// end, or before they use a value. A copy of a Reader reads ahead.
type Reader struct {
	in   codec.Reader
	kind error // given to Fail; nil if the input has run out
}

// NewReader returns a Reader for b. part names b in errors.
func NewReader(part string, b []byte) *Reader { return &Reader{in: codec.NewReader(part, b)} }

// Fail records an error that wraps kind, unless there already is one.
func (r *Reader) Fail(kind error, format string, args ...any) {
	if r.in.Err() == nil {
		r.kind = kind
		r.in.Fail("", fmt.Sprintf(format, args...))
	}
}

// Err returns the first error, or nil.
func (r *Reader) Err() error {
	if r.in.Err() == nil {
		return nil
	}
	return r.failure()
}

func (r *Reader) failure() error {
	e, failed := r.in.Err().(*codec.DecodeError)
	if !failed {
		return nil
	}
	return fmt.Errorf("metadata: %s at byte %d: %w: %s", e.Body, e.Offset, cmp.Or(r.kind, ErrTruncated), e.Reason)
}

// Left is the number of bytes not read yet.
func (r *Reader) Left() int { return r.in.Left() }

// Peek returns the bytes not read yet, and leaves them unread.
func (r *Reader) Peek() []byte {
	ahead := r.in
	return ahead.Rest()
}

// Bytes returns the next n bytes, which share memory with the input.
func (r *Reader) Bytes(n uint64) []byte { return r.in.Bytes("", n) }

func (r *Reader) Uint8() uint8   { return r.in.Uint8("") }
func (r *Reader) Uint16() uint16 { return r.in.Uint16("") }
func (r *Reader) Uint32() uint32 { return r.in.Uint32("") }
func (r *Reader) Uint64() uint64 { return r.in.Uint64("") }

func (r *Reader) Array16() (a [16]byte) {
	copy(a[:], r.Bytes(16))
	return a
}

// Bool reads a byte that must be 0 or 1.
func (r *Reader) Bool() bool {
	v := r.Uint8()
	if v > 1 {
		r.Fail(ErrCorrupt, "flag is %d, want 0 or 1", v)
	}
	return v == 1
}

// Version reads the first byte of a format.
func (r *Reader) Version(want uint8) {
	if got := r.Uint8(); r.Err() == nil && got != want {
		r.Fail(ErrVersion, "%d, this release reads %d; start the version of galgo that wrote the data", got, want)
	}
}

// VersionUpTo reads a version from 1 to newest.
func (r *Reader) VersionUpTo(newest uint8) uint8 {
	got := r.Uint8()
	if r.Err() == nil && (got < 1 || got > newest) {
		r.Fail(ErrVersion, "%d, this release reads 1 to %d; start the version of galgo that wrote the data", got, newest)
	}
	return got
}

// Name reads a length byte, min .. max, and that many bytes of UTF-8.
func (r *Reader) Name(min, max int) string {
	n := int(r.Uint8())
	if r.Err() == nil && (n < min || n > max) {
		r.Fail(ErrCorrupt, "name has %d bytes, want %d..%d", n, min, max)
	}
	b := r.Bytes(uint64(n))
	if !utf8.Valid(b) {
		r.Fail(ErrCorrupt, "name %q is not UTF-8", b)
	}
	return string(b)
}

// Count reads the number of records that follow, of at least size bytes each. It refuses a number
// above max, and one that the rest of the input cannot hold: callers allocate memory for it.
func (r *Reader) Count(max uint64, size int) uint32 {
	n := r.Uint32()
	if r.Err() != nil {
		return 0
	}
	if uint64(n) > max {
		r.Fail(ErrCorrupt, "%d records, at most %d", n, max)
		return 0
	}
	if left := uint64(r.Left()); uint64(n)*uint64(size) > left {
		r.Fail(ErrTruncated, "%d records of %d bytes or more do not fit in the %d bytes left", n, size, left)
		return 0
	}
	return n
}

// End checks that no input is left.
func (r *Reader) End() error {
	if r.Err() == nil && r.Left() > 0 {
		r.Fail(ErrCorrupt, "%d bytes after the end", r.Left())
	}
	return r.Err()
}
