package jsonscan

import (
	"slices"
	"unicode/utf8"
)

// IsText reports whether bytes are UTF-8 without a control character that a JSON string writes in six bytes.
func IsText(p []byte) bool {
	return utf8.Valid(p) && !slices.ContainsFunc(p, func(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' })
}
