package v1

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"

	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
)

// A cursor is a reader's position in each partition, in base64url. Clients store cursors, so every
// later release must read this format. The checksum rejects a cursor that was truncated in copying,
// which would otherwise read its last partitions from their start.
//
//	size  field
//	   1  version   1
//	   8  created   when the topic was made, µs
//	   n  marks     ascending by partition; each as uvarints: partition, group, generation, offset
//	   4  checksum  CRC-32 of the bytes before
const (
	cursorVersion = 1
	cursorHead    = 9
)

func (e *encoder) appendCursor(to []byte, reader *fetch.Reader) []byte {
	b := le.AppendUint64(append(e.scratch[:0], cursorVersion), reader.Created())
	for m := range reader.Marks {
		for _, n := range [...]uint64{uint64(m.Partition), m.Group, m.Generation, m.Offset} {
			b = binary.AppendUvarint(b, n)
		}
	}
	e.scratch = le.AppendUint32(b, crc32.ChecksumIEEE(b))
	return base64.RawURLEncoding.AppendEncode(to, e.scratch)
}

// parseCursor returns nil marks if text is not a valid cursor.
func parseCursor(text string) (marks []fetch.Mark, created uint64) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	end := len(b) - crc32.Size
	if err != nil || end < cursorHead || b[0] != cursorVersion || le.Uint32(b[end:]) != crc32.ChecksumIEEE(b[:end]) {
		return nil, 0
	}
	return parseMarks(b[cursorHead:end]), le.Uint64(b[1:])
}

func parseMarks(b []byte) []fetch.Mark {
	marks, least := []fetch.Mark{}, uint64(0)
	for len(b) > 0 {
		var n [4]uint64
		for i := range n {
			var size int
			n[i], size = binary.Uvarint(b)
			if size <= 0 {
				return nil
			}
			b = b[size:]
		}
		if n[0] < least || n[0] >= metadata.PartitionsMax || len(marks) == fetch.ReaderPartitionsMax {
			return nil
		}
		marks, least = append(marks, fetch.Mark{Partition: uint32(n[0]), Group: n[1], Generation: n[2], Offset: n[3]}), n[0]+1
	}
	return marks
}
