package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestDiskGrowsAFileOrStaysInAWrittenOne(t *testing.T) {
	const count = 10_500 // more than the written file holds, and no multiple of a round
	d := &bareDisk{path: filepath.Join(t.TempDir(), "file")}
	defer d.stop()
	for _, c := range []struct {
		kind          kind
		before, after int
	}{{steady, 8 << 20, 8 << 20}, {publish, 0, count * messageSize}} {
		j := sends(1, 4, 1000, count, false)
		j.kind = c.kind
		if err := d.prepare(t.Context(), j); err != nil {
			t.Fatal(err)
		}
		before, _ := os.ReadFile(d.path)
		l, err := d.run(t.Context(), j)
		if err != nil || l.rate <= 0 || l.bytes != count*messageSize {
			t.Fatalf("%s: %+v, %v", c.kind, l, err)
		}
		after, _ := os.ReadFile(d.path)
		if len(before) != c.before || len(after) != c.after {
			t.Fatalf("%s: the file had %d bytes and has %d, want %d and %d", c.kind, len(before), len(after), c.before, c.after)
		}
		if bytes.Contains(after[:2*roundBytes(j)], make([]byte, 64)) {
			t.Errorf("%s: the first two rounds left zeros", c.kind)
		}
	}
}
