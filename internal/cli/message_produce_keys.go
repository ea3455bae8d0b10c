package cli

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/message/jsonscan"
)

// produceKeys makes the key and the value of a message from a record of the input.
type produceKeys struct {
	fixed       []byte
	field       string
	separator   []byte
	tombstone   bool
	force       bool // see refuseTombstoneAsValue
	asJSON      bool // A schema encodes the keys, so a field may be an object.
	nullIsEmpty bool // In a table it is an empty cell.

	parser    jx.Decoder
	unescaped []byte
}

func (k *produceKeys) register(fs *flagSet) {
	fs.Func("key", "`key` of every message", func(key string) error {
		k.fixed = append([]byte{}, key...)
		return nil
	})
	fs.StringVar(&k.field, "key-field", "", "take each key from this JSON field or CSV column, such as customer.id")
	fs.FuncP("key-separator", "K", "each line has its key before this `text`, such as : or \\t", func(text string) (err error) {
		if k.separator, err = unescape(text); len(text) == 0 {
			return errors.New("want at least one character")
		}
		return err
	})
	fs.BoolVar(&k.tombstone, "tombstone", false, "delete keys from a compacted topic: --key, or those of the input")
	fs.BoolVar(&k.force, "force", false, forceTombstoneUsage)
}

func (k *produceKeys) check() error {
	if k.fixed != nil && (k.field != "" || k.separator != nil) || k.field != "" && k.separator != nil {
		return usagef("--key, --key-field and --key-separator exclude each other")
	}
	return nil
}

// fill sets the key and the value of r. They are valid until the next call.
func (k *produceKeys) fill(r *galgo.Record, text []byte) (err error) {
	r.Key, r.Value, r.Tombstone = k.fixed, text, k.tombstone
	switch {
	case k.field != "":
		r.Key, err = k.fieldOf(text)
	case k.separator != nil:
		var found bool
		if r.Key, r.Value, found = bytes.Cut(text, k.separator); !found {
			err = fmt.Errorf("there is no %q after the key, which --key-separator asks for", k.separator)
		}
	case k.tombstone && k.fixed == nil:
		r.Key = text
	}
	if k.tombstone {
		r.Value = nil
	}
	return err
}

// fieldOf returns a string without its quotes, and a number or a bool as it is written.
func (k *produceKeys) fieldOf(object []byte) (key []byte, err error) {
	switch raw := jsonscan.Member(&k.parser, object, k.field); {
	case raw == nil:
		return nil, fmt.Errorf("there is no field %q for --key-field; %s", k.field, describeFields(object))
	case raw[0] == '"':
		k.parser.ResetBytes(raw)
		if k.unescaped, err = k.parser.StrAppend(k.unescaped[:0]); k.unescaped == nil {
			return []byte{}, err
		}
		return k.unescaped, err
	case raw[0] == 'n' && k.nullIsEmpty:
		return []byte{}, nil
	case (raw[0] == '{' || raw[0] == '[') && !k.asJSON || raw[0] == 'n':
		return nil, fmt.Errorf("the field %q is %.40s, and --key-field wants a text or a number", k.field, raw)
	default:
		return raw, nil
	}
}

func describeFields(object []byte) string {
	const shown = 20
	var names []string
	err := jx.DecodeBytes(object).Obj(func(d *jx.Decoder, name string) error {
		if len(names) < shown {
			names = append(names, fmt.Sprintf("%.60q", name))
		}
		return d.Skip()
	})
	if err != nil || len(names) == 0 {
		return "the record is not a JSON object with fields"
	}
	return "the record has " + strings.Join(names, ", ")
}
