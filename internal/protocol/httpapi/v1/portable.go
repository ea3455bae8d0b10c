package v1

import (
	"bytes"
	"errors"
	"strconv"
)

// digitsMax is the length up to which a number without an exponent always fits a float64.
const digitsMax = 308

var errHalfPair = errors.New(`has half a surrogate pair (\ud800 to \udfff), which UTF-8 cannot hold; split texts only between characters`)

// isPortable reports whether valid JSON has nothing that usual parsers refuse: deep nesting, a number beyond a float64, or half
// a surrogate pair.
func isPortable(p []byte) bool {
	depth := 0
	for i := 0; i < len(p); i++ {
		switch c := p[i]; {
		case c == '"':
			i = closingQuote(p, i)
		case c == ']' || c == '}':
			depth--
		case c == '[' || c == '{':
			depth++
			if depth > depthMax {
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
	return !hasHalfPair(p)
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

// hasHalfPair reports whether valid JSON escapes half a surrogate pair.
func hasHalfPair(p []byte) bool {
	for at := bytes.IndexByte(p, '\\'); at >= 0; at = bytes.IndexByte(p, '\\') {
		_, size := unescapeRune(p[at:])
		if size == 0 && p[at+1] == 'u' {
			return true
		}
		p = p[at+max(size, 2):]
	}
	return false
}
