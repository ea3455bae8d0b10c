package disk

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFreeTrailingZerosKeepsTheContent(t *testing.T) {
	const size = 1<<20 + 100
	for _, lastByte := range []int{0, 64<<10 - 1, 64 << 10, 700 << 10, size - 1} {
		d, err := OpenOS(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		want, name := make([]byte, size), filepath.Join(d.Dir(), "log")
		want[0], want[lastByte] = 1, 1
		err = os.WriteFile(name, want, 0o600)
		if err == nil {
			err = d.FreeTrailingZeros("log")
		}
		got, _ := os.ReadFile(name)
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("last byte at %d: the content has changed (%v)", lastByte, err)
		}
		var st unix.Stat_t
		err = unix.Stat(name, &st)
		if err != nil || int(st.Blocks*512) > lastByte+128<<10 {
			t.Errorf("last byte at %d: the file has %d bytes of blocks (%v)", lastByte, st.Blocks*512, err)
		}
	}
}
