package jsonscan

import "encoding/binary"

// Kind is a type of JSON.
type Kind uint8

// The kinds.
const (
	Number Kind = iota
	Null
	Bool
	String
	Array
	Object
)

var kindByFirstByte = [256]Kind{'n': Null, 't': Bool, 'f': Bool, '"': String, '[': Array, '{': Object}

// Value is a value in the text of an Index. Values are equal if they are at the same place.
type Value struct {
	index *Index
	at    uint32
}

// Exists is false for the zero Value, which has no other method.
func (v Value) Exists() bool { return v.index != nil }

// Before reports whether v comes before another value of its text.
func (v Value) Before(other Value) bool { return v.at < other.at }

// Kind returns the type of the value.
func (v Value) Kind() Kind { return kindByFirstByte[v.index.text[v.index.tokens[v.at].start]] }

// Raw returns the JSON of the value as it was written.
func (v Value) Raw() string {
	t := &v.index.tokens[v.at]
	return v.index.text[t.start:t.end]
}

// Text returns what a string holds, and is Raw for the other kinds.
func (v Value) Text() string {
	x := v.index
	t := &x.tokens[v.at]
	switch {
	case x.text[t.start] != '"':
		return x.text[t.start:t.end]
	case t.size == 0:
		return x.text[t.start+1 : t.end-1]
	}
	all, end := x.unescaped.String(), t.size-4
	return all[end-binary.LittleEndian.Uint32([]byte(all[end:t.size])) : end]
}

// Len returns the number of the elements of an array, or of the members of an object.
func (v Value) Len() int { return int(v.index.tokens[v.at].size) }

// Elements yields those of an array, with their positions.
func (v Value) Elements(yield func(int, Value) bool) {
	tokens := v.index.tokens
	for i, at := 0, v.at+1; at < tokens[v.at].next; i, at = i+1, tokens[at].next {
		if !yield(i, Value{v.index, at}) {
			return
		}
	}
}

// Members yields the names and values of an object in their order, also those of a name that is repeated. Other kinds have none.
func (v Value) Members(yield func(string, Value) bool) {
	tokens := v.index.tokens
	if v.Kind() != Object {
		return
	}
	for at := v.at + 1; at < tokens[v.at].next; at = tokens[at+1].next {
		if !yield(Value{v.index, at}.Text(), Value{v.index, at + 1}) {
			return
		}
	}
}
