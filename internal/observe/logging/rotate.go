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

// rotatedMax bounds the rotated files. The oldest is overwritten when there would be more. It also
// bounds the renames of one rotation.
const rotatedMax = 1000

// rotated is a file that is no longer written.
type rotated struct {
	number   int // from 1, the newest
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

// numberOf returns the number of a rotated file. Other files, such as .1.gz or one with a date,
// have none.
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

// makeRoom rotates and removes files so that n more bytes keep the limits. If that fails the bytes
// are written all the same: a log that is too long is better than none.
func (f *file) makeRoom(n int64) {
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

// rotate begins a new file. The old one stays open until the new one is. If there can be no new
// one, records go on to the old one under its new name.
func (f *file) rotate() error {
	if err := f.shift(); err != nil {
		return err
	}
	// It does not exist if another program has moved it.
	if err := os.Rename(f.path, f.numbered(1)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	old := f.out
	if err := f.open(); err != nil {
		return err
	}
	return errors.Join(old.Close(), f.prune(0))
}

// shift renames rotated files so that .1 is free. It begins with the oldest, so that none is
// overwritten. Files behind a gap in the numbers stay as they are.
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
		if f.kept+f.size+n <= f.totalMax && now.Sub(r.modified) <= f.retention {
			continue
		}
		if err := os.Remove(f.numbered(r.number)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		f.kept -= r.size
	}
	return nil
}

// check runs at intervals. It removes old files, and retries what failed before.
func (f *file) check() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.phase != opened {
		return
	}
	before := f.troubles
	f.reopenIfMoved()
	f.flush()
	if f.out != nil {
		f.rotateAgain = time.Time{}
		f.makeRoom(0)
		f.rotationEnded(f.prune(0))
	}
	if f.troubles == before {
		f.reported = false
	}
}

// reopenIfMoved opens the file anew if another program has moved or removed it. It also reads the
// size again, as another program may have cut the file.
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
	old.Close() // its error does not matter, as each write has returned its own
}
