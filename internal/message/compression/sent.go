package compression

import (
	"fmt"
	"sync"
	"time"

	"galgo/internal/message/batch"
	"galgo/internal/sys/buffer"
)

// IsFromEntry reports whether Pool.CompressAtEntry has compressed a batch.
func IsFromEntry(b batch.Batch) bool { return b.IsCompressed() && Codec(b.Codec()) == AtEntry }

// Shrinkage returns the bytes that Pool.CompressAtEntry has taken off a stored batch, which may be of any kind.
func Shrinkage(b batch.Batch) uint64 {
	if !IsFromEntry(b) {
		return 0
	}
	return uint64(max(b.ExpandedSize()-len(b), 0))
}

// Sent is a batch that IsFromEntry, as it would be stored without that compression.
type Sent struct {
	Batch  batch.Batch    // never modified
	Memory *buffer.Buffer // of Batch; each reader releases it once
	Check  SharedCheck

	expansion sync.Once
	err       error
}

// AsSent expands a batch that IsFromEntry and has passed ValidateStored, for a single reader.
func AsSent(b batch.Batch) (batch.Batch, *buffer.Buffer, error) {
	sent, memory := buffer.Take(b.ExpandedSize())
	return sent, memory, expand(sent, b)
}

func expand(into, b batch.Batch) error {
	c, compressed := b.Compressed()
	if int(c.PlainSize) > len(into) {
		return errMalformed
	}
	body := into[len(into)-int(c.PlainSize):]
	plain, err := AtEntry.Decompress(body[:0], compressed, len(body))
	switch {
	case err != nil:
		return err
	case len(plain) != len(body):
		return fmt.Errorf("it has %d bytes after decompression, want %d", len(plain), len(body))
	}
	return into.WriteExpandedHeaders(b)
}

// ShareAsSent is AsSent for a batch of a group that others will read soon. They get the same bytes, even if they come during the
// expansion. Unless now is zero, the reader relies on their recent checks.
func (p *Pool) ShareAsSent(b batch.Batch, group uint64, now time.Time) (*Sent, error) {
	key := cacheKey{group: group, time: b.BaseTimestamp(), checksum: b.Checksum(), isSent: true}
	for {
		s, isOwn := p.cache.sent(key, b.ExpandedSize()), false
		s.expansion.Do(func() { s.err, isOwn = expand(s.Batch, b), true })
		switch {
		case s.err != nil:
			p.cache.dropSent(key, s)
			return nil, s.err
		case !isOwn && !now.IsZero() && s.Check.IsRecent(s.Batch, now):
			return s, nil
		case isOwn || s.Batch.ValidateStored() == nil:
			s.Check.NotePassed(s.Batch, now)
			return s, nil
		}
		p.cache.dropSent(key, s)
	}
}
