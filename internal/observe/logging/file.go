package logging

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// waitingMax limits the bytes that are buffered before the file is opened, and while writes to
	// it fail.
	waitingMax = 1 << 20
	// retryAfter is the backoff after an error, so that a broken disk is not retried for each
	// record.
	retryAfter = time.Second
)

// The modes of the directory and the files. Tools that run in the same Unix group may read them.
const (
	dirMode  = 0o750
	fileMode = 0o640
)

// phase is the state of the log file's life cycle.
type phase uint8

const (
	early phase = iota // The directory may belong to another server, so no file is touched.
	opened
	ended
)

// file is an io.Writer for whole lines that rotates and limits its files. Records are buffered in
// order until they are completely written. So as long as the buffer stays within waitingMax, no
// record is lost during a rotation or while the disk is full or unavailable.
type file struct {
	path      string
	limit     int64 // Bytes of one file. A larger record gets its own file.
	totalMax  int64 // Bytes of all files together.
	countMax  int   // Number of rotated files.
	retention time.Duration
	clock     func() time.Time
	onError   func(error)                                                     // called with mu held
	openFile  func(name string, flag int, mode os.FileMode) (*os.File, error) // os.OpenFile, except in tests

	drops atomic.Uint64 // Lines dropped since the start. It does not use mu, which is held while the disk hangs.

	mu      sync.Mutex
	phase   phase
	out     *os.File // Nil if the file must be opened first.
	size    int64    // size of out
	kept    int64    // size of all rotated files, as last counted
	waiting []byte   // whole lines
	missing int      // Lines that were dropped because the buffer was full.

	writeAgain  time.Time // The time of the next attempt after an error.
	rotateAgain time.Time
	failures    int  // The number of errors so far.
	reported    bool // The current failure was reported on standard error.
}

// Write writes whole lines. It reports errors on standard error and never returns one, because the
// caller could not handle it.
func (f *file) Write(lines []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.phase == ended {
		return len(lines), nil
	}
	for line := range bytes.Lines(lines) {
		if len(f.waiting)+len(line) <= waitingMax {
			f.waiting = append(f.waiting, line...)
		} else {
			f.missing++
			f.drops.Add(1)
		}
	}
	if f.phase == opened && !f.clock().Before(f.writeAgain) {
		f.flush()
	}
	return len(lines), nil
}

func (f *file) begin() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.phase == early {
		f.phase = opened
		f.flush()
	}
}

func (f *file) end() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.phase == opened {
		f.flush()
	}
	f.phase, f.waiting = ended, nil
	if f.out != nil {
		if err := f.out.Close(); err != nil {
			f.report(err)
		}
		f.out = nil
	}
}

// flush writes the buffered records until a write fails.
func (f *file) flush() {
	var err error
	if f.out == nil {
		err = f.open()
	}
	rest := f.waiting
	for err == nil && len(rest) > 0 {
		lines := f.fitting(rest)
		if err = f.writeLines(lines); err == nil {
			rest = rest[len(lines):]
		}
	}
	f.waiting = append(f.waiting[:0], rest...)
	if err == nil && f.missing > 0 {
		if err = f.writeLines(missingRecord(f.clock(), f.missing, "log records were dropped here: writes to the log file failed; see standard error", jsonFormatter)); err == nil {
			f.missing = 0
		}
	}
	f.writeAgain = time.Time{}
	if err != nil {
		f.writeAgain = f.clock().Add(retryAfter)
		f.report(err)
	}
}

// fitting returns the first lines that fit into the current file, and at least one.
func (f *file) fitting(lines []byte) []byte {
	room := min(max(f.limit-f.size, 0), int64(len(lines)))
	return lines[:max(bytes.LastIndexByte(lines[:room], '\n'), bytes.IndexByte(lines, '\n'))+1]
}

// writeLines writes lines to the file with one system call. After an error it removes what it has written of them, and
// closes the file. The descriptor may never work again, for example if its filesystem was unmounted.
func (f *file) writeLines(lines []byte) error {
	f.enforceLimits(int64(len(lines)))
	n, err := f.out.Write(lines)
	if err == nil {
		f.size += int64(n)
		return nil
	}
	if n > 0 {
		f.out.Truncate(f.size) // If this fails, open terminates the partial line.
	}
	f.out.Close() // The write's error is the one to report.
	f.out = nil
	return err
}

// open opens or creates the file, and sums the sizes of the existing files.
func (f *file) open() error {
	if err := os.MkdirAll(filepath.Dir(f.path), dirMode); err != nil {
		return err
	}
	out, err := f.openFile(f.path, os.O_RDWR|os.O_CREATE|os.O_APPEND, fileMode)
	if err != nil {
		return err
	}
	size, err := endLine(out)
	if err != nil {
		return errors.Join(err, out.Close())
	}
	rotated, err := f.rotated()
	if err != nil {
		return errors.Join(err, out.Close())
	}
	f.out, f.size, f.kept = out, size, sizeOf(rotated)
	return nil
}

// endLine terminates a partial line that a crash has left, so that the next record starts on a new
// line. It returns the size of the file.
func endLine(out *os.File) (int64, error) {
	info, err := out.Stat()
	if err != nil {
		return 0, err
	}
	if !info.Mode().IsRegular() {
		return 0, fmt.Errorf("%s is not a regular file; move it away", out.Name())
	}
	size := info.Size()
	if size == 0 {
		return 0, nil
	}
	var last [1]byte
	if _, err := out.ReadAt(last[:], size-1); err != nil {
		return 0, err
	}
	if last[0] == '\n' {
		return size, nil
	}
	n, err := out.Write([]byte{'\n'})
	return size + int64(n), err
}

// report writes an error to standard error. It suppresses further errors until check finds that the
// file works again.
func (f *file) report(err error) {
	f.failures++
	if !f.reported {
		f.reported = true
		f.onError(err)
	}
}
