package cli

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// needsEscape reports whether a character could change the terminal, or the order or the look of the text around it. The
// console escapes the same ones.
func needsEscape(r rune) bool {
	return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || strings.ContainsRune("\u200b\u2028\u2029\ufeff", r)
}

// escapeLines escapes a message that may have texts of users in it. Line ends and tabs stay.
func escapeLines(message string) string {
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

// jsonEscaper writes JSON with escapes for the characters that JSON allows in strings but a terminal acts on. The
// values stay the same.
type jsonEscaper struct {
	to      io.Writer
	pending []byte // the beginning of a character that the last write has cut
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
