package input

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// Encoding is the character encoding of an input. It is the value of the flag --encoding, which errors refer to.
type Encoding string

// The encodings. A code page is never detected, because its bytes do not tell which one it is.
const (
	Detect      Encoding = "" // UTF-8 or UTF-16, with or without a byte order mark
	UTF8        Encoding = "utf-8"
	UTF16LE     Encoding = "utf-16le"
	UTF16BE     Encoding = "utf-16be"
	Windows1252 Encoding = "windows-1252"
	Binary      Encoding = "binary" // only LF ends a line, and all other bytes are kept
)

// EncodingUsage describes the flag --encoding.
const EncodingUsage = "encoding of the input: " + encodingNames + " (default: UTF-8 or UTF-16, as detected)"

const encodingNames = "utf-8, utf-16le, utf-16be, windows-1252 or binary"

func (e *Encoding) String() string { return string(*e) }

// Type is the word for the flag's value in help.
func (e *Encoding) Type() string { return "name" }

// Set takes the name of an encoding, in any of its usual spellings.
func (e *Encoding) Set(name string) error {
	switch strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(name)) {
	case "utf8":
		*e = UTF8
	case "utf16le", "utf16":
		*e = UTF16LE
	case "utf16be":
		*e = UTF16BE
	case "windows1252", "cp1252", "latin1", "iso88591":
		*e = Windows1252
	case "binary":
		*e = Binary
	default:
		return errors.New("want " + encodingNames + "; iconv -t utf-8 converts other encodings")
	}
	return nil
}

// start determines the encoding before the first record, and drops a byte order mark.
func (t *text) start() {
	if t.started || t.Encoding == Binary {
		return
	}
	t.started = true
	encoding := t.Encoding
	if encoding == Detect {
		encoding = t.detect()
	}
	if encoding != UTF8 {
		t.decode(encoding)
	}
	if t.hasPrefix(0, byteOrderMark) {
		t.take(len(byteOrderMark))
	}
}

func (t *text) detect() Encoding {
	encoding := UTF8
	switch {
	case t.hasPrefix(0, "\xff\xfe\x00\x00"): // UTF-32, which checkText refuses by name.
	case t.hasPrefix(0, "\xff\xfe"):
		encoding = UTF16LE
	case t.hasPrefix(0, "\xfe\xff"):
		encoding = UTF16BE
	case t.looksLikeUTF16(binary.LittleEndian):
		encoding = UTF16LE
	case t.looksLikeUTF16(binary.BigEndian):
		encoding = UTF16BE
	}
	if encoding != UTF8 {
		t.notef("the text is %s, and is converted to UTF-8; --encoding binary would keep the bytes", strings.ToUpper(string(encoding)))
	}
	return encoding
}

// looksLikeUTF16 reports whether the input begins with mostly ASCII characters of two bytes each, and with no control
// character. It waits for more input only within the first line, or after a NUL byte.
func (t *text) looksLikeUTF16(order binary.ByteOrder) bool {
	const sample = 256
	n := 0
	for n < sample && t.has(n) && t.unread[n] != '\n' {
		n++
	}
	if bytes.IndexByte(t.unread[:min(len(t.unread), sample)], 0) < 0 {
		return false
	}
	t.has(n | 1)
	units, ascii := min(len(t.unread), sample)/2, 0
	for i := range units {
		switch u := order.Uint16(t.unread[2*i:]); {
		case u < ' ' && u != '\t' && u != '\r' && u != '\n':
			return false
		case u < utf8.RuneSelf:
			ascii++
		}
	}
	return ascii >= 2 && 2*ascii > units
}

// decode puts a decoder between the input and unread.
func (t *text) decode(encoding Encoding) {
	rest := t.from
	if t.end != nil { // A terminal would wait again after the end of its input.
		rest = endedReader{t.end}
	}
	raw := io.MultiReader(bytes.NewReader(bytes.Clone(t.unread)), rest)
	t.unread, t.end = nil, nil
	switch encoding {
	case UTF16LE:
		t.from = &utf16Reader{bufio.NewReaderSize(raw, readSize), binary.LittleEndian}
	case UTF16BE:
		t.from = &utf16Reader{bufio.NewReaderSize(raw, readSize), binary.BigEndian}
	default:
		t.from = charmap.Windows1252.NewDecoder().Reader(raw)
	}
}

type endedReader struct{ err error }

func (r endedReader) Read([]byte) (int, error) { return 0, r.err }

// utf16Reader converts UTF-16 to UTF-8. The decoder of x/text would replace what is invalid, and so alter binary data
// without an error.
type utf16Reader struct {
	from  *bufio.Reader
	order binary.ByteOrder
}

var errNotUTF16 = errors.New("the text begins as UTF-16, but is cut off or continues in another encoding: save it as UTF-8, or give --encoding")

// Read needs room for one character.
func (r *utf16Reader) Read(p []byte) (n int, err error) {
	for n+utf8.UTFMax <= len(p) && (n == 0 || r.from.Buffered() > 0) {
		c, err := r.unit()
		if err != nil {
			return n, err
		}
		if utf16.IsSurrogate(c) {
			low, _ := r.unit()
			if c = utf16.DecodeRune(c, low); c == utf8.RuneError {
				return n, errNotUTF16
			}
		}
		n += utf8.EncodeRune(p[n:], c)
	}
	return n, nil
}

func (r *utf16Reader) unit() (rune, error) {
	b, err := r.from.Peek(2)
	switch {
	case err == io.EOF && len(b) > 0:
		return 0, errNotUTF16
	case err != nil:
		return 0, err
	}
	u := r.order.Uint16(b)
	_, err = r.from.Discard(2)
	return rune(u), err
}

// signatures are the first bytes of files that people mistake for text.
var signatures = []struct{ start, cause string }{
	{"\x1f\x8b", "the input is compressed: pipe it through gunzip"},
	{"\x28\xb5\x2f\xfd", "the input is compressed: pipe it through zstd -d"},
	{"PK\x03\x04", "the input is a spreadsheet or a ZIP archive: save it as CSV, or unpack it"},
	{"\xd0\xcf\x11\xe0", "the input is a spreadsheet: save it as CSV"},
	{"\xff\xfe\x00\x00", "the text is UTF-32: save it as UTF-8"},
	{"\x00\x00\xfe\xff", "the text is UTF-32: save it as UTF-8"},
	{"\xff\xfe", "the text continues in UTF-16, as >> of Windows PowerShell appends it: save all of it as UTF-8"},
}

// whyNotText returns the cause for which b is not UTF-8 text, and the index at which that shows; or "".
func whyNotText(b []byte) (cause string, at int) {
	nul := bytes.IndexByte(b, 0)
	if nul < 0 && utf8.Valid(b) {
		return "", 0
	}
	for _, s := range signatures {
		if bytes.HasPrefix(b, []byte(s.start)) {
			return s.cause, 0
		}
	}
	if nul >= 0 {
		return "there is a NUL byte: if the text is UTF-16, give --encoding utf-16le or utf-16be", nul
	}
	for {
		c, size := utf8.DecodeRune(b[at:])
		if c == utf8.RuneError && size == 1 {
			return "the text is not UTF-8: if Excel or another Windows program has saved it, give --encoding windows-1252", at
		}
		at += size
	}
}

// checkText returns an error unless the first n bytes of unread are UTF-8 text.
func (t *text) checkText(n int) error {
	if cause, at := whyNotText(t.unread[:n]); cause != "" {
		return t.errorf(t.lineAt(at), "%s", cause)
	}
	return nil
}
