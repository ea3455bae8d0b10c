package disk_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"galgo/internal/storage/disk"
)

func TestDeviceReadsAnyRange(t *testing.T) {
	d, err := disk.OpenOS(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	content := make([]byte, 1<<20+77)
	rand.NewChaCha8([32]byte{}).Read(content)
	if err := disk.Replace(d, "a", [][]byte{content}); err != nil {
		t.Fatal(err)
	}
	f, err := disk.Device(d).Open("a")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, off := range []int{0, 1, 4095, 4096, len(content) - 1, len(content)} {
		for _, size := range []int{1, 4096, 600_000, 2 << 20} {
			b := make([]byte, size)
			n, err := f.ReadAt(b, int64(off))
			if !bytes.Equal(b[:n], content[off:min(off+size, len(content))]) || errors.Is(err, io.EOF) != (n < size) {
				t.Errorf("%d bytes at %d: %d, %v", size, off, n, err)
			}
		}
	}
}
