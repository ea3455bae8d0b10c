package compaction

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/disk"
)

// spill holds the entries of a pass with more keys than its table takes, in a temporary file. It divides them by their
// hash into parts that each fit into the table. The file has only hashes and numbers, so it needs no encryption. It is
// never synced, and no other process reads it.
type spill struct {
	file  disk.File
	size  int64
	parts []spillPart
	chunk int // bytes that a part collects before they are written
}

type spillPart struct {
	buffer []byte
	chunks []spillChunk
}

// spillChunk is spill.chunk bytes of the file. A corrupt entry would delete a wrong message, so it has a checksum.
type spillChunk struct {
	at int64

	sum uint64
}

// newSpill creates a spill for some messages. Its buffers take a quarter of the memory of the table.
func newSpill(d disk.Disk, name string, messages uint32, t *keyTable) (*spill, error) {
	if err := RemoveSpill(d, name); err != nil {
		return nil, err
	}
	file, err := d.Create(name, 0)
	parts := 2*int(messages)/capacityOf(t.slotsMax) + 1 // A part is then half full at most, on average.
	return &spill{file: file, parts: make([]spillPart, parts), chunk: min(max(t.slotsMax/4/parts, 64), 1<<14) * entrySize}, err
}

// RemoveSpill removes the temporary file of a pass, if it exists. A crash leaves it behind.
func RemoveSpill(d disk.Disk, name string) error {
	if err := d.Remove(name); !errors.Is(err, disk.ErrNotExist) {
		return err
	}
	return nil
}

// take moves the entries of a table into the spill.
func (s *spill) take(t *keyTable) error {
	le := binary.LittleEndian
	for _, e := range t.slots {
		if e.next == 0 {
			continue
		}
		p := &s.parts[uint64(e.part)*uint64(len(s.parts))>>32]
		if p.buffer == nil {
			p.buffer = make([]byte, 0, s.chunk)
		}
		if p.buffer = le.AppendUint32(le.AppendUint32(le.AppendUint64(p.buffer, e.slot), e.part), e.next); len(p.buffer) < s.chunk {
			continue
		}
		if err := s.file.WriteAt(p.buffer, s.size); err != nil {
			return err
		}
		p.chunks = append(p.chunks, spillChunk{s.size, xxh3.Hash(p.buffer)})
		s.size, p.buffer = s.size+int64(len(p.buffer)), p.buffer[:0]
	}
	t.clear()
	return nil
}

var errPartTooLarge = errors.New("by chance, one part of the keys does not fit into data_maintenance.compaction.memory")

// mergeNext compares the entries of one part in an empty table, and then drops the part.
func (s *spill) mergeNext(t *keyTable, obsolete bitmap) error {
	p, le := s.parts[0], binary.LittleEndian
	s.parts[0], s.parts = spillPart{}, s.parts[1:]
	defer t.clear()
	put := func(b []byte) error {
		for ; len(b) > 0; b = b[entrySize:] {
			if t.full() {
				return errPartTooLarge
			}
			t.put(entry{le.Uint64(b), le.Uint32(b[8:]), le.Uint32(b[12:])}, obsolete)
		}
		return nil
	}
	err, buffer := put(p.buffer), make([]byte, s.chunk)
	for i := 0; i < len(p.chunks) && err == nil; i++ {
		if _, err = s.file.ReadAt(buffer, p.chunks[i].at); err == nil && xxh3.Hash(buffer) != p.chunks[i].sum {
			err = fmt.Errorf("%s is corrupt at byte %d", s.file.Name(), p.chunks[i].at)
		}
		if err == nil {
			err = put(buffer)
		}
	}
	return err
}
