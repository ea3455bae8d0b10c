package payload

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"unicode"
	"unicode/utf8"
)

var (
	errLongDefaults = fmt.Errorf("the defaults of the missing fields are longer than the limit of %d MiB", valueMax>>20)
	errUnfitDefault = errors.New("the default does not fit its type")
)

// avroDefaults encodes defaults. They have the specification's JSON: bytes are the characters up to U+00FF, logical types
// count for nothing, and a union has its first branch that fits. After an error, anything may have been appended.
type avroDefaults struct {
	budget
	size int // of their texts
	// isLenient takes any text for bytes, a fixed and an enum, as the parser of Avro's Java library does. It is only for checks.
	isLenient bool
}

// defaultOf also takes a text for a field that is a float or a double, since JSON has no NaN. Java's parser does so nowhere else.
func (t *AvroType) defaultOf(field int) any {
	text, isText := t.defaults[field].(string)
	if isText && (t.Parts[field].kind == avroFloat || t.Parts[field].kind == avroDouble) {
		return json.RawMessage(text)
	}
	return t.defaults[field]
}

func (d *avroDefaults) ofField(to []byte, record *AvroType, field, depth int) ([]byte, error) {
	to, err := d.value(to, record.Parts[field], record.defaultOf(field), depth)
	if err == errUnfitDefault {
		err = misfitf("is missing, and its default %.40s does not fit its type", treeText(record.defaults[field]))
	}
	return to, err
}

func (d *avroDefaults) value(to []byte, t *AvroType, v any, depth int) (_ []byte, err error) {
	err = d.spend(1, depth)
	if err != nil {
		return to, err
	}
	if t.kind == avroUnion {
		return d.union(to, t, v, depth)
	}
	fits := false
	switch v := v.(type) {
	case *jsonObject:
		if t.kind == avroRecord || t.kind == avroMap {
			return d.object(to, t, v, depth)
		}
	case []any:
		if t.kind == avroArray {
			to = beginBlocks(to, len(v))
			for i := 0; i < len(v) && err == nil; i++ {
				to, err = d.value(to, t.Parts[0], v[i], depth+1)
			}
			return endBlocks(to), err
		}
	case string:
		d.size += len(v)
		if d.size > valueMax {
			return to, errLongDefaults
		}
		to, fits = d.text(to, t, v)
	case json.RawMessage:
		to, fits = appendDefaultLiteral(to, t, string(v))
	}
	if !fits {
		return to, errUnfitDefault
	}
	return to, nil
}

func (d *avroDefaults) union(to []byte, t *AvroType, v any, depth int) ([]byte, error) {
	for position, branch := range t.Parts {
		out, err := d.value(binary.AppendVarint(to, int64(position)), branch, v, depth)
		if err != errUnfitDefault {
			return out, err
		}
		to = out[:len(to)]
	}
	return to, errUnfitDefault
}

func (d *avroDefaults) object(to []byte, t *AvroType, object *jsonObject, depth int) (_ []byte, err error) {
	if t.kind == avroMap {
		to = beginBlocks(to, len(object.names))
		for i := 0; i < len(object.names) && err == nil; i++ {
			name := object.names[i]
			d.size += len(name)
			to, err = d.value(appendAvroString(to, name), t.Parts[0], object.values[name], depth+1)
		}
		to = endBlocks(to)
	}
	for i := 0; i < len(t.Fields) && err == nil; i++ {
		v := object.values[t.Fields[i]]
		if v == nil {
			v = t.defaultOf(i)
		}
		to, err = d.value(to, t.Parts[i], v, depth+1)
	}
	if d.size > valueMax {
		return to, errLongDefaults
	}
	return to, err
}

func (d *avroDefaults) text(to []byte, t *AvroType, text string) (_ []byte, fits bool) {
	switch t.kind {
	case avroString:
		return appendAvroString(to, text), true
	case avroEnum:
		position, isSymbol := t.symbols[text]
		return binary.AppendVarint(to, int64(position)), d.isLenient || isSymbol
	case avroBytes, avroFixed:
		size := utf8.RuneCountInString(text)
		fits = t.kind == avroBytes || size == t.Size
		if t.kind == avroBytes {
			to = binary.AppendVarint(to, int64(size))
		}
		for _, r := range text {
			to, fits = append(to, byte(r)), fits && r <= unicode.MaxLatin1
		}
		return to, d.isLenient || fits
	}
	return to, false
}

func appendDefaultLiteral(to []byte, t *AvroType, text string) (_ []byte, fits bool) {
	switch t.kind {
	case avroNull:
		return to, text == "null"
	case avroBoolean:
		return appendBool(to, text == "true"), text == "true" || text == "false"
	case avroInt, avroLong:
		n, isInteger := parseInteger(text)
		return binary.AppendVarint(to, n), isInteger && (t.kind == avroLong || n == int64(int32(n)))
	case avroFloat, avroDouble:
		f, err := strconv.ParseFloat(text, 64)
		return t.appendFloat(to, f), err == nil
	}
	return to, false
}
