package bare

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestCommitPoint(t *testing.T) {
	for want, synced := range map[int64][]int64{7: {7}, 0: {9, 0, 0}, 5: {9, 1, 5}, 1 + lagBytesMax: {1 << 30, 1, 1 << 30}} {
		if got := commitPoint(synced); got != want {
			t.Errorf("%v: got %d, want %d", synced, got, want)
		}
	}
}

func TestEntriesOnBothSidesOfTheRingsEndReachTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	l, err := createLog(path)
	if err != nil {
		t.Fatal(err)
	}
	defer l.file.Close()
	l.taken, l.end = ringSize-blockSize, ringSize-blockSize
	first, second := l.append(bytes.Repeat([]byte("a"), 3000), 1), l.append(bytes.Repeat([]byte("b"), 3000), 2)
	if err := l.write(l.take()); err != nil {
		t.Fatal(err)
	}
	if err := l.file.Truncate(l.size); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.HasPrefix(got, first) || bytes.Index(got, second) != blockSize {
		t.Errorf("%v; want an entry at the start of each of two blocks", err)
	}
}
