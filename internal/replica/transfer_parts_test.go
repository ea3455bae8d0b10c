package replica

import (
	"errors"
	"io"
	"strings"
	"testing"

	"galgo/internal/storage/disk/memdisk"
)

func TestPartsReadAcrossTheirBorders(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	d.Put("a", []byte("bcdXX"))
	d.Put("b", nil)
	d.Put("c", []byte("ef"))
	p := Parts{{Bytes: []byte("a"), Size: 1}, {Name: "a", Size: 3}, {Name: "b"}, {Name: "c", Size: 2}}
	r := p.Open(d)
	defer r.Close()
	const whole = "abcdef"
	if p.Size() != uint64(len(whole)) {
		t.Fatalf("size %d", p.Size())
	}
	for from := range len(whole) + 1 {
		for n := range len(whole) + 3 {
			b := make([]byte, n)
			got, err := r.ReadAt(b, int64(from))
			want := whole[from:min(len(whole), from+n)]
			if string(b[:got]) != want || (err != nil) != (got < n) || err != nil && !errors.Is(err, io.EOF) {
				t.Errorf("%d bytes at %d: %q, %v", n, from, b[:got], err)
			}
		}
	}
	d.Put("c", []byte("e"))
	if _, err := r.ReadAt(make([]byte, 6), 0); err == nil || !strings.Contains(err.Error(), "c: ") {
		t.Errorf("a file that is too short: %v", err)
	}
}
