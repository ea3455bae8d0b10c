package jsonscan

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"
	"slices"
	"strings"
	"unicode/utf8"
)

// The errors of Index.Read.
var (
	ErrInvalid    = errors.New("the text is not valid JSON")
	ErrManyValues = errors.New("the text has too many values")
)

// nestingMax is the deepest text that package encoding/json takes for valid.
const nestingMax = 10_000

// Index says where the tokens of one text are, so that a reader can visit its values in any order and more than once.
// It reuses its memory for the next text, and must not be copied.
type Index struct {
	text      string
	tokens    []token
	unescaped strings.Builder // The strings that have escapes follow each other here, each followed by its length in four bytes.
	left      int             // The text may have so many more values.
	depth     int
}

// token is a value, or the name of a member. The tokens within an array or an object follow its own.
type token struct {
	start, end uint32 // in the text
	next       uint32 // the token after all that this one contains
	// size is the number of elements or members. For a string it is its end in Index.unescaped, or 0 without escapes.
	size uint32
}

// Read replaces the text, and returns its value. It refuses what is not UTF-8, half a surrogate pair, and more than
// valuesMax values at all depths. The strings that Values return stay valid after the next Read; the Values do not.
func (x *Index) Read(text []byte, valuesMax int) (Value, error) {
	if len(text) > math.MaxInt32 || !utf8.Valid(text) {
		return Value{}, ErrInvalid
	}
	x.tokens, x.left, x.depth = x.tokens[:0], valuesMax, 0
	x.unescaped.Reset()
	end := x.value(text, skipSpace(text, 0), 0)
	switch {
	case x.left < 0:
		return Value{}, ErrManyValues
	case end < 0 || skipSpace(text, end) < len(text):
		return Value{}, ErrInvalid
	}
	x.text = string(text)
	return Value{index: x}, nil
}

// Depth returns how deep the arrays and objects of the text are nested.
func (x *Index) Depth() int { return x.depth }

func skipSpace(text []byte, at int) int {
	for at < len(text) && text[at] <= ' ' && (text[at] == ' ' || text[at] == '\n' || text[at] == '\t' || text[at] == '\r') {
		at++
	}
	return at
}

// byteAt returns 0, which JSON has nowhere, beyond the end.
func byteAt[T string | []byte](text T, at int) byte {
	if uint(at) < uint(len(text)) {
		return text[at]
	}
	return 0
}

func (x *Index) add(text []byte, start, end, size int) {
	if len(x.tokens) == cap(x.tokens) { // Long steps leave little garbage, and a token with its separator takes two bytes.
		x.tokens = slices.Grow(x.tokens, min(7*len(x.tokens)+64, (len(text)-start)/2+1))
	}
	x.tokens = append(x.tokens, token{uint32(start), uint32(end), uint32(len(x.tokens) + 1), uint32(size)})
}

// value adds the tokens of the value at an offset. Like the functions that it calls, it returns the end, or -1 for a refusal.
func (x *Index) value(text []byte, at, depth int) (end int) {
	x.left--
	if x.left < 0 {
		return -1
	}
	switch byteAt(text, at) {
	case '"':
		return x.string(text, at)
	case '{':
		return x.container(text, at, '}', depth+1)
	case '[':
		return x.container(text, at, ']', depth+1)
	case 't':
		end = wordEnd(text, at, "true")
	case 'f':
		end = wordEnd(text, at, "false")
	case 'n':
		end = wordEnd(text, at, "null")
	default:
		end = numberEnd(text, at)
	}
	x.add(text, at, end, 0)
	return end
}

func (x *Index) container(text []byte, at int, closing byte, depth int) int {
	if depth > nestingMax {
		return -1
	}
	x.depth = max(x.depth, depth)
	own, size := len(x.tokens), 0
	x.add(text, at, 0, 0)
	for at = skipSpace(text, at+1); byteAt(text, at) != closing; size++ {
		if size > 0 {
			if byteAt(text, at) != ',' {
				return -1
			}
			at = skipSpace(text, at+1)
		}
		if closing == '}' {
			at = x.name(text, at)
		}
		if at >= 0 {
			at = x.value(text, at, depth)
		}
		if at < 0 {
			return -1
		}
		at = skipSpace(text, at)
	}
	t := &x.tokens[own]
	t.end, t.next, t.size = uint32(at+1), uint32(len(x.tokens)), uint32(size)
	return at + 1
}

// name also passes the colon and the space around it.
func (x *Index) name(text []byte, at int) int {
	if byteAt(text, at) != '"' {
		return -1
	}
	at = x.string(text, at)
	if at < 0 {
		return -1
	}
	at = skipSpace(text, at)
	if byteAt(text, at) != ':' {
		return -1
	}
	return skipSpace(text, at+1)
}

func (x *Index) string(text []byte, start int) int {
	at := plainEnd(text, start+1)
	if byteAt(text, at) == '"' {
		x.add(text, start, at+1, 0)
		return at + 1
	}
	offset := x.unescaped.Len()
	x.unescaped.Write(text[start+1 : at])
	for byteAt(text, at) == '\\' {
		r, size := unescape(text[at:])
		if size == 0 {
			return -1
		}
		x.unescaped.WriteRune(r)
		end := plainEnd(text, at+size)
		x.unescaped.Write(text[at+size : end])
		at = end
	}
	if byteAt(text, at) != '"' {
		return -1
	}
	var length [4]byte
	binary.LittleEndian.PutUint32(length[:], uint32(x.unescaped.Len()-offset))
	x.unescaped.Write(length[:])
	x.add(text, start, at+1, x.unescaped.Len())
	return at + 1
}

// unescape reads the escape with which text begins. The size is 0 if it is invalid.
func unescape(text []byte) (r rune, size int) {
	short := strings.IndexByte(`"\/bfnrt`, byteAt(text, 1))
	if short < 0 {
		return UnescapeRune(text)
	}
	return rune("\"\\/\b\f\n\r\t"[short]), 2
}

// plainEnd finds the next quote, backslash or control character, or else the end.
func plainEnd(text []byte, at int) int {
	const ones, highBits = 0x0101010101010101, 0x8080808080808080
	for ; at+8 <= len(text); at += 8 {
		// Subtracting n from each byte sets the high bit of the first one below n, and of none before it that had not set it.
		word := binary.LittleEndian.Uint64(text[at:])
		found := ((word - ones*' ') | ((word ^ ones*'"') - ones) | ((word ^ ones*'\\') - ones)) &^ word & highBits
		if found != 0 {
			return at + bits.TrailingZeros64(found)/8
		}
	}
	for at < len(text) && text[at] >= ' ' && text[at] != '"' && text[at] != '\\' {
		at++
	}
	return at
}

func wordEnd(text []byte, at int, word string) int {
	end := at + len(word)
	if end > len(text) || string(text[at:end]) != word {
		return -1
	}
	return end
}

// IsNumber reports whether all of a text is a number of JSON.
func IsNumber(text string) bool { return numberEnd(text, 0) == len(text) }

func numberEnd[T string | []byte](text T, at int) int {
	if byteAt(text, at) == '-' {
		at++
	}
	if byteAt(text, at) == '0' {
		at++
	} else {
		at = digitsEnd(text, at)
	}
	if byteAt(text, at) == '.' {
		at = digitsEnd(text, at+1)
	}
	if byteAt(text, at) != 'e' && byteAt(text, at) != 'E' {
		return at
	}
	if byteAt(text, at+1) == '+' || byteAt(text, at+1) == '-' {
		at++
	}
	return digitsEnd(text, at+1)
}

// digitsEnd returns -1 if there is no digit.
func digitsEnd[T string | []byte](text T, start int) int {
	at := start
	for at < len(text) && text[at]-'0' <= 9 {
		at++
	}
	if at == start {
		return -1
	}
	return at
}
