package jsonscan

import (
	"slices"
	"unicode/utf8"
)

var needsCare = func() (all [256]byte) {
	for c := range all {
		if c < ' ' || c >= utf8.RuneSelf || c == '"' || c == '\\' {
			all[c] = 1
		}
	}
	return all
}()

// IsPlain reports whether bytes are ASCII that a JSON string holds without an escape.
func IsPlain(p []byte) bool {
	var found byte
	for _, c := range p {
		found |= needsCare[c]
	}
	return found == 0
}

// IsText reports whether bytes are UTF-8 without a control character that a JSON string writes in six bytes.
func IsText(p []byte) bool {
	return utf8.Valid(p) && !slices.ContainsFunc(p, func(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' })
}
