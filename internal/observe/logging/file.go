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
	// waitingMax bounds the records that wait in memory, in bytes: before the file is
	// opened, and while it accepts none.
	waitingMax = 1 << 20
	// retryAfter is the pause after an error before the next attempt, so that a
	// broken disk is not tried at each record.
	retryAfter = time.Second
)

// Modes of the directory and the files. Tools of the same group may read them.
const (
	dirMode  = 0o750
	fileMode = 0o640
)

// phase says whether a file may be touched.
type phase uint8

const (
	early phase = iota // the directory may belong to another server: no file is touched
	opened
	ended
)

// file is an io.Writer of whole lines that bounds its own size. Records wait in memory, in order,
// until they are written in full. So none is lost while a file is rotated, or while the disk is
// full or gone, up to waitingMax.
type file struct {
	path      string
	limit     int64 // bytes of one file; a longer record has a file of its own
	totalMax  int64 // bytes of all files together
	countMax  int   // rotated files
	retention time.Duration
	clock     func() time.Time
	complain  func(error)                                                     // called with mu held
	openFile  func(name string, flag int, mode os.FileMode) (*os.File, error) // os.OpenFile, except in tests

	drops atomic.Uint64 // lines since the start; not under mu, which is held while the disk hangs

	mu      sync.Mutex
	phase   phase
	out     *os.File // nil while it has to be opened
	size    int64    // size of out
	kept    int64    // size of all rotated files, as last counted
	waiting []byte   // whole lines
	missing int      // lines that waiting had no room for

	writeAgain  time.Time // after an error: time of the next attempt
	rotateAgain time.Time
	troubles    int  // errors so far
	reported    bool // standard error has the present trouble
}

// Write takes one line. It returns no error: the caller could do nothing about a log file, so
// errors go to standard error.
func (f *file) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.phase == ended {
		return len(line), nil
	}
	if len(f.waiting)+len(line) <= waitingMax {
		f.waiting = append(f.waiting, line...)
	} else {
		f.missing++
		f.drops.Add(1)
	}
	if f.phase == opened && !f.clock().Before(f.writeAgain) {
		f.flush()
	}
	return len(line), nil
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

// flush writes the waiting records, as far as the file accepts them.
func (f *file) flush() {
	var err error
	if f.out == nil {
		err = f.open()
	}
	rest := f.waiting
	for err == nil && len(rest) > 0 {
		line := rest[:bytes.IndexByte(rest, '\n')+1]
		if err = f.writeLine(line); err == nil {
			rest = rest[len(line):]
		}
	}
	f.waiting = append(f.waiting[:0], rest...)
	if err == nil && f.missing > 0 {
		if err = f.writeLine(missingRecord(f.clock(), f.missing, "records are missing here: the log file did not take them; standard error had them", jsonHandler)); err == nil {
			f.missing = 0
		}
	}
	f.writeAgain = time.Time{}
	if err != nil {
		f.writeAgain = f.clock().Add(retryAfter)
		f.report(err)
	}
}

// writeLine writes one line to the file. After an error no part of the line is in the file, and
// the file is to be opened anew, as it may never work again: its filesystem may be gone.
func (f *file) writeLine(line []byte) error {
	f.makeRoom(int64(len(line)))
	n, err := f.out.Write(line)
	if err == nil {
		f.size += int64(n)
		return nil
	}
	if n > 0 {
		f.out.Truncate(f.size) // if this fails, open completes the broken line
	}
	f.out.Close() // its error would add nothing to that of the write
	f.out = nil
	return err
}

// open opens or creates the file, and adds up the sizes of the files that are there.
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

// endLine completes a line that a crash has cut, so that the next record begins a new one. It
// returns the size of the file.
func endLine(out *os.File) (int64, error) {
	info, err := out.Stat()
	if err != nil {
		return 0, err
	}
	if !info.Mode().IsRegular() {
		return 0, fmt.Errorf("%s is no regular file; move it away", out.Name())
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

// report writes an error to standard error, and then no other until check finds that everything
// works again.
func (f *file) report(err error) {
	f.troubles++
	if !f.reported {
		f.reported = true
		f.complain(err)
	}
}
