package search

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"galgo/internal/message/jsonscan"
)

// appendLower appends text in lower case. With unescape it reads the escapes of JSON.
func appendLower(b, text []byte, unescape bool) []byte {
	const escaped, meant = `"\/bfnrt`, "\"\\/\b\f\n\r\t"
	b = slices.Grow(b, len(text))
	for i := 0; i < len(text); i++ {
		c := text[i]
		r, size := rune(0), 0
		switch {
		case c-'A' < 26:
			c += 'a' - 'A'
		case c >= utf8.RuneSelf:
			r, size = utf8.DecodeRune(text[i:])
		case c == '\\' && unescape && i+1 < len(text):
			if at := strings.IndexByte(escaped, text[i+1]); at >= 0 {
				r, size = rune(meant[at]), 2
			} else {
				r, size = jsonscan.UnescapeRune(text[i:])
			}
		}
		if size > 1 {
			b, i = utf8.AppendRune(b, unicode.ToLower(unicode.ToUpper(r))), i+size-1
		} else {
			b = append(b, c)
		}
	}
	return b
}
