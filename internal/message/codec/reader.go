package codec

import (
	"encoding/binary"
	"math"
	"strconv"
	"unicode/utf8"
)

var le = binary.LittleEndian

// Reader decodes a body from front to back. The first error is sticky: all later reads return zero
// values, so a decoder reads all its fields and checks Err or End once. It allocates only for
// strings, permissions and the error, and never for a length that exceeds the remaining input.
type Reader struct {
	b    []byte
	off  int
	body string // what is decoded, for the error
	err  error
}

// NewReader returns a Reader for b. body names b in errors.
func NewReader(body string, b []byte) Reader { return Reader{b: b, body: body} }

// Err returns the first error, which is an ErrUndecodable, or nil.
func (c *Reader) Err() error { return c.err }

// Fail records an error for a field, unless there already is one.
func (c *Reader) Fail(field, reason string) { c.failAt(c.off, field, reason) }

func (c *Reader) failAt(off int, field, reason string) {
	if c.err == nil {
		c.err = &DecodeError{Body: c.body, Field: field, Offset: off, Reason: reason}
	}
}

// Left is the number of bytes not read yet.
func (c *Reader) Left() int { return len(c.b) - c.off }

// Bytes returns the next n bytes without copying them, or nil after a failure.
func (c *Reader) Bytes(field string, n uint64) []byte {
	if c.err != nil {
		return nil
	}
	if n > uint64(c.Left()) {
		c.Fail(field, "needs "+strconv.FormatUint(n, 10)+" bytes, "+strconv.Itoa(c.Left())+" are left")
		return nil
	}
	p := c.b[c.off : c.off+int(n) : c.off+int(n)]
	c.off += int(n)
	return p
}

// Rest returns the remaining bytes, which alias the input.
func (c *Reader) Rest() []byte { return c.Bytes("rest", uint64(c.Left())) }

// End fails unless everything was read.
func (c *Reader) End() error {
	if c.err == nil && c.Left() != 0 {
		c.Fail("end", strconv.Itoa(c.Left())+" bytes too many")
	}
	return c.err
}

// Uint8 reads one byte.
func (c *Reader) Uint8(field string) uint8 {
	rest := c.b[c.off:]
	if len(rest) >= 1 && c.err == nil {
		c.off++
		return rest[0]
	}
	c.Bytes(field, 1) // It fails.
	return 0
}

// Uint16 reads two bytes.
func (c *Reader) Uint16(field string) uint16 {
	p := c.Bytes(field, 2)
	if p == nil {
		return 0
	}
	return le.Uint16(p)
}

// Uint32 reads four bytes.
func (c *Reader) Uint32(field string) uint32 {
	rest := c.b[c.off:]
	if len(rest) >= 4 && c.err == nil {
		c.off += 4
		return le.Uint32(rest)
	}
	c.Bytes(field, 4) // It fails.
	return 0
}

// Uint64 reads eight bytes.
func (c *Reader) Uint64(field string) uint64 {
	rest := c.b[c.off:]
	if len(rest) >= 8 && c.err == nil {
		c.off += 8
		return le.Uint64(rest)
	}
	c.Bytes(field, 8) // It fails.
	return 0
}

// Float32 reads four bytes.
func (c *Reader) Float32(field string) float32 { return math.Float32frombits(c.Uint32(field)) }

// Bool reads one byte; any value but 0 is true.
func (c *Reader) Bool(field string) bool { return c.Uint8(field) != 0 }

// Count reads the number of elements that follow, each of at least size bytes. It fails if they
// cannot fit in the remaining input, so the caller may allocate for them.
func (c *Reader) Count(field string, size int) int {
	n := c.Uint32(field)
	if c.err == nil && uint64(n)*uint64(size) > uint64(c.Left()) {
		c.Fail(field, strconv.FormatUint(uint64(n), 10)+" elements do not fit in "+strconv.Itoa(c.Left())+" bytes")
	}
	if c.err != nil {
		return 0
	}
	return int(n)
}

// Bytes8 reads bytes with a 1-byte length prefix. They alias the input.
func (c *Reader) Bytes8(field string) []byte { return c.Bytes(field, uint64(c.Uint8(field))) }

// Bytes32 reads bytes with a 4-byte length prefix. They alias the input.
func (c *Reader) Bytes32(field string) []byte { return c.Bytes(field, uint64(c.Uint32(field))) }

func (c *Reader) text(field string, p []byte) string {
	if c.err == nil && !utf8.Valid(p) {
		c.Fail(field, "not UTF-8")
	}
	if c.err != nil {
		return ""
	}
	return string(p)
}

// Name reads 1..255 bytes of UTF-8 with a 1-byte length prefix.
func (c *Reader) Name(field string) string {
	p := c.Bytes8(field)
	if c.err == nil && len(p) == 0 {
		c.Fail(field, "empty name")
	}
	return c.text(field, p)
}

// String8 reads UTF-8 with a 1-byte length prefix. It may be empty.
func (c *Reader) String8(field string) string { return c.text(field, c.Bytes8(field)) }

// String32 reads UTF-8 with a 4-byte length prefix. It may be empty.
func (c *Reader) String32(field string) string { return c.text(field, c.Bytes32(field)) }

// Numbers reads a count and that many 4-byte numbers. It returns nil if the count is 0.
func (c *Reader) Numbers(field string) []uint32 {
	n := c.Count(field, 4)
	if n == 0 {
		return nil
	}
	numbers := make([]uint32, n)
	for i := range numbers {
		numbers[i] = c.Uint32(field)
	}
	return numbers
}

// Zeros reads n bytes that must be zero.
func (c *Reader) Zeros(field string, n uint64) {
	if !AllZero(c.Bytes(field, n)) {
		c.Fail(field, "bytes are not zero")
	}
}

// AllZero reports whether no bit is set.
func AllZero(b []byte) bool {
	for ; len(b) >= 8; b = b[8:] {
		if le.Uint64(b) != 0 {
			return false
		}
	}
	for _, c := range b {
		if c != 0 {
			return false
		}
	}
	return true
}

// All reads elements of one kind to the end of a body.
func All[T any](body string, b []byte, read func(*Reader) T) ([]T, error) {
	c := NewReader(body, b)
	var all []T
	for c.err == nil && c.Left() > 0 {
		all = append(all, read(&c))
	}
	if c.err != nil {
		return nil, c.err
	}
	return all, nil
}
