// Package jsonscan examines JSON text without decoding it. Only an Index allocates.
package jsonscan

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strconv"
	"unicode"
	"unicode/utf16"

	"github.com/go-faster/jx"
)

// Space is the white space of JSON.
const Space = " \t\r\n"

// DepthMax is the deepest nesting that usual parsers accept, with room for what surrounds the value.
const DepthMax = 48

// digitsMax is the length up to which a number without an exponent always fits a float64.
const digitsMax = 308

// ErrHalfPair is the error for a text that HasHalfPair.
var ErrHalfPair = errors.New(`has half a surrogate pair (\ud800 to \udfff), which UTF-8 cannot hold; split texts only between characters`)

// IsPortable reports whether valid JSON has nothing that usual parsers refuse: deep nesting, a number beyond a float64, or half
// a surrogate pair.
func IsPortable(p []byte) bool {
	depth := 0
	for i := 0; i < len(p); i++ {
		switch c := p[i]; {
		case c == '"':
			i = closingQuote(p, i)
		case c == ']' || c == '}':
			depth--
		case c == '[' || c == '{':
			depth++
			if depth > DepthMax {
				return false
			}
		case c-'0' <= 9:
			size, fits := scanNumber(p[i:])
			i += size - 1
			if !fits {
				return false
			}
		}
	}
	return !HasHalfPair(p)
}

// closingQuote finds the end of a string in valid JSON.
func closingQuote(p []byte, at int) int {
	for escaped := true; escaped; {
		at += 1 + bytes.IndexByte(p[at+1:], '"')
		escaped = false
		for i := at - 1; p[i] == '\\'; i-- {
			escaped = !escaped
		}
	}
	return at
}

// scanNumber measures the number at the beginning of p, and reports whether it fits a float64.
func scanNumber(p []byte) (size int, fits bool) {
	exponent := false
	for _, c := range p {
		if c == 'e' || c == 'E' {
			exponent = true
		} else if c-'0' > 9 && c != '.' && c != '+' && c != '-' {
			break
		}
		size++
	}
	if !exponent && size <= digitsMax {
		return size, true
	}
	_, err := strconv.ParseFloat(string(p[:size]), 64)
	return size, err == nil
}

// HasHalfPair reports whether valid JSON escapes half a surrogate pair.
func HasHalfPair(p []byte) bool {
	for at := bytes.IndexByte(p, '\\'); at >= 0; at = bytes.IndexByte(p, '\\') {
		_, size := UnescapeRune(p[at:])
		if size == 0 && p[at+1] == 'u' {
			return true
		}
		p = p[at+max(size, 2):]
	}
	return false
}

// UnescapeRune reads \uXXXX, or a surrogate pair of two. The size is 0 if text begins with neither.
func UnescapeRune(text []byte) (r rune, size int) {
	r, size = unescapeUnit(text)
	if !utf16.IsSurrogate(r) {
		return r, size
	}
	low, _ := unescapeUnit(text[size:])
	r = utf16.DecodeRune(r, low)
	if r == unicode.ReplacementChar {
		return 0, 0
	}
	return r, 2 * size
}

func unescapeUnit(text []byte) (r rune, size int) {
	var unit [2]byte
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0, 0
	}
	if _, err := hex.Decode(unit[:], text[2:6]); err != nil {
		return 0, 0
	}
	return rune(unit[0])<<8 | rune(unit[1]), 6
}

// IsValue reports whether text is exactly one JSON value.
func IsValue(parser *jx.Decoder, text []byte) bool {
	parser.ResetBytes(text)
	raw, err := parser.Raw()
	return err == nil && len(raw) == len(text)
}

// MayBeValue is a quick check that keeps plain text away from the parser, whose errors allocate.
func MayBeValue(p []byte) bool {
	if len(p) == 0 {
		return false
	}
	switch first, last := p[0], p[len(p)-1]; first {
	case '{':
		return last == '}'
	case '[':
		return last == ']'
	case '"':
		return last == '"'
	}
	return string(p) == "true" || string(p) == "false" || len(bytes.TrimLeft(p, "0123456789+-.eE")) == 0
}

// AppendCompact appends valid JSON without its white space.
func AppendCompact(b, p []byte) []byte {
	for i := 0; i < len(p); i++ {
		if c := p[i]; c == '"' {
			end := closingQuote(p, i)
			b, i = append(b, p[i:end+1]...), end
		} else if c > ' ' {
			b = append(b, c)
		}
	}
	return b
}

// Size is what the memory of a parsed value depends on.
type Size struct {
	Values, Objects int // at all depths
	Depth           int // of arrays and objects
}

// Measure takes valid JSON.
func Measure(p []byte) Size {
	size, level, last := Size{Values: 1}, 0, byte(0)
	for i := 0; i < len(p); i++ {
		c := p[i]
		switch c {
		case ' ', '\t', '\r', '\n':
			continue
		case '"':
			i = closingQuote(p, i)
		case ',':
			size.Values++
		case '{':
			size.Objects++
			fallthrough
		case '[':
			level++
			size.Depth = max(size.Depth, level)
		case ']', '}':
			level--
			if last != '[' && last != '{' { // No comma follows the last element.
				size.Values++
			}
		}
		last = c
	}
	return size
}
