package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
)

func fileNamed(sequence uint64) string { return fmt.Sprintf("%s/%020d.wal", testDir, sequence) }

// damaged returns a copy of d with a file changed.
func damaged(d *memdisk.Disk, name string, change func([]byte)) *memdisk.Disk {
	c := d.Clone()
	b := c.Bytes(name)
	change(b)
	c.Put(name, b)
	return c
}

// refused opens a damaged log, which must be refused and not changed.
func refused(t *testing.T, what string, d *memdisk.Disk, kind error) *Error {
	t.Helper()
	before := d.Clone()
	_, _, err := Open(d, testDir, testOptions())
	if !errors.Is(err, kind) {
		t.Errorf("%s: open: %v, want %v", what, err, kind)
		return &Error{}
	}
	if diff := memdisk.Diff(before, d); diff != "" {
		t.Errorf("%s: the refusal changed the disk: %s", what, diff)
	}
	e, ok := errors.AsType[*Error](err)
	if !ok || e.File == "" || e.Next == "" || e.Reason == "" {
		t.Errorf("%s: %#v lacks file, reason or next step", what, err)
		return &Error{}
	}
	return e
}

// recycledLog returns a log whose current file was used before, so old records follow its end. A
// mark covers everything that was written since.
func recycledLog(t *testing.T) (*memdisk.Disk, *Log, *history, *prepares) {
	t.Helper()
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	for l.Stats().Files < 3 {
		must(t, h.write(l, true, p.next(1, 60), p.next(2, 70)))
	}
	op1, _ := l.Last(1)
	op2, _ := l.Last(2)
	h.release(l, 1, op1)
	h.release(l, 2, op2)
	must(t, l.Reclaim())
	old := d.Bytes(l.spares[0].name)
	for l.Stats().Files == 1 {
		must(t, h.write(l, true, p.next(1, 60)))
	}
	must(t, l.Mark())
	must(t, l.cur.f.WriteAt(old[l.end:], l.end)) // as in the releases that did not fill the last block with zeros
	must(t, l.cur.f.Sync())
	behind := d.Bytes(l.cur.name)[l.end:]
	if l.end > blockSize+2*disk.Sector || bytes.Count(behind, []byte("grwl")) < 5 {
		t.Fatalf("the current file ends at %d, %d old records behind", l.end, bytes.Count(behind, []byte("grwl")))
	}
	return d, l, h, p
}

// A batch that was not acknowledged is cut, however it was torn: at each sector, with a
// hole at each sector, and in random mixtures of new bytes, old bytes and zeros.
//
// It fails without any of these:
//   - a batch ends at the end of a sector
//   - a record says up to where the log was synced, and no further
//   - a frame ends within its file
//   - a mark does not count as data when it is read back
//   - the last mark says which files are needed; the current file always is
//   - the torn tail is replaced, not left behind the end
func TestTornTail(t *testing.T) {
	d, l, h, p := recycledLog(t)
	old := d.Clone()
	batch := []Record{p.next(1, 500), p.next(2, 5), p.next(1, 600)}
	batch = append(batch, Record{Kind: KindTruncate, Group: 1, Op: p.last[1].Op - 1}, p.next(2, 100))
	durable := h.durable
	from := l.end
	must(t, h.write(l, true, batch...))
	name, to := l.cur.name, l.end
	after := d.Bytes(name)
	sectors := int((to - from) / disk.Sector)
	if sectors < 5 {
		t.Fatalf("the batch has only %d sectors", sectors)
	}
	const keepNew, zero = 1, 2 // 0 keeps what was there
	try := func(what string, state func(i int) int) {
		t.Helper()
		torn := damaged(old, name, func(b []byte) {
			for i := range sectors {
				part := b[from+int64(i)*disk.Sector:][:disk.Sector]
				switch state(i) {
				case keepNew:
					copy(part, after[from+int64(i)*disk.Sector:])
				case zero:
					clear(part)
				}
			}
		})
		if _, err := h.recoverAndCheck(torn, durable, rand.New(rand.NewPCG(1, 1))); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	for i := range sectors + 1 {
		try(fmt.Sprintf("torn at sector %d", i), func(j int) int { return b2i(j < i) })
		try(fmt.Sprintf("zeros from sector %d", i), func(j int) int { return 2 - b2i(j < i) })
		try(fmt.Sprintf("hole of zeros at sector %d", i), func(j int) int { return 1 + b2i(j == i) })
		try(fmt.Sprintf("hole of old bytes at sector %d", i), func(j int) int { return 1 - b2i(j == i) })
		try(fmt.Sprintf("only sector %d", i), func(j int) int { return b2i(j == i) })
	}
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		try(fmt.Sprintf("mixture %d", seed), func(int) int { return rng.IntN(3) })
	}
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// Records behind a cut never come back, even if the missing record before them is written
// again, byte for byte.
func TestCutIsNeverUndone(t *testing.T) {
	d, l, h, p := recycledLog(t)
	old := d.Clone()
	durable := h.durable
	from := l.end
	a, b := p.next(1, 300), p.next(2, 300)
	must(t, h.write(l, true, a, b))
	name := l.cur.name
	whole := d.Bytes(name)
	torn := damaged(old, name, func(f []byte) { copy(f[from+disk.Sector:], whole[from+disk.Sector:l.end]) })
	h.recs, h.written, h.durable = h.recs[:durable], durable, durable

	l, rec := mustOpen(t, torn)
	if rec.Cut == nil || rec.Cut.Frames == 0 || rec.Cut.Bytes <= 0 || rec.Cut.At.Offset != from {
		t.Fatalf("cut %+v, want one at %d with a readable record behind", rec.Cut, from)
	}
	must(t, h.write(l, true, a))
	l, rec = mustOpen(t, torn.PowerLoss(nil))
	if n, err := h.check(l, rec, h.durable); err != nil || n != h.durable {
		t.Fatalf("%d records of %d, %v", n, h.durable, err)
	}
	if op, _ := l.Last(2); op != b.Header.Op-1 {
		t.Fatalf("group 2 is at op %d: op %d was cut and is back", op, b.Header.Op)
	}
}

// Each bit of a log is flipped, where a later sync marker covers it. The log is refused, or
// nothing is lost.
//
// It fails without any of these:
//   - a place below the "synced" of a later record is damaged, not torn
//   - only a frame that verifies counts as a sync marker
//   - the checksum of a frame, and the hash of a body, are compared
func TestEveryBitFlip(t *testing.T) {
	testenv.Long(t)
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, h.write(l, true, p.next(1, 10), p.next(2, 20), Record{Kind: KindState, Group: 1, State: []byte("state")}))
	p.rewind(*h.find(2, 1))
	must(t, h.write(l, true, p.next(1, 1), Record{Kind: KindTruncate, Group: 2, Op: 1}, p.next(2, 2)))
	must(t, h.write(l, true, h.resetTo(p, 3, 9), p.next(3, 3)))
	end := l.end
	must(t, l.Close())
	name, harmless := fileNamed(1), 0
	for at := int64(0); at < end; at++ {
		for bit := range uint(8) {
			if at < blockSize && bit != uint(at%8) {
				continue // one checksum covers the block
			}
			c := d.Clone()
			c.FlipBit(name, at, bit)
			before := c.Clone()
			l, rec, err := Open(c, testDir, testOptions())
			if err == nil {
				harmless++
				if n, err := h.check(l, rec, h.durable); err != nil || n != h.durable {
					t.Fatalf("bit %d of byte %d: silently changed: %v", bit, at, err)
				}
				continue
			}
			e, ok := errors.AsType[*Error](err)
			if !ok || e.File != name {
				t.Fatalf("bit %d of byte %d: %v, want an *Error naming %s", bit, at, err, name)
			}
			if at >= blockSize && (e.Offset > at || !errors.Is(err, ErrDamaged)) {
				t.Fatalf("bit %d of byte %d: %v, want damage at or before it", bit, at, err)
			}
			if diff := memdisk.Diff(before, c); diff != "" {
				t.Fatalf("bit %d of byte %d: the refusal changed the disk: %s", bit, at, diff)
			}
		}
	}
	if limit := int((end-blockSize)*8) / 2; harmless > limit {
		t.Errorf("%d flips were harmless, more than the padding explains (%d)", harmless, limit)
	}
}

// A lost or misdirected write is detected once a later sync marker covers it.
func TestLostAndMisdirectedWrites(t *testing.T) {
	for _, f := range []memdisk.Fault{
		{Class: memdisk.LostWrite},
		{Class: memdisk.MisdirectedWrite, ToOffset: blockSize},
		{Class: memdisk.MisdirectedWrite, ToOffset: FileSizeMin - 1024},
		{Class: memdisk.MisdirectedWrite, To: fileNamed(2), ToOffset: blockSize},
	} {
		d := memdisk.New(memdisk.Options{})
		l, _ := mustOpen(t, d)
		p := newPrepares()
		must(t, l.EnsureSpare(l.o.FilesSpare))
		must(t, l.Write([]Record{p.next(1, 100)}, true))
		at := l.end
		d.Inject(f)
		must(t, l.Write([]Record{p.next(1, 100)}, true))
		must(t, l.Mark())
		e := refused(t, fmt.Sprintf("%+v", f), d.PowerLoss(nil), ErrDamaged)
		if e.Offset != at && f.ToOffset != blockSize {
			t.Errorf("%+v: damage at %d, want %d", f, e.Offset, at)
		}
	}
}

// A file that is missing, damaged, of another node or of a later version is refused by
// name, and nothing is changed.
func TestRefusals(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	for l.Stats().Files < 4 {
		must(t, l.Write([]Record{p.next(1, 1000)}, true))
	}
	must(t, l.Close())
	header := func(change func(*fileHeader)) *memdisk.Disk {
		return damaged(d, fileNamed(2), func(b []byte) {
			h, err := decodeFileHeader(b)
			must(t, err)
			change(&h)
			h.put(b)
		})
	}
	without := func(sequence uint64) *memdisk.Disk {
		c := d.Clone()
		c.Delete(fileNamed(sequence))
		return c
	}
	resized := func(size int) *memdisk.Disk {
		c := d.Clone()
		b := append(c.Bytes(fileNamed(2)), make([]byte, 512)...)
		c.Put(fileNamed(2), b[:size])
		return c
	}
	swapped := d.Clone()
	swapped.Put(fileNamed(2), d.Bytes(fileNamed(3)))
	swapped.Put(fileNamed(3), d.Bytes(fileNamed(2)))
	version := damaged(d, fileNamed(2), func(b []byte) { binary.LittleEndian.PutUint32(b[8:], Version+1) })
	for _, c := range []struct {
		name string
		disk *memdisk.Disk
		kind error
		says string
	}{
		{"cluster", header(func(h *fileHeader) { h.cluster[3]++ }), ErrForeign, "cluster c102"},
		{"replica", header(func(h *fileHeader) { h.replica++ }), ErrForeign, "replica 2"},
		{"shard", header(func(h *fileHeader) { h.shard++ }), ErrForeign, "shard 3"},
		{"swapped files", swapped, ErrForeign, "sequence 3"},
		{"version", version, ErrVersion, "2, this program knows 1"},
		{"size in header", header(func(h *fileHeader) { h.size *= 2 }), ErrDamaged, "header says 16384"},
		{"shorter", resized(FileSizeMin / 2), ErrDamaged, "4096 bytes"},
		{"shorter than a header", resized(100), ErrDamaged, "100 bytes"},
		{"longer", resized(FileSizeMin + 512), ErrDamaged, "8704 bytes"},
		{"not a log", damaged(d, fileNamed(2), func(b []byte) { clear(b[:blockSize]) }), ErrDamaged, "magic"},
		{"first file missing", without(1), ErrMissing, "00000000000000000001"},
		{"middle file missing", without(3), ErrMissing, "00000000000000000003"},
		{"emptied file", damaged(d, fileNamed(3), func(b []byte) { clear(b[blockSize:]) }), ErrDamaged, "sync marker"},
		{"emptied first file", damaged(d, fileNamed(1), func(b []byte) { clear(b[blockSize:]) }), ErrDamaged, "sync marker"},
	} {
		e := refused(t, c.name, c.disk, c.kind)
		if msg := e.Error(); !strings.Contains(msg, c.says) {
			t.Errorf("%s: %q does not say %q", c.name, msg, c.says)
		}
	}
}

// A record with a kind or a header version that this program does not know is refused,
// not cut: a later version wrote it, and may have acknowledged it.
//
// It fails unless the payload is checked against its kind, and the prepare header is
// verified.
func TestRecordOfALaterVersionIsRefused(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 10)}, true))
	fixChecksum := func(change func(record []byte)) *memdisk.Disk {
		return damaged(d, fileNamed(1), func(b []byte) {
			r := b[blockSize:]
			change(r)
			finalizeFrame(r[:frameSize+vsr.HeaderSize], l.cur.salt)
		})
	}
	refused(t, "kind", fixChecksum(func(r []byte) { r[12] = byte(KindDirectSynced + 1) }), ErrVersion)
	refused(t, "prepare header", fixChecksum(func(r []byte) { r[frameSize+173]++ }), ErrVersion)
}

// After Reclaim the first files may be gone if the log says that they are not needed, and
// only then.
//
// It fails without any of these:
//   - a floor record is written again if the file that holds it is freed
//   - a search finds no frames from an earlier use of the file
func TestFrontAfterReclaim(t *testing.T) {
	d, l, h, p := recycledLog(t)
	h.release(l, 1, p.last[1].Op)
	must(t, l.Reclaim())
	first := l.oldest()
	if first == 1 {
		t.Fatal("nothing was freed")
	}
	if _, err := h.recoverAndCheck(d.Clone(), h.durable, nil); err != nil {
		t.Fatal(err)
	}
	for l.Stats().Files < 2 {
		must(t, h.write(l, true, p.next(1, 1000)))
	}
	must(t, l.Close())
	d.Delete(fileNamed(first))
	e := refused(t, "first file", d, ErrMissing)
	if !strings.Contains(e.Error(), fmt.Sprintf("%020d", first)) {
		t.Errorf("%q does not name file %d", e, first)
	}
}

// If the beginning of the log was freed, the first record that is left follows nothing
// that can be checked. A first file whose records are gone is noticed all the same.
//
// It fails without any of these:
//   - the next file says where this one ended
//   - a file may have ended elsewhere only if all that follows was written later
//   - damage is reported before missing files
func TestEmptiedFirstFileAfterReclaim(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{{Kind: KindState, Group: 1, State: []byte("only here")}, p.next(2, 3000)}, true))
	must(t, l.Write([]Record{p.next(2, 1000)}, true))
	l.Release(2, 2)
	l.Forget(2)
	must(t, l.Reclaim())
	first := l.oldest()
	for l.Stats().Files < 2 {
		must(t, l.Write([]Record{p.next(3, 3000)}, true))
	}
	must(t, l.Close())
	if first == 1 {
		t.Fatal("nothing was freed")
	}
	emptied := damaged(d, fileNamed(first), func(b []byte) { clear(b[blockSize:]) })
	if e := refused(t, "emptied", emptied, ErrDamaged); e.File != fileNamed(first) {
		t.Errorf("%v, want it to name file %d", e, first)
	}
}

// A mark also covers records that were written without a sync: damage to them is found.
//
// It fails without any of these:
//   - a mark is written only behind a sync
//   - its sync marker is what was synced before it was written
//   - the search for sync markers continues after bytes that do not verify
func TestMarkCoversUnsyncedWrites(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	at := l.end
	must(t, l.Write([]Record{newPrepares().next(1, 50)}, false))
	must(t, l.Mark())
	d = d.Kill()
	d.FlipBit(fileNamed(1), at+frameSize+10, 0)
	if e := refused(t, "rot of what was marked", d, ErrDamaged); e.Offset != at {
		t.Errorf("%v, want damage at %d", e, at)
	}
}

// Corruption of the first record of a later file is not mistaken for a torn tail, because a later
// record, in the same file or another, has a sync marker for it. The test fails unless all files
// with records are searched for sync markers.
func TestRotAtTheFrontOfAFile(t *testing.T) {
	for _, files := range []int{2, 3} {
		d := memdisk.New(memdisk.Options{})
		l, _ := mustOpen(t, d)
		p := newPrepares()
		for l.Stats().Files < files {
			must(t, l.Write([]Record{p.next(1, 1000)}, true))
		}
		must(t, l.Write([]Record{p.next(1, 10)}, true))
		d = d.Kill()
		d.FlipBit(fileNamed(2), blockSize+frameSize+10, 0)
		if e := refused(t, "first record of file 2", d, ErrDamaged); e.File != fileNamed(2) || e.Offset != blockSize {
			t.Errorf("%d files: %v, want damage at the first record of file 2", files, e)
		}
	}
}

// A sync marker is found at any distance after the corruption.
func TestCorruptionFarBeforeItsSyncMarker(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	o := testOptions()
	o.FileSize = 8 * windowSize
	l, _, err := Open(d, testDir, o)
	must(t, err)
	p := newPrepares()
	at := l.end
	must(t, l.Write([]Record{p.next(1, 3*windowSize)}, true))
	must(t, l.Write([]Record{p.next(1, 10)}, true))
	d = d.Kill()
	d.FlipBit(fileNamed(1), at+frameSize+10, 0)
	if e := refused(t, "a large record", d, ErrDamaged); e.Offset != at {
		t.Errorf("%v, want damage at %d", e, at)
	}
}

// If the last record of a file and the first one of the next are both damaged, the
// earlier one is named: its remains show that the file did not end there.
func TestRotOnBothSidesOfAFilesEnd(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	var last, end int64 // of the last record in file 1
	for l.Stats().Files < 2 {
		last, end = end, l.end
		must(t, l.Write([]Record{p.next(1, 1000)}, true))
	}
	must(t, l.Write([]Record{p.next(1, 10)}, true))
	hurt := damaged(d, fileNamed(1), func(b []byte) { b[last+frameSize+10]++ })
	hurt = damaged(hurt, fileNamed(2), func(b []byte) { clear(b[blockSize:][:frameSize]) })
	if e := refused(t, "both", hurt, ErrDamaged); e.File != fileNamed(1) || e.Offset != last {
		t.Errorf("%v, want damage at %d of file 1", e, last)
	}
}

// The first record of a log must not name a record before it; if it does, it is not valid.
func TestFirstRecordFollowsNothing(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	must(t, l.Write([]Record{newPrepares().next(1, 5)}, true))
	_, rec := mustOpen(t, withChangedRecord(d, l, blockSize, func(r []byte) { r[56]++ }))
	if rec.Cut == nil || rec.Cut.At.Offset != blockSize || len(rec.Groups) != 0 {
		t.Errorf("cut %+v, groups %+v; want the record cut", rec.Cut, rec.Groups)
	}
}

// A file with records of two logs of the same node, as a copy that was half restored, is
// refused: each record names the one before it.
func TestRecordsOfTwoLogsDoNotMix(t *testing.T) {
	make2 := func(first, second string) (*memdisk.Disk, int64) {
		d := memdisk.New(memdisk.Options{})
		l, _ := mustOpen(t, d)
		must(t, l.Write([]Record{{Kind: KindState, Group: 1, State: []byte(first)}}, true))
		at := l.end
		must(t, l.Write([]Record{{Kind: KindState, Group: 1, State: []byte(second)}}, true))
		must(t, l.Mark())
		return d, at
	}
	a, at := make2("a1", "a2")
	b, _ := make2("b1", "b2")
	mixed := damaged(a, fileNamed(1), func(f []byte) { copy(f[at:], b.Bytes(fileNamed(1))[at:]) })
	if e := refused(t, "mixed", mixed, ErrDamaged); e.Offset != at || !strings.Contains(e.Reason, errChain.Error()) {
		t.Errorf("%v, want a break of the chain at %d", e, at)
	}
}

// withChangedRecord returns a copy of d with a record of the first file changed, and its checksum
// made right again.
func withChangedRecord(d *memdisk.Disk, l *Log, at int64, change func(record []byte)) *memdisk.Disk {
	return damaged(d, fileNamed(1), func(b []byte) {
		r := b[at:]
		change(r)
		finalizeFrame(r[:frameSize+binary.LittleEndian.Uint32(r[52:])], l.cur.salt)
	})
}

// A record that does not continue its group is not valid, even if its checksum is right.
// It is cut at the tail, and it is damage where a later sync marker covers it.
//
// It fails without any of these:
//   - an op has the next number, and the last op as its parent
//   - a header is of this cluster, and of the group in its frame
//   - a truncation, and a floor, name an op that the group has
func TestReplayChecksWhatRecordsSay(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 0), p.next(2, 0)}, true))
	at := l.end
	must(t, l.Write([]Record{p.next(1, 0)}, true))
	good := p.last[1]
	put := func(change func(*vsr.Prepare)) func([]byte) {
		return func(r []byte) {
			pr := vsr.Prepare{Header: good}
			change(&pr)
			pr.Finalize()
			pr.PutHeader(r[frameSize:])
		}
	}
	must(t, l.Mark())
	marked := d.Clone()
	for name, change := range map[string]func([]byte){
		"gap":              put(func(p *vsr.Prepare) { p.Op = 3 }),
		"repeated":         put(func(p *vsr.Prepare) { p.Op = 1 }),
		"parent":           put(func(p *vsr.Prepare) { p.Parent[0]++ }),
		"cluster":          put(func(p *vsr.Prepare) { p.Cluster[0]++ }),
		"group of header":  put(func(p *vsr.Prepare) { p.Group = 2 }),
		"group of frame":   func(r []byte) { r[24] = 2 },
		"truncate too far": func(r []byte) { asNumber(r, KindTruncate, 9) },
		"floor of nothing": func(r []byte) { put(func(p *vsr.Prepare) { p.Op = 9 })(r); r[12] = byte(KindFloor) },
	} {
		if e := refused(t, name, withChangedRecord(marked, l, at, change), ErrDamaged); e.Offset != at {
			t.Errorf("%s: %v, want damage at %d", name, e, at)
		}
		tail := withChangedRecord(marked, l, at, change)
		tail = damaged(tail, fileNamed(1), func(b []byte) { clear(b[at+disk.Sector:]) })
		l, rec := mustOpen(t, tail)
		op1, id1 := l.Last(1)
		op2, _ := l.Last(2)
		if rec.Cut == nil || rec.Cut.At.Offset != at || op1 != 1 || id1 != good.Parent || op2 != 1 {
			t.Errorf("%s at the tail: groups at op %d %v and %d, cut %+v; want it cut", name, op1, id1, op2, rec.Cut)
		}
	}
}

// asNumber makes a record one of another kind, whose payload is a number.
func asNumber(r []byte, kind Kind, n uint64) {
	size := frameSize + uint32(binary.LittleEndian.Uint32(r[48:])) + uint32(binary.LittleEndian.Uint16(r[14:]))
	r[12] = byte(kind)
	binary.LittleEndian.PutUint32(r[48:], 8)
	binary.LittleEndian.PutUint32(r[52:], 8)
	binary.LittleEndian.PutUint16(r[14:], uint16(size-frameSize-8))
	binary.LittleEndian.PutUint64(r[frameSize:], n)
}

// A client can craft a message whose bytes look like a record at just the right position, but it
// cannot guess the salt. So those bytes do not count as a sync marker, and a torn tail is still
// truncated.
func TestForgedFrameInABody(t *testing.T) {
	if a, b := (&Options{Salt: 1}).salt(1), (&Options{Salt: 2}).salt(1); a == b {
		t.Fatalf("salts of two logs are both %016x", a)
	}
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 10)}, true))
	must(t, l.Mark())
	at := l.end
	body := make([]byte, 1000)
	location := at + disk.Sector
	forged := body[location-at-frameSize-vsr.HeaderSize:]
	f := frame{kind: KindForget, file: 1, at: location, synced: Position{1, location}}
	f.put(forged)
	o := testOptions()
	finalizeFrame(forged[:frameSize], (&Options{Cluster: o.Cluster, Replica: o.Replica, Shard: o.Shard}).salt(1))
	r := p.next(1, 0)
	pr := vsr.Prepare{Header: *r.Header, Body: body}
	pr.Finalize()
	must(t, l.Write([]Record{{Kind: KindPrepare, Group: 1, Header: &pr.Header, Body: body}}, true))
	torn := damaged(d, fileNamed(1), func(b []byte) { clear(b[at:][:disk.Sector]) })
	l, _ = mustOpen(t, torn)
	if op, _ := l.Last(1); op != 1 {
		t.Fatalf("last is op %d, want 1", op)
	}
}
