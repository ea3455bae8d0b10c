package disk

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"
)

// strictDevice is a file that takes only what O_DIRECT takes, and never grows.
type strictDevice struct {
	t     *testing.T
	bytes []byte
	reads int
	tears *rand.Rand // if set, a write stores some of its sectors and fails
}

var errTorn = errors.New("torn")

func (d *strictDevice) ReadAt(p []byte, off int64) (int, error) {
	d.reads++
	return bytes.NewReader(d.bytes).ReadAt(p, off)
}

func (d *strictDevice) WriteAt(p []byte, off int64) (int, error) {
	if (off|int64(len(p))|int64(uintptr(unsafe.Pointer(&p[0]))))%uncachedBlock != 0 || len(p) > blockWriteMax {
		d.t.Fatalf("the device gets %d bytes at %d, from %p", len(p), off, p)
	}
	if d.tears == nil {
		return copy(d.bytes[off:], p), nil
	}
	for sector := range slices.Chunk(p, 512) {
		if d.tears.IntN(2) == 0 {
			copy(d.bytes[off:], sector)
		}
		off += 512
	}
	return 0, errTorn
}

func randomBytes(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{byte(r.Int()), byte(r.Int()), byte(r.Int())}).Read(b)
	return b
}

// randomWrite returns a write within a size, which often continues the one that ended at last, and often meets the edge of a block.
func randomWrite(r *rand.Rand, last, size int) (p []byte, at int) {
	at = []int{last, last, r.IntN(size), r.IntN(size) &^ (uncachedBlock - 1)}[r.IntN(4)] % size
	n := []int{r.IntN(200), r.IntN(200), r.IntN(3 * uncachedBlock), roundUp(at+1) - at, uncachedBlock}[r.IntN(5)]
	if r.IntN(40) == 0 {
		n = blockWriteMax - uncachedBlock + r.IntN(2*uncachedBlock)
	}
	return randomBytes(r, min(n, size-at)), at
}

// inPieces divides p into buffers, some of which are empty.
func inPieces(r *rand.Rand, p []byte) (bufs [][]byte) {
	for range r.IntN(4) {
		n := r.IntN(len(p)+1) * r.IntN(2)
		bufs, p = append(bufs, p[:n]), p[n:]
	}
	return append(bufs, p, nil)
}

// A write changes no byte but its own, even if it is torn, and whatever has changed the file before.
func TestBlockWriterChangesOnlyItsBytes(t *testing.T) {
	const size = 3 << 20
	r := rand.New(rand.NewPCG(1, 2))
	want := randomBytes(r, size)
	d := &strictDevice{t: t, bytes: slices.Clone(want)}
	w, last := &blockWriter{file: d, device: d}, 0
	for step := range 2000 {
		p, at := randomWrite(r, last, size)
		switch last = at + len(p); r.IntN(8) {
		case 0:
			w.forget()
			copy(d.bytes[at:], p)
		case 1:
			d.tears = r
			if err := w.write(inPieces(r, p), int64(at)); len(p) > 0 && !errors.Is(err, errTorn) {
				t.Fatalf("step %d: a torn write gives %v", step, err)
			}
			d.tears, p = nil, d.bytes[at:last]
		default:
			if err := w.write(inPieces(r, p), int64(at)); err != nil {
				t.Fatal(err)
			}
		}
		if copy(want[at:], p); !bytes.Equal(d.bytes, want) {
			t.Fatalf("step %d: the file is wrong after %d bytes at %d", step, len(p), at)
		}
	}
}

// The log ends each write that leaves its first block with a whole one.
func TestBlockWriterReadsNothingForALog(t *testing.T) {
	d := &strictDevice{t: t, bytes: make([]byte, 4<<20)}
	w := &blockWriter{file: d, device: d}
	for _, write := range []struct{ at, n int }{{0, 4096}, {100, 50}, {150, 8192 - 150}, {5000, 3<<20 - 5000}, {3<<20 - 1, 1}} {
		if err := w.write([][]byte{make([]byte, write.n)}, int64(write.at)); err != nil || d.reads > 0 {
			t.Fatalf("%+v: %d reads, %v", write, d.reads, err)
		}
	}
}

func TestBlockWriterLeavesTheLengthOfTheFile(t *testing.T) {
	d := &strictDevice{t: t, bytes: make([]byte, uncachedBlock+100)}
	w := &blockWriter{file: d, device: d}
	for _, at := range []int64{uncachedBlock - 5, uncachedBlock, uncachedBlock + 5} {
		if err := w.write([][]byte{[]byte("ten bytes.")}, at); !errors.Is(err, errPartialBlock) || errors.Is(err, io.EOF) {
			t.Errorf("at %d: %v", at, err)
		}
	}
}
