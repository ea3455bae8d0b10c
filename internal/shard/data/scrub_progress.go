package data

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// scrubProgress is the state of a shard's scrub that survives a restart. Its file consists of
// 8-byte values. It starts with the magic, began and ended. One row follows for the cursor, and
// then one for each corrupt range. A row has group, generation, base, position, offset and a last
// value, which is cursor.below for the cursor and 1 for a disputed range. The file ends with the
// XXH3-64 of the preceding bytes. If any position has an edition, the magic is scrubMagicEditions and
// each row ends with one.
type scrubProgress struct {
	began, ended uint64      // times in µs of the last start and the last end of a round
	group        vsr.GroupID // the group being scrubbed; 0 between rounds
	cursor       cursor
	ranges       []savedRange
}

type savedRange struct {
	group    vsr.GroupID
	at       segment.Position
	disputed bool
}

const (
	scrubMagic         = "GALGOSC1"
	scrubMagicEditions = "GALGOSC2"
	scrubHead          = 24
	scrubRow           = 48
)

func (p *scrubProgress) append(b []byte) []byte {
	le, start := binary.LittleEndian, len(b)
	magic := scrubMagic
	if p.cursor.Edition > 0 || slices.ContainsFunc(p.ranges, func(r savedRange) bool { return r.at.Edition > 0 }) {
		magic = scrubMagicEditions
	}
	row := func(group vsr.GroupID, at segment.Position, more uint64) {
		for _, v := range [...]uint64{uint64(group), at.Generation, at.Base, at.Pos, at.Offset, more} {
			b = le.AppendUint64(b, v)
		}
		if magic == scrubMagicEditions {
			b = le.AppendUint64(b, at.Edition)
		}
	}
	b = le.AppendUint64(le.AppendUint64(append(b, magic...), p.began), p.ended)
	row(p.group, p.cursor.Position, p.cursor.below)
	for _, w := range p.ranges {
		if w.disputed {
			row(w.group, w.at, 1)
		} else {
			row(w.group, w.at, 0)
		}
	}
	return le.AppendUint64(b, xxh3.Hash(b[start:]))
}

// decodeScrubProgress returns the zero value if the bytes are invalid.
func decodeScrubProgress(b []byte) (p scrubProgress) {
	le, end := binary.LittleEndian, len(b)-8
	size, editions := scrubRow, bytes.HasPrefix(b, []byte(scrubMagicEditions))
	if editions {
		size += 8
	}
	if end < scrubHead+size || (end-scrubHead)%size != 0 || !editions && !bytes.HasPrefix(b, []byte(scrubMagic)) || xxh3.Hash(b[:end]) != le.Uint64(b[end:]) {
		return p
	}
	row := func(at int) (vsr.GroupID, segment.Position, uint64) {
		n := func(i int) uint64 { return le.Uint64(b[at+8*i:]) }
		position := segment.Position{Generation: n(1), Base: n(2), Pos: n(3), Offset: n(4)}
		if editions {
			position.Edition = n(6)
		}
		return vsr.GroupID(n(0)), position, n(5)
	}
	p.began, p.ended = le.Uint64(b[8:]), le.Uint64(b[16:])
	p.group, p.cursor.Position, p.cursor.below = row(scrubHead)
	for at := scrubHead + size; at < end; at += size {
		group, spot, disputed := row(at)
		p.ranges = append(p.ranges, savedRange{group, spot, disputed != 0})
	}
	return p
}

func readScrubProgress(d disk.Disk, shard uint32) scrubProgress {
	b, _ := disk.ReadFile(d, layout.ShardScrub(shard), scrubHead+(1+rangesMax)*(scrubRow+8)+8) // Without it the scrub starts over.
	return decodeScrubProgress(b)
}
