package batch

import (
	"math"
	"slices"

	"galgo"
)

// offPendingTime is where a frame of a Builder keeps its timestamp. The delta is not known before the last message,
// because any message may be the oldest.
const offPendingTime = 40

// Builder encodes a batch one message at a time, so that the messages need not be kept.
type Builder struct {
	// Bytes may be replaced by a copy, for example by one with a larger capacity.
	Bytes          []byte
	start          int
	count          uint32
	oldest, newest uint64
}

// NewBuilder returns a builder that appends a batch to b.
func NewBuilder(b []byte) Builder {
	return Builder{Bytes: slices.Grow(b, HeaderSize)[:len(b)+HeaderSize], start: len(b), oldest: math.MaxUint64}
}

// Count returns the number of messages.
func (b *Builder) Count() uint32 { return b.count }

// Accepts reports whether a timestamp is near enough to those of the batch.
func (b *Builder) Accepts(timestamp uint64) bool {
	return max(b.newest, timestamp)-min(b.oldest, timestamp) <= math.MaxUint32
}

// Add copies a message of less than 4 GiB, whose timestamp the builder accepts.
func (b *Builder) Add(m *galgo.Message) {
	start := len(b.Bytes)
	b.Bytes = append(append(slices.Grow(b.Bytes, FrameHeaderSize)[:start+FrameHeaderSize], m.Payload...), m.UserHeaders...)
	f := b.Bytes[start:]
	copy(f[8:], m.ID[:])
	le.PutUint32(f[32:], uint32(len(m.UserHeaders)))
	le.PutUint32(f[36:], uint32(len(m.Payload)))
	le.PutUint64(f[offPendingTime:], m.Timestamp)
	b.count, b.oldest, b.newest = b.count+1, min(b.oldest, m.Timestamp), max(b.newest, m.Timestamp)
}

// Finish writes the headers and returns what Append would for the same messages. There must be at least one, and the
// builder must not be used afterwards.
func (b *Builder) Finish() []byte {
	rest := b.Bytes[b.start+HeaderSize:]
	for i := range b.count {
		userHeaders := le.Uint32(rest[32:])
		f := Frame(rest[:FrameHeaderSize+int(userHeaders)+int(le.Uint32(rest[36:]))])
		f.WriteHeader(f.ID(), i, uint32(le.Uint64(f[offPendingTime:])-b.oldest), userHeaders)
		rest = rest[len(f):]
	}
	Batch(b.Bytes[b.start:]).WriteHeader(b.oldest, b.count)
	return b.Bytes
}
