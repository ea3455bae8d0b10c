package sim

import (
	"bytes"
	"strings"
)

// sector is the size in bytes of what a disk writes atomically.
const sector = 512

// misdirectWrite corrupts the disk of a node that is down. It simulates a lost write by zeroing
// synced bytes, or a misdirected write by copying bytes from another location. In a WAL it chooses
// only records that a sync marker covers, because corruption of the last write before a crash looks
// like a torn write. If the node then refuses to start, it gets an empty disk.
func (s *nemesis) misdirectWrite(n *node) {
	if s.w.faultsEnded || !s.w.plan.faults[faultAstray] || !oneIn(s.damageRand, 6) || s.w.plan.replicas < 3 || n.corrupt || n.replaced || !s.w.mayLose(n) {
		return
	}
	held := s.w.heldBy(n)
	to, ok := s.written(n)
	if !ok {
		return
	}
	content := bytes.Clone(n.disk.Bytes(to.name))
	was := content[to.off : to.off+to.size]
	put := make([]byte, to.size) // A lost write.
	what := "was lost"
	if from, ok := s.written(n); ok && oneIn(s.damageRand, 2) { // A misdirected write.
		put, what = make([]byte, to.size), "was overwritten by a write meant for "+from.name
		copy(put, n.disk.Bytes(from.name)[from.off:from.off+from.size])
	}
	if bytes.Equal(was, put) {
		return
	}
	copy(was, put)
	n.disk.Put(to.name, content)
	n.corrupt, n.had = true, held
	s.w.cover.countFault(faultAstray)
	s.w.logf("n%d: the write of %d bytes at %d of %s %s", n.id, to.size, to.off, to.name, what)
}

// extent is a byte range of a file.
type extent struct {
	name      string
	off, size int64
}

// written picks an extent that could have been one write: a WAL record that a sync marker covers,
// or a few sectors of another file.
func (s *nemesis) written(n *node) (extent, bool) {
	if oneIn(s.damageRand, 2) {
		dirs := logDirs(n.shards)
		if records := syncedRecords(n.disk, dirs[s.damageRand.IntN(len(dirs))]); len(records) > 0 {
			r := records[s.damageRand.IntN(len(records))]
			s.w.cover.LogsRotten++
			return extent{r.File, r.At.Offset, r.Size}, true
		}
	}
	var names []string
	for _, name := range n.disk.Names() {
		if len(n.disk.Bytes(name)) > 0 && !strings.Contains(name, "wal/") && !s.w.atlas.covers(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return extent{}, false
	}
	name := names[s.damageRand.IntN(len(names))]
	size := int64(len(n.disk.Bytes(name)))
	off := s.damageRand.Int64N((size+sector-1)/sector) * sector
	return extent{name, off, min(sector<<s.damageRand.IntN(4), size-off)}, true
}
