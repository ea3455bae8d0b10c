// Package escape makes user-supplied text safe to print on a terminal.
package escape

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// needsEscape reports whether a character could control the terminal, or change the order or
// appearance of the surrounding text. The web console escapes the same characters.
func needsEscape(r rune) bool {
	return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || strings.ContainsRune("\u200b\u2028\u2029\ufeff", r)
}

// Lines escapes a message that may contain user-supplied text. It keeps newlines and tabs.
func Lines(message string) string {
	var b strings.Builder
	for len(message) > 0 {
		r, size := utf8.DecodeRuneInString(message)
		text := message[:size]
		if r == utf8.RuneError && size == 1 || r != '\n' && r != '\t' && needsEscape(r) {
			text = strings.Trim(strconv.Quote(text), `"`)
		}
		b.WriteString(text)
		message = message[size:]
	}
	return b.String()
}

// JSON returns a writer that escapes the characters that JSON allows in strings but a terminal interprets. The
// JSON values do not change.
func JSON(to io.Writer) io.Writer { return &jsonEscaper{to: to} }

type jsonEscaper struct {
	to      io.Writer
	pending []byte // an incomplete UTF-8 sequence from the previous write
}

func (j *jsonEscaper) Write(p []byte) (int, error) {
	text := append(j.pending, p...)
	out := make([]byte, 0, len(text))
	for len(text) > 0 && utf8.FullRune(text) {
		r, size := utf8.DecodeRune(text)
		if r >= 0x7f && needsEscape(r) {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = append(out, text[:size]...)
		}
		text = text[size:]
	}
	j.pending = append([]byte(nil), text...)
	if _, err := j.to.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Text quotes text with control characters, which could change the terminal or break a table.
func Text(s string) string {
	if !utf8.ValidString(s) || strings.ContainsFunc(s, needsEscape) {
		return strings.Trim(strconv.QuoteToGraphic(s), `"`)
	}
	return s
}
