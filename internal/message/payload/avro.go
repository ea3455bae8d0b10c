package payload

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"

	"galgo/internal/message/codec"
)

func (s *avroSchema) decode(value []byte, _ bool) Decoded {
	var o output
	var tree any
	m := avroMeasure{rest: value}
	if o.err = m.value(s.root, 0); len(m.rest) > 0 {
		o.fail(errMalformed)
	}
	if o.err == nil {
		_, o.err = s.parsed.Decode(value, &tree, avro.TaggedUnions(), avro.AliasInput())
	}
	o.avro(s.root, tree)
	return o.result(Avro, s.root.Name)
}

// avro writes what the library has decoded. The type gives the order of fields, and the meaning of times.
func (o *output) avro(t *AvroType, value any) {
	if !o.proceeds(0) {
		return
	}
	switch value := value.(type) {
	case map[string]any:
		o.avroObject(t, value)
	case []any:
		o.ArrStart()
		for _, element := range value {
			o.avro(t.Parts[0], element)
			o.Comma()
		}
		o.end(']')
	default:
		o.avroScalar(t, value)
	}
}

func (o *output) avroObject(t *AvroType, members map[string]any) {
	if t.Kind == atype.Union {
		for _, branch := range t.Parts {
			if value, ok := members[branch.Name]; ok {
				o.avro(branch, value)
				return
			}
		}
		o.fail(errMalformed)
		return
	}
	names := t.Fields
	if t.Kind == atype.Map {
		names = slices.Sorted(maps.Keys(members))
	}
	o.ObjStart()
	for i, name := range names {
		o.member(name)
		o.avro(t.Parts[min(i, len(t.Parts)-1)], members[name])
		o.Comma()
	}
	o.end('}')
}

func (o *output) avroScalar(t *AvroType, value any) {
	const clock = "15:04:05.999999999"
	switch value := value.(type) {
	case nil:
		o.Null()
	case bool:
		o.Bool(value)
	case int32:
		o.Int32(value)
	case int64:
		o.signed(value)
	case float32:
		o.float(float64(value), 32)
	case float64:
		o.float(value, 64)
	case string:
		o.text(value)
	case []byte:
		o.bytes(value)
	case [16]byte:
		o.Str(codec.FormatUUID(value))
	case *big.Rat:
		o.Str(value.FloatString(t.scale))
	case time.Duration:
		o.Str(time.Time{}.Add(value).Format(clock))
	case avro.Duration:
		o.Buf = fmt.Appendf(o.Buf, `"P%dM%dDT%d.%03dS"`, value.Months, value.Days, value.Milliseconds/1000, value.Milliseconds%1000)
	case time.Time:
		layout := time.RFC3339Nano
		if t.logical == atype.Date {
			layout = time.DateOnly
		} else if strings.HasPrefix(t.logical, "local-") {
			layout = time.DateOnly + "T" + clock
		}
		o.Str(value.UTC().Format(layout))
	default:
		o.fail(fmt.Errorf("galgo cannot show the Avro type %s %s", t.Kind, t.logical))
	}
}
