package logging

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// rotatedMax limits the number of rotated files, and so the renames in one rotation. At the limit
// the oldest file is overwritten.
const rotatedMax = 1000

// rotated is a file that is no longer written.
type rotated struct {
	number   int // 1 is the newest.
	size     int64
	modified time.Time // when its last record was written
}

func sizeOf(files []rotated) (sum int64) {
	for _, r := range files {
		sum += r.size
	}
	return sum
}

func (f *file) numbered(n int) string { return f.path + "." + strconv.Itoa(n) }

// numberOf returns the number of a rotated file. It returns false for other files, such as those
// that end in .1.gz or in a date.
func (f *file) numberOf(name string) (int, bool) {
	text, ok := strings.CutPrefix(name, filepath.Base(f.path)+".")
	n, err := strconv.Atoi(text)
	return n, ok && err == nil && 1 <= n && n <= f.countMax && strconv.Itoa(n) == text
}

// rotated lists the rotated files, newest first.
func (f *file) rotated() ([]rotated, error) {
	entries, err := os.ReadDir(filepath.Dir(f.path))
	if err != nil {
		return nil, err
	}
	var files []rotated
	for _, e := range entries {
		number, ok := f.numberOf(e.Name())
		if !ok || !e.Type().IsRegular() {
			continue
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		files = append(files, rotated{number, info.Size(), info.ModTime()})
	}
	slices.SortFunc(files, func(a, b rotated) int { return a.number - b.number })
	return files, nil
}

// enforceLimits rotates and removes files so that n more bytes fit within the limits. If that fails, the
// bytes are written anyway: an oversized log is better than none.
func (f *file) enforceLimits(n int64) {
	if f.clock().Before(f.rotateAgain) {
		return
	}
	var err error
	if f.size > 0 && f.size+n > f.limit {
		err = f.rotate()
	}
	if err == nil && f.kept > 0 && f.kept+f.size+n > f.totalMax {
		err = f.prune(n)
	}
	f.rotationEnded(err)
}

func (f *file) rotationEnded(err error) {
	if err != nil {
		f.rotateAgain = f.clock().Add(retryAfter)
		f.report(err)
	}
}

// rotate starts a new file. The old file stays open until the new one is. If the new file cannot be
// created, records continue to go to the old one under its new name.
func (f *file) rotate() error {
	if err := f.shift(); err != nil {
		return err
	}
	// The file does not exist if another program has moved it.
	if err := os.Rename(f.path, f.numbered(1)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	old := f.out
	if err := f.open(); err != nil {
		return err
	}
	return errors.Join(old.Close(), f.prune(0))
}

// shift renames the rotated files so that .1 is free. It starts with the oldest, so that none is
// overwritten. Files after a gap in the numbers keep their names.
func (f *file) shift() error {
	files, err := f.rotated()
	if err != nil {
		return err
	}
	run := 0
	for run < len(files) && run < f.countMax-1 && files[run].number == run+1 {
		run++
	}
	for n := run; n > 0; n-- {
		if err := os.Rename(f.numbered(n), f.numbered(n+1)); err != nil {
			return err
		}
	}
	return nil
}

// prune removes the rotated files that are too old. If n more bytes would exceed the total size,
// it removes the oldest ones.
func (f *file) prune(n int64) error {
	files, err := f.rotated()
	if err != nil {
		return err
	}
	now := f.clock()
	f.kept = sizeOf(files)
	for _, r := range slices.Backward(files) {
		if f.kept+f.size+n <= f.totalMax && (f.retention == 0 || now.Sub(r.modified) <= f.retention) {
			continue
		}
		if err := os.Remove(f.numbered(r.number)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		f.kept -= r.size
	}
	return nil
}

// check runs periodically. It removes old files, and retries failed writes and rotations.
func (f *file) check() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.phase != opened {
		return
	}
	before := f.failures
	f.reopenIfMoved()
	f.flush()
	if f.out != nil {
		f.rotateAgain = time.Time{}
		f.enforceLimits(0)
		f.rotationEnded(f.prune(0))
	}
	if f.failures == before {
		f.reported = false
	}
}

// reopenIfMoved reopens the file if another program has moved or removed it. It also refreshes the
// size, because another program may have truncated the file.
func (f *file) reopenIfMoved() {
	if f.out == nil {
		return
	}
	mine, err := f.out.Stat()
	if err == nil {
		f.size = mine.Size()
		if named, err := os.Stat(f.path); err == nil && os.SameFile(mine, named) {
			return
		}
	}
	old := f.out
	if err := f.open(); err != nil {
		f.report(err)
		return
	}
	old.Close() // Each write has already reported its own error.
}
