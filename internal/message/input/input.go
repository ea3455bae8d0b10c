// Package input reads lines, JSON and CSV in the forms in which editors, shells and spreadsheets save them.
//
// A [Reader] returns one record at a time, in UTF-8, and holds little more than the largest record in memory. It reads
// no further than it must, so a record from a terminal or a slow pipe is returned at once. An error names the line,
// and the flag that helps. Whatever a reader concludes about the input and may have got wrong, it reports as a note.
package input

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Reader returns the records of an input.
type Reader interface {
	// Next returns the next record, which is valid until the next call, or io.EOF. Other errors are final too.
	Next() ([]byte, error)
	// Line returns the line, from 1, on which the last record begins.
	Line() int
	// Buffered reports whether more than white space has arrived after the last record. If not, Next may wait for long.
	Buffered() bool
}

// Options are common to all readers.
type Options struct {
	Name      string // of the file, or "stdin", for errors and notes
	RecordMax int    // bytes; 0 is 64 MiB
	Encoding  Encoding
	Note      func(string) // gets each note once; may be nil
}

// ErrTruncated is in the error for an input that ends within a record.
var ErrTruncated = errors.New("the input ends")

const (
	defaultRecordMax = 64 << 20
	readSize         = 64 << 10
	byteOrderMark    = "\ufeff"
)

// text is the decoded input, from the first byte that no record has taken.
type text struct {
	Options
	from    io.Reader
	started bool
	storage []byte
	unread  []byte // a part of storage
	end     error  // why nothing follows unread: io.EOF, or a failure
	line    int    // of unread[0]
	record  int    // the line on which the last record begins
	noted   []string
}

func newText(from io.Reader, o Options) text {
	if o.RecordMax == 0 {
		o.RecordMax = defaultRecordMax
	}
	return text{Options: o, from: from, line: 1}
}

func (t *text) Line() int { return t.record }

func (t *text) Buffered() bool { return len(bytes.TrimLeft(t.unread, " \t\r\n")) > 0 }

// has reports whether unread has a byte at index i, and waits for it if need be.
func (t *text) has(i int) bool { return i < len(t.unread) || t.fillTo(i) }

func (t *text) fillTo(i int) bool {
	for i >= len(t.unread) && t.end == nil {
		t.fill()
	}
	return i < len(t.unread)
}

// fill reads once. It may move unread, so readers keep indexes instead of slices while they scan.
func (t *text) fill() {
	if cap(t.unread)-len(t.unread) < readSize {
		if need := len(t.unread) + readSize; need > len(t.storage)/2 {
			t.storage = make([]byte, 2*need)
		}
		t.unread = t.storage[:copy(t.storage, t.unread)]
	}
	n, err := t.from.Read(t.unread[len(t.unread):][:readSize])
	t.unread, t.end = t.unread[:len(t.unread)+n], err
}

// hasPrefix waits for no more bytes than it takes to tell whether s stands at index i.
func (t *text) hasPrefix(i int, s string) bool {
	for j := range len(s) {
		if !t.has(i+j) || t.unread[i+j] != s[j] {
			return false
		}
	}
	return true
}

// take removes n bytes from unread, and counts the lines that end in them. They must not end between a CR and its LF.
func (t *text) take(n int) []byte {
	taken := t.unread[:n:n]
	t.unread = t.unread[n:]
	t.line += lineEnds(taken)
	return taken
}

func lineEnds(b []byte) int {
	n := bytes.Count(b, []byte("\n"))
	if returns := bytes.Count(b, []byte("\r")); returns > 0 {
		n += returns - bytes.Count(b, []byte("\r\n"))
	}
	return n
}

// lineAt returns the line of unread[i].
func (t *text) lineAt(i int) int { return t.line + lineEnds(t.unread[:i]) }

func (t *text) errorf(line int, format string, args ...any) error {
	return fmt.Errorf("%s, line %d: %w", t.Name, line, fmt.Errorf(format, args...))
}

// failure returns the error that has ended the input, or nil at its regular end.
func (t *text) failure() error {
	if t.end == io.EOF {
		return nil
	}
	return t.errorf(t.lineAt(len(t.unread)), "%w", t.end)
}

// eof returns io.EOF, or the error that has ended the input.
func (t *text) eof() error {
	if err := t.failure(); err != nil {
		return err
	}
	return io.EOF
}

func (t *text) tooLong(line int, what string) error {
	size := fmt.Sprint(t.RecordMax, " bytes")
	if t.RecordMax%(1<<20) == 0 {
		size = fmt.Sprint(t.RecordMax>>20, " MiB")
	}
	return t.errorf(line, "%s is longer than the limit of %s", what, size)
}

// notef reports a note, unless one with the same format was reported before.
func (t *text) notef(format string, args ...any) {
	if t.Note != nil && !slices.Contains(t.noted, format) {
		t.noted = append(t.noted, format)
		t.Note(t.Name + ": " + fmt.Sprintf(format, args...))
	}
}
