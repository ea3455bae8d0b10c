//go:build linux || darwin

package disk

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"golang.org/x/sys/unix"
)

func newUncachedFile(t *testing.T, size int64) (*OS, *osFile) {
	d, err := OpenOS(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	f, err := d.Create("f", size)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close(); d.Close() })
	return d, f.(*osFile)
}

func wantContent(t *testing.T, f File, want []byte) {
	t.Helper()
	got := make([]byte, len(want)+1)
	if n, err := f.ReadAt(got, 0); !errors.Is(err, io.EOF) || !bytes.Equal(got[:n], want) {
		t.Fatalf("the file has other bytes than were written: %d of %d, %v", n, len(want), err)
	}
}

// Each read fills the page cache, which must not hide the next write. The length is often no whole number of blocks.
func TestUncachedWritesMixWithOtherCalls(t *testing.T) {
	const size = 16 * uncachedBlock
	r := rand.New(rand.NewPCG(3, 4))
	_, f := newUncachedFile(t, size)
	want, last := make([]byte, size), 0
	for range 500 {
		p, at := randomWrite(r, last, size)
		var err error
		switch last = at + len(p); r.IntN(10) {
		case 0:
			err = f.WriteAt(p, int64(at))
		case 1:
			err = f.WritevAt(inPieces(r, p), int64(at))
		case 2:
			err, want, p = f.Truncate(int64(at)), append(want, make([]byte, size)...)[:at], nil
		default:
			err = WriteUncached(f, inPieces(r, p), int64(at))
		}
		if err != nil {
			t.Fatal(err)
		}
		if len(p) > 0 {
			want = append(want, make([]byte, max(last-len(want), 0))...)
			copy(want[at:], p)
		}
		wantContent(t, f, want)
	}
	if bypassed, could := f.uncached.device != nil, mixesUncachedWrites(int(f.f.Fd())); bypassed != could {
		t.Errorf("the page cache was bypassed: %t, want %t", bypassed, could)
	}
}

type refusingDevice struct{ calls int }

func (d *refusingDevice) WriteAt([]byte, int64) (int, error) {
	d.calls++
	return 0, unix.EINVAL
}

func TestRefusedUncachedWriteUsesThePageCache(t *testing.T) {
	_, f := newUncachedFile(t, uncachedBlock)
	device := new(refusingDevice)
	f.uncached.writer = &blockWriter{file: f.f, device: device}
	for at, text := range []string{"one", "two"} {
		if err := WriteUncached(f, [][]byte{[]byte(text)}, int64(3*at)); err != nil {
			t.Fatal(err)
		}
	}
	if wantContent(t, f, append([]byte("onetwo"), make([]byte, uncachedBlock-6)...)); device.calls != 1 {
		t.Errorf("the device was asked %d times", device.calls)
	}
}

// The second descriptor is opened by name, and later than the first.
func TestUncachedWriteLeavesANewFileOfTheSameName(t *testing.T) {
	d, f := newUncachedFile(t, uncachedBlock)
	if err := d.Rename("f", "moved"); err != nil {
		t.Fatal(err)
	}
	other, err := d.Create("f", uncachedBlock)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	block := bytes.Repeat([]byte{7}, uncachedBlock)
	if err := WriteUncached(f, [][]byte{block}, 0); err != nil {
		t.Fatal(err)
	}
	wantContent(t, f, block)
	wantContent(t, other, make([]byte, uncachedBlock))
}
