package v1

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/codec"
)

const containsMax = 1024 // characters

// filter selects the messages that meet all its conditions; a nil filter selects all. It is not
// safe for concurrent use. It borrows the buffers of an encoder, so that an idle reader holds none.
type filter struct {
	contains        []byte // case-folded
	fields, headers []pair
}

type pair struct{ key, value string }

func (r *request) pairs(name, form string) (all []pair) {
	for _, text := range r.query[name] {
		key, value, ok := strings.Cut(text, "=")
		if !ok || key == "" {
			r.refuse(name, "%s is %q, want %s", name, text, form)
		}
		all = append(all, pair{key, value})
	}
	return all
}

func (r *request) filter() *filter {
	text := r.query.Get("contains")
	if n := utf8.RuneCountInString(text); n > containsMax {
		r.refuse("contains", "contains has %d characters, want at most %d", n, containsMax)
	}
	f := filter{appendFolded(nil, []byte(text)), r.pairs("field", "PATH=VALUE, such as customer.id=7"), r.pairs("header", "KEY=VALUE")}
	return optional(f, len(f.contains)+len(f.fields)+len(f.headers) > 0)
}

func (f *filter) selects(e *encoder, m *galgo.Message) bool {
	if f == nil {
		return true
	}
	for _, want := range f.headers {
		if !anyHeader(m, func(h galgo.Header) bool {
			return string(e.text(h.Key)) == want.key && string(e.text(h.Value)) == want.value
		}) {
			return false
		}
	}
	for _, want := range f.fields {
		e.parser.ResetBytes(m.Payload)
		if !mayBeJSON(bytes.TrimSpace(m.Payload)) {
			return false
		}
		if found, _ := e.findField(want.key, want.value, depthMax); !found {
			return false
		}
	}
	return len(f.contains) == 0 || f.isIn(e, m.Payload) || anyHeader(m, func(h galgo.Header) bool {
		var text [2 * galgo.ValueMax]byte
		return f.isIn(e, codec.AppendValueText(text[:0], h.Key)) || f.isIn(e, codec.AppendValueText(text[:0], h.Value))
	})
}

func (f *filter) isIn(e *encoder, text []byte) bool {
	e.scratch = appendFolded(e.scratch[:0], text)
	return bytes.Contains(e.scratch, f.contains)
}

func anyHeader(m *galgo.Message, is func(galgo.Header) bool) bool {
	for h, rest, ok := codec.CutHeader(m.UserHeaders); ok; h, rest, ok = codec.CutHeader(rest) {
		if codec.HasText(h.Key) && codec.HasText(h.Value) && is(h) {
			return true
		}
	}
	return false
}

// findField looks for a value at a dotted path below the parser's next value. Keys may contain dots
// themselves. If nothing is found, goOn reports that the parser has consumed the value and can
// continue.
func (e *encoder) findField(path, want string, depth int) (found, goOn bool) {
	d := &e.parser
	switch kind := d.Next(); {
	case kind == jx.Array && depth > 0:
		elements, err := d.ArrIter()
		for goOn = err == nil; goOn && !found && elements.Next(); {
			found, goOn = e.findField(path, want, depth-1)
		}
		return found, goOn && elements.Err() == nil
	case kind == jx.Object && depth > 0 && path != "":
		members, err := d.ObjIter()
		for goOn = err == nil; goOn && !found && members.Next(); {
			if n := len(members.Key()); n <= len(path) && path[:n] == string(members.Key()) && (n == len(path) || path[n] == '.') {
				found, goOn = e.findField(path[min(n+1, len(path)):], want, depth-1)
			} else {
				goOn = d.Skip() == nil
			}
		}
		return found, goOn && members.Err() == nil
	case path != "":
		return false, d.Skip() == nil
	case kind == jx.String:
		var err error
		e.scratch, err = d.StrAppend(e.scratch[:0])
		return err == nil && string(e.scratch) == want, err == nil
	}
	raw, err := d.Raw()
	return err == nil && string(raw) == want, err == nil
}

// appendFolded appends text in lower case. It reads \u00fc as ü, since many producers write JSON so.
func appendFolded(b, text []byte) []byte {
	b = slices.Grow(b, len(text))
	for i := 0; i < len(text); i++ {
		c := text[i]
		r, size := rune(0), 0
		switch {
		case c-'A' < 26:
			c += 'a' - 'A'
		case c == '\\':
			r, size = unescapeRune(text[i:])
		case c >= utf8.RuneSelf:
			r, size = utf8.DecodeRune(text[i:])
		}
		if size > 1 {
			b, i = utf8.AppendRune(b, unicode.ToLower(unicode.ToUpper(r))), i+size-1
		} else {
			b = append(b, c)
		}
	}
	return b
}

// unescapeRune reads \uXXXX, or a surrogate pair of two. The size is 0 if text begins with neither.
func unescapeRune(text []byte) (r rune, size int) {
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
