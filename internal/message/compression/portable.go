package compression

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
)

// DecompressProduced is Decompress for bytes from a producer. It also reports whether they are portable, which means that
// the clients of all languages can decompress them. Consumers may get only portable bytes unchanged, because one
// producer could otherwise stop every consumer of a partition.
func (c Codec) DecompressProduced(b, compressed []byte, limit int) (plain []byte, portable bool, err error) {
	switch c {
	case Snappy: // Decompress also takes the extensions of S2.
		if plain, err = unsnappy(b, compressed, limit, snappy.DecodeStrict); err == nil || errors.Is(err, ErrTooLarge) {
			return plain, isPortableSnappy(compressed), err
		}
	case Gzip: // Decompress also takes several members, of which librdkafka reads only the first.
		in := bytes.NewReader(compressed)
		if plain, err = inflate(&gzipReaders, resetToOneMember, b, in, limit); err == nil && in.Len() == 0 || errors.Is(err, ErrTooLarge) {
			return plain, true, err
		}
	}
	plain, err = c.Decompress(b, compressed, limit)
	return plain, c == LZ4 && isPortableLZ4(compressed) || c == Zstd && isPortableZstd(compressed, len(plain)), err
}

func resetToOneMember(r *gzip.Reader, in io.Reader) error {
	err := r.Reset(in)
	r.Multistream(false)
	return err
}

// isPortableSnappy accepts a bare block, and the only version of xerial's framing.
func isPortableSnappy(b []byte) bool {
	return !isXerial(b) || string(b[len(xerialMagic):xerialHeader]) == "\x00\x00\x00\x01\x00\x00\x00\x01"
}

// isPortableLZ4 accepts one frame of independent blocks without a dictionary, which is all that Java reads.
func isPortableLZ4(b []byte) bool {
	const (
		magic                     = "\x04\x22\x4d\x18"
		dictionary, frameSum      = 0x01, 0x04
		size, blockSum            = 0x08, 0x10
		independent, uncompressed = 0x20, 1 << 31
	)
	if len(b) < 7 || !bytes.HasPrefix(b, []byte(magic)) || b[4]&(independent|dictionary) != independent {
		return false
	}
	optional := func(flag byte, n uint64) uint64 {
		if b[4]&flag == 0 {
			return 0
		}
		return n
	}
	for at := 7 + optional(size, 8); at+4 <= uint64(len(b)); {
		block := binary.LittleEndian.Uint32(b[at:])
		if block&^uncompressed == 0 { // Java takes an empty block for the end mark.
			return block == 0 && at+4+optional(frameSum, 4) == uint64(len(b))
		}
		at += 4 + uint64(block&^uncompressed) + optional(blockSum, 4)
	}
	return false
}

// isPortableZstd accepts exactly one frame, because several clients read only the first. A large one must declare
// its size, because kafka-python allocates only 1 MiB otherwise.
func isPortableZstd(b []byte, plainSize int) bool {
	const last, runLength, undeclaredMax = 1, 1, 1 << 20
	var h zstd.Header
	if h.Decode(b) != nil || h.Skippable || !h.HasFCS && plainSize > undeclaredMax {
		return false
	}
	end := len(b)
	if h.HasCheckSum {
		end -= 4
	}
	for at := h.HeaderSize; at+3 <= end; {
		block := int(b[at]) | int(b[at+1])<<8 | int(b[at+2])<<16
		if at += 3; block>>1&3 == runLength {
			at++
		} else {
			at += block >> 3
		}
		if block&last != 0 {
			return at == end
		}
	}
	return false
}
