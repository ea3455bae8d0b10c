package archive

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/cipher"
	"galgo/internal/sys/buffer"
)

// ErrCorrupt means that an object does not have the bytes that were written.
var ErrCorrupt = errors.New("the object is corrupt")

// Packs and indexes consist of blocks, so that a range can be verified by itself.
//
//	size  field
//	   4  length    of the rest
//	   n  content
//	  16  checksum  XXH3-128 of the content, seeded with the XXH3-64 of the block's place
//
// In an encrypted series the rest is the content as package cipher encrypts it, with the place as additional data.
// The place is the name of the object, followed by the position of the block as a u64. A block from anywhere else
// therefore fails, even if it is intact.
const (
	blockLengthSize = 4
	blockSumSize    = 16
)

var le = binary.LittleEndian

// blockCodec writes and reads the blocks of one object.
type blockCodec struct {
	key  *cipher.Ring // nil unless the series is encrypted
	name string
}

func (c blockCodec) place(position uint64) []byte { return le.AppendUint64([]byte(c.name), position) }

// append appends a block to the start of the object.
func (c blockCodec) append(object, content []byte) []byte {
	const overheadMax = 1 << 10
	lacking := len(object) + len(content) - cap(object)
	if lacking > 0 && buffer.IsOversize(len(content)) {
		object = buffer.Grow(object, len(content)+overheadMax)
	} else {
		buffer.MakeRoom(lacking)
	}
	start := len(object)
	place := c.place(uint64(start))
	object = le.AppendUint32(object, 0)
	if c.key != nil {
		object = c.key.Encrypt(object, content, place)
	} else {
		sum := xxh3.Hash128Seed(content, xxh3.Hash(place)).Bytes()
		object = append(append(object, content...), sum[:]...)
	}
	le.PutUint32(object[start:], uint32(len(object)-start-blockLengthSize))
	return object
}

// split returns the contents of the blocks in b, which starts at a position of the object. They share memory with b,
// because it decrypts in place.
func (c blockCodec) split(b []byte, position uint64) (contents [][]byte, err error) {
	for len(b) > 0 {
		if len(b) < blockLengthSize || uint64(le.Uint32(b)) > uint64(len(b)-blockLengthSize) {
			return nil, fmt.Errorf("%s: %w: the block at byte %d is cut short", c.name, ErrCorrupt, position)
		}
		end := blockLengthSize + int(le.Uint32(b))
		content, ok := c.open(b[blockLengthSize:end], c.place(position))
		if !ok {
			return nil, fmt.Errorf("%s: %w: the block at byte %d fails its checksum", c.name, ErrCorrupt, position)
		}
		contents, b, position = append(contents, content), b[end:], position+uint64(end)
	}
	return contents, nil
}

func (c blockCodec) open(stored, place []byte) (content []byte, ok bool) {
	if c.key != nil {
		head := min(len(stored), cipher.HeadSize)
		content, err := c.key.Decrypt(stored[head:head], stored, place)
		return slices.Clip(content), err == nil
	}
	n := len(stored) - blockSumSize
	if n < 0 {
		return nil, false
	}
	return stored[:n:n], xxh3.Hash128Seed(stored[:n], xxh3.Hash(place)).Bytes() == [blockSumSize]byte(stored[n:])
}
