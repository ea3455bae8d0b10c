package wal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"
)

// This file restores corrupt record heads from the heads files (heads.go). A copy may come from a
// write that was torn and later truncated, and restoring it would resurrect that record. So a copy
// is used only if its record was durable, and the checksum chain leads to it, either from an intact
// frame in the log or from the copy with the highest sync marker.

// patch is the correct content of a corrupt part of a file. Open reads the file through its
// patches, and writes them only after every check has passed.
type patch struct {
	at    int64
	bytes []byte
}

// overlay applies the patches to b, which was read at off.
func (f *file) overlay(b []byte, off int64) {
	for _, p := range f.patches {
		if from, to := max(p.at, off), min(p.at+int64(len(p.bytes)), off+int64(len(b))); from < to {
			copy(b[from-off:to-off], p.bytes[from-p.at:])
		}
	}
}

// writePatches makes the patches durable, and returns the names of the patched files.
func (l *Log) writePatches() (names []string, err error) {
	for _, f := range l.files {
		if len(f.patches) == 0 {
			continue
		}
		for _, p := range f.patches {
			if err := f.f.WriteAt(p.bytes, p.at); err != nil {
				return nil, fmt.Errorf("wal: repair %s: %w", f.name, err)
			}
		}
		if err := f.f.Sync(); err != nil {
			return nil, l.poison(err)
		}
		names, f.patches = append(names, f.name), nil
	}
	return names, nil
}

// copiedHead is a head from a heads file whose frame checksum is valid.
type copiedHead struct {
	frame
	bytes []byte
}

// parseHeads returns the valid heads in the heads file of f, in order.
func parseHeads(b []byte, f *fileHeader) (heads []copiedHead) {
	for {
		skip, found := findFrame(b, f.sequence)
		if !found {
			return heads
		}
		b = b[skip:]
		r, err := parseFrame(b, f.sequence, int64(binary.LittleEndian.Uint32(b[44:]))*alignment, f.size)
		size := roundUp(r.headBytes(), alignment)
		if err != nil || r.checkPayload() != nil || size > int64(len(b)) || r.verify(b, f.salt) != nil {
			b = b[alignment:]
			continue
		}
		heads, b = append(heads, copiedHead{r, b[:r.headBytes()]}), b[size:]
	}
}

func (l *Log) headsOf(f *file) []copiedHead {
	return parseHeads(l.readHeads(f.sequence, f.size), &f.fileHeader)
}

// highestCopiedMarker returns the frame with the highest sync marker in the heads files, from the
// given file on.
func (l *Log) highestCopiedMarker(index int) (best frame) {
	for _, f := range l.files[index:] {
		for _, h := range l.headsOf(f) {
			if best.synced.Less(h.synced) {
				best = h.frame
			}
		}
	}
	return best
}

// restoreHeads creates patches for the corrupt heads between two positions.
func (l *Log) restoreHeads(s *scanner, from, durable Position, marker frame) error {
	var carried []uint64 // the checksum of a file's last record is in the first record of the next file
	for _, f := range slices.Backward(l.files[from.File-l.files[0].sequence:]) {
		named := map[uint64]bool{}
		for _, sum := range carried {
			named[sum] = true
		}
		name := func(r frame) bool {
			named[r.sum], named[r.prev] = true, true
			if r.at == blockSize {
				carried = append(carried, r.prev)
			}
			return true
		}
		if err := s.search(f, blockSize, name); err != nil {
			return err
		}
		var proven []copiedHead
		for _, h := range slices.Backward(l.headsOf(f)) {
			at := Position{f.sequence, h.at}
			if h.sum == marker.prev { // the marker's own record, and those that it does not cover, may have been truncated
				marker.prev, named[h.sum] = h.prev, named[h.sum] || at.Less(marker.synced)
			}
			if !named[h.sum] {
				continue
			}
			name(h.frame)
			if !at.Less(from) && at.Less(durable) {
				proven = append(proven, h)
			}
		}
		if err := s.patch(f, proven); err != nil {
			return err
		}
	}
	return nil
}

// patch gives f a patch for each head that differs from its copy.
func (s *scanner) patch(f *file, heads []copiedHead) error {
	slices.SortFunc(heads, func(a, b copiedHead) int { return cmp.Compare(a.at, b.at) }) // so that the read window moves forward
	for _, h := range heads {
		b, err := s.win.bytes(f, h.at, h.headBytes())
		if err != nil {
			return err
		}
		if !bytes.Equal(b, h.bytes) && s.intact(h) {
			f.patches = append(f.patches, patch{h.at, bytes.Clone(h.bytes)})
		}
	}
	return nil
}

// intact verifies the part of a copy that its frame checksum does not cover.
func (s *scanner) intact(h copiedHead) bool {
	switch payload := h.bytes[frameSize:]; {
	case !h.encrypted:
		return true
	case h.kind == KindPrepare:
		_, ok := peekHeader(s.vault, payload)
		return ok
	default:
		return checkEncrypted(payload) == nil
	}
}

// withRestoredHeader opens a file whose first block does not match its checksum, and reconstructs
// that block. It returns nil if it cannot verify the result. Every field but the salt follows from
// the options and the file. A candidate salt is verified by the block's checksum, or by a record
// whose checksum matches with it.
func (l *Log) withRestoredHeader(sequence uint64) *file {
	name := l.fileName(sequence, fileSuffix)
	raw, err := l.d.Open(name)
	if err != nil {
		return nil
	}
	f := &file{f: raw, name: name, fileHeader: fileHeader{cluster: l.o.Cluster, replica: l.o.Replica, shard: l.o.Shard, sequence: sequence}}
	if f.size, err = raw.Size(); err != nil || !f.restoreHeader(l.readHeads(sequence, headerFields)) {
		raw.Close()
		return nil
	}
	return f
}

func (f *file) restoreHeader(copied []byte) bool {
	le, found, want := binary.LittleEndian, make([]byte, blockSize), make([]byte, blockSize)
	if n, _ := f.f.ReadAt(found, 0); n < blockSize || xxh3.Hash(found[:4088]) == le.Uint64(found[4088:]) {
		return false
	}
	for _, fields := range [][]byte{found, copied} {
		if len(fields) < headerFields {
			continue
		}
		f.salt = le.Uint64(fields[56:])
		f.put(want)
		if bytes.Equal(want[4088:], found[4088:]) || bytes.Equal(want[:headerFields], fields[:headerFields]) && f.hasFrame() {
			f.patches = []patch{{0, want}}
			return true
		}
	}
	return false
}

func (f *file) hasFrame() (found bool) {
	_ = new(scanner).search(f, blockSize, func(frame) bool { found = true; return false }) // a read error counts as not found
	return found
}
