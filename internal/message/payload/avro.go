package payload

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"uuid"

	"github.com/go-faster/jx"
	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"

	"galgo/internal/message/jsonscan"
)

func (s *avroSchema) decode(value []byte, framed bool) Decoded {
	var o avroOutput
	if framed && s.isBare() {
		o.warning, value = doubtAboutBare(value), withLength(value)
	}
	var tree any
	m := avroMeasure{rest: value}
	if o.err = m.value(s.root, 0); len(m.rest) > 0 {
		o.fail(errMalformed)
	}
	if o.err == nil {
		_, o.err = s.parsed.Decode(value, &tree, avro.TaggedUnions(), avro.AliasInput())
	}
	o.value(s.root, tree)
	if o.hasNames && o.err == nil { // Each name is another level of JSON.
		o.fail(o.spend(0, jsonscan.Measure(o.Buf).Depth-1))
	}
	name := s.root.Name
	if members, ok := tree.(map[string]any); ok && s.root.Kind == atype.Union {
		for name = range members {
		}
	}
	return o.result(Avro, name)
}

// avroOutput writes what the library has decoded. The type gives the order of fields, and the meaning of numbers.
type avroOutput struct {
	output
	hasNames bool // of branches
	steps    int  // that readsBack has taken
}

func (o *avroOutput) value(t *AvroType, value any) {
	if !o.proceeds(0) {
		return
	}
	switch value := value.(type) {
	case map[string]any:
		if t.Kind == atype.Union {
			o.union(t, value)
		} else {
			o.object(t, value)
		}
	case []any:
		o.ArrStart()
		for _, element := range value {
			o.value(t.Parts[0], element)
			o.Comma()
		}
		o.end(']')
	default:
		o.scalar(t, value)
	}
}

// union writes the value alone if a send would take that for the same branch. Otherwise it names the branch, as Avro's own JSON does.
func (o *avroOutput) union(t *AvroType, tagged map[string]any) {
	for name, value := range tagged { // It has one member.
		branch, start := t.branches[name], len(o.Buf)
		if branch == nil {
			o.fail(errMalformed)
			return
		}
		o.value(branch, value)
		if o.err == nil && t.hasRival(branch, value) && !o.readsBack(t, branch, o.Buf[start:]) {
			at, isListed := slices.BinarySearch(o.numbers, start)
			isNumber := branch.isNumber() && (isListed || o.Buf[start] != '"') // A time is not.
			o.insert(start, slices.Concat([]byte("{"), quoted(name), []byte(":")))
			o.RawStr("}")
			o.hasNames = true
			if isNumber {
				o.numbers = slices.Insert(o.numbers, at, start)
			}
		}
	}
}

// readsBack takes at most half the steps that a send may. After that it is false, because a name is never wrong.
func (o *avroOutput) readsBack(t, branch *AvroType, text []byte) bool {
	const bytesPerStep = 32
	o.steps += len(text) / bytesPerStep
	if o.steps > avroStepsMax/2 {
		return false
	}
	tree, err := readValue(jx.DecodeBytes(text), 1)
	in := avroInput{steps: o.steps + avroStepsMax/2}
	chosen := in.choose(t, tree, 0)
	o.steps = in.steps - avroStepsMax/2
	return err == nil && chosen.err == nil && chosen.branch == branch && !chosen.isNamed
}

func (o *avroOutput) object(t *AvroType, members map[string]any) {
	names := t.Fields
	if t.Kind == atype.Map {
		names = slices.Sorted(maps.Keys(members))
	}
	o.ObjStart()
	for i, name := range names {
		o.member(name)
		o.value(t.Parts[min(i, len(t.Parts)-1)], members[name])
		o.Comma()
	}
	o.end('}')
}

func (o *avroOutput) scalar(t *AvroType, value any) {
	switch value := value.(type) {
	case nil:
		o.Null()
	case bool:
		o.Bool(value)
	case int32:
		o.integer(t, int64(value))
	case int64:
		o.integer(t, value)
	case float32:
		o.float(float64(value), 32)
	case float64:
		o.float(value, 64)
	case string:
		o.text(value)
	case []byte:
		o.bytes(value)
	case [16]byte:
		o.Str(uuid.UUID(value).String())
	case *big.Rat:
		o.number(value.FloatString(t.scale))
	case avro.Duration:
		o.Buf = fmt.Appendf(o.Buf, `"P%dM%dDT%d.%03dS"`, value.Months, value.Days, value.Milliseconds/1000, value.Milliseconds%1000)
	default:
		o.fail(fmt.Errorf("galgo cannot show the Avro type %s %s", t.Kind, t.logical))
	}
}

func (o *avroOutput) integer(t *AvroType, n int64) {
	if c := avroClocks[t.logical]; c != nil && c.hasText(n) {
		o.Str(c.format(n))
		return
	}
	o.signed(n)
}
