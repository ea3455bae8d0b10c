package compression

import (
	"sync/atomic"

	"github.com/klauspost/compress/s2"

	"galgo/internal/message/batch"
)

// The node that receives an uncompressed batch compresses it, so that logs, links and segments carry fewer bytes. No
// client gets them; see AsSent.

// entryMin is the size below which a batch shrinks too little for the time of a call, and the headers of its op outweigh the gain.
const entryMin = 4 << 10

// SuitsEntry reports whether a valid batch is uncompressed, and has a size for Pool.CompressAtEntry. A larger one stays as frames,
// which a read can divide without memory for all of them.
func SuitsEntry(b batch.Batch) bool {
	return len(b) >= entryMin && len(b) <= SmallMax && (!b.IsCompressed() || isPlain(b) && !b.IsBlock())
}

// CompressAtEntry returns a batch that SuitsEntry in compressed form, or b itself if it does not compress well. group names its partition.
func (p *Pool) CompressAtEntry(b batch.Batch, group uint64) (stored batch.Batch) {
	tries := &p.tries[group%uint64(len(p.tries))]
	if !tries.includes(group, b) {
		return b
	}
	p.with(p.atEntry, len(b), func(buffer *[]byte) {
		*buffer = p.encodeAtEntry((*buffer)[:cap(*buffer)], b.Body())
		stored = b.WithCompressedBody(*buffer, uint8(AtEntry))
	})
	tries.note(group, len(stored) < len(b))
	return stored
}

func encoderAtEntry(reproducible bool) func(dst, src []byte) []byte {
	if reproducible { // The others have assembly for some CPUs, with another output.
		return s2.EncodeSnappyBest
	}
	return s2.EncodeSnappy
}

// tryRate is the part of a partition's batches that are worth a try. Each that does not shrink halves it, and one that does restores
// it. So producers of encrypted or already compressed values lose next to no time.
//
// It has the partition's group, and in the low byte the number of halvings. Partitions that share one only cause more tries.
type tryRate struct{ atomic.Uint64 }

const halvingsMax = 5

func (r *tryRate) halvings(group uint64) uint64 {
	now := r.Load()
	if now>>8 != group {
		return 0
	}
	return now & 0xff
}

// includes draws by the checksum. A count could fall in step with producers that take turns, and always skip the same.
func (r *tryRate) includes(group uint64, b batch.Batch) bool {
	return b.Checksum()%(1<<r.halvings(group)) == 0
}

func (r *tryRate) note(group uint64, hasShrunk bool) {
	switch halvings := r.halvings(group); {
	case !hasShrunk:
		r.Store(group<<8 | min(halvings+1, halvingsMax))
	case halvings > 0:
		r.Store(0)
	}
}
