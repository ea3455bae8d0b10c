package segment

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strings"
	"testing"
)

// TestGoldenBytes pins the index format: files that an earlier version wrote must still open.
func TestGoldenBytes(t *testing.T) {
	id := indexIdentity{interval: 32768, group: 7, generation: 2, base: 10}
	for want, got := range map[string][]byte{
		goldenIndexHeader: id.appendHeader(nil),
		goldenIndexEntry:  indexEntry{offset: 25, time: 1700000000000050, pos: 3000}.append(nil, id.seed(), 2),
		goldenTimedEntry:  indexEntry{25, 1700000000000050, 3000, boundOf(1700000000000)}.append(nil, id.seed(), 2),
	} {
		if hex.EncodeToString(got) != strings.Join(strings.Fields(want), "") {
			t.Errorf("got %x\nwant %s", got, want)
		}
	}
}

const (
	goldenIndexHeader = `
		67616c676f6964780100000000800000070000000000000002000000000000000a000000000000000000000000000000
		0000000000000000000000009b1066b2`
	goldenIndexEntry = `
		190000000000000032401e18240a0600b80b0000000000000200000095d433ea`
	goldenTimedEntry = `
		190000000000000032401e18240a0600b80b000000000268e5cf8b01b7da45b0`
)

// An index entry decodes only with its own checksum, length and number, and only in the file
// for which it was made. A header decodes only if it is exactly what appendHeader makes.
func TestIndexEntryRefusesEveryFlippedBit(t *testing.T) {
	refusesEveryFlippedBit(t, indexEntry{3, 9, 1, unknownBound})
	refusesEveryFlippedBit(t, indexEntry{3, 9, 1, boundOf(5)})
}

func refusesEveryFlippedBit(t *testing.T, e indexEntry) {
	id := indexIdentity{interval: 1024, group: 7, base: 3}
	entry := e.append(nil, id.seed(), 2)
	header := id.appendHeader(nil)
	for at := range 8 * len(entry) {
		bad := bytes.Clone(entry)
		bad[at/8] ^= 1 << (at % 8)
		if _, err := decodeIndexEntry(bad, id.seed(), 2); err == nil {
			t.Fatalf("entry with bit %d flipped decodes", at)
		}
	}
	for at := range 8 * len(header) {
		bad := bytes.Clone(header)
		bad[at/8] ^= 1 << (at % 8)
		if _, err := decodeIndexHeader(bad); err == nil {
			t.Fatalf("header with bit %d flipped decodes", at)
		}
	}
	for _, b := range [][]byte{entry[:indexEntrySize-1], append(bytes.Clone(entry), 0)} {
		if _, err := decodeIndexEntry(b, id.seed(), 2); err == nil {
			t.Fatalf("an entry of %d bytes decodes", len(b))
		}
	}
	if _, err := decodeIndexEntry(entry, id.seed(), 3); err == nil {
		t.Fatal("entry 2 decodes as entry 3")
	}
	other := id
	other.group++
	if _, err := decodeIndexEntry(entry, other.seed(), 2); err == nil {
		t.Fatal("an entry of another group decodes")
	}
}

func FuzzDecodeIndex(f *testing.F) {
	id := indexIdentity{interval: 1024, group: 7, base: 3}
	f.Add(indexEntry{3, 9, 0, unknownBound}.append(id.appendHeader(nil), id.seed(), 0), uint32(0))
	f.Add(indexEntry{3, 9, 0, boundOf(5)}.append(id.appendHeader(nil), id.seed(), 0), uint32(0))
	f.Fuzz(func(t *testing.T, b []byte, number uint32) {
		if got, err := decodeIndexHeader(b); err == nil && !bytes.Equal(got.appendHeader(nil), b[:indexHeaderSize]) {
			t.Fatalf("header %x decodes to %+v", b[:indexHeaderSize], got)
		}
		if len(b) < indexHeaderSize {
			return
		}
		rest := b[indexHeaderSize:]
		if e, err := decodeIndexEntry(rest, id.seed(), number); err == nil && !bytes.Equal(e.append(nil, id.seed(), number), rest) {
			t.Fatalf("entry %x decodes to %+v", rest, e)
		}
	})
}

// FuzzWalk gives the walker a log of arbitrary bytes. It must not ask for a buffer that is
// larger than the log.
func FuzzWalk(f *testing.F) {
	r, d := savedRig(f)
	f.Add(d.Bytes(r.st.segments[0].logName))
	f.Fuzz(func(t *testing.T, b []byte) {
		d := newDisk()
		d.Put("log", b)
		file, err := d.Open("log")
		if err != nil {
			t.Fatal(err)
		}
		w := walker{
			seg: &segment{logName: "log"}, file: file, partition: testPartition, end: uint64(len(b)), readSize: 512,
			buffer: func(n int) []byte {
				if n > len(b) {
					t.Fatalf("a buffer of %d bytes for a log of %d", n, len(b))
				}
				return make([]byte, n)
			},
		}
		for {
			record, _, err := w.record()
			if err != nil {
				if !errors.Is(err, ErrCorrupt) {
					t.Fatalf("walk: %v", err)
				}
				return
			}
			if record == nil {
				return
			}
		}
	})
}

func TestSegmentNames(t *testing.T) {
	for _, n := range []Name{{0, 0, 0, false}, {0, 17, 0, true}, {3, 0, 0, false}, {0, 17, 9, false}, {3, 0, 9, true}, {^uint64(0), ^uint64(0), ^uint64(0), true}} {
		suffix := logSuffix
		if n.Index {
			suffix = indexSuffix
		}
		name := fileName(n.Generation, n.Base, n.Edition, suffix)
		if got, ok := ParseName(name); !ok || got != n {
			t.Errorf("%s parses to %+v, %v; want %+v", name, got, ok, n)
		}
	}
	for _, name := range []string{
		"", ".log", "0.log", "00000000000000000000", "00000000000000000000.idx", "00000000000000000000.log.tmp",
		"00000000000000000000-00000000000000000001.log", "99999999999999999999.log", "+0000000000000000001.log", "1-2.index",
		"00000000000000000001.0.log", "00000000000000000001.07.log", "00000000000000000001.x.log", "00000000000000000001.1.2.log",
	} {
		if got, ok := ParseName(name); ok {
			t.Errorf("%q parses to %+v", name, got)
		}
	}
}
