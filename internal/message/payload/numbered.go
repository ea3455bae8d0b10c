package payload

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"

	"galgo/internal/message/jsonscan"
)

// numbered decodes Protobuf without a schema. Field numbers stand for names, and the types are guesses.
type numbered struct{}

func (numbered) decode(value []byte, framed bool) Decoded {
	var o output
	if framed {
		_, value, o.err = cutIndexes(value)
	}
	if o.err != nil || !isMessage(value) {
		return Decoded{}
	}
	o.numberedMessage(value, 0)
	return o.result(Protobuf, "")
}

// wireField is a field as it is encoded. Its data is without a length, and without the end of a group.
type wireField struct {
	number protowire.Number
	kind   protowire.Type
	data   []byte
}

// cutField returns the first field of a message, and the rest.
func cutField(message []byte) (f wireField, rest []byte, ok bool) {
	if len(message) >= 2 && message[0]|message[1] < 0x80 && message[0] >= 1<<3 { // Most have one byte for the tag, and one for a length.
		number, kind := protowire.DecodeTag(uint64(message[0]))
		end := 2 + int(message[1])
		if kind == protowire.BytesType && end <= len(message) {
			return wireField{number, kind, message[2:end]}, message[end:], true
		}
	}
	number, kind, tag := protowire.ConsumeTag(message)
	if tag < 0 || !number.IsValid() {
		return f, nil, false
	}
	f, rest = wireField{number: number, kind: kind}, message[tag:]
	var size int
	switch kind {
	case protowire.BytesType:
		f.data, size = protowire.ConsumeBytes(rest)
	case protowire.StartGroupType:
		f.data, size = protowire.ConsumeGroup(number, rest)
	default:
		size = protowire.ConsumeFieldValue(number, kind, rest)
		f.data = rest[:max(size, 0)]
	}
	return f, rest[max(size, 0):], size >= 0
}

// isMessage reports whether all of data is one or more fields. Groups are obsolete, so they count as a sign of other data.
func isMessage(data []byte) bool {
	for {
		f, rest, ok := cutField(data)
		if ok = ok && f.kind != protowire.StartGroupType; !ok || len(rest) == 0 {
			return ok
		}
		data = rest
	}
}

// numberedMessage writes an object.
func (o *output) numberedMessage(message []byte, depth int) {
	var fields []wireField
	for f, rest, ok := cutField(message); ok && o.err == nil; f, rest, ok = cutField(rest) {
		fields = append(fields, f)
		o.fail(o.spend(1, depth))
	}
	o.ObjStart()
	o.numberedFields(fields, depth)
	o.end('}')
}

// numberedFields writes members, each with a comma. A number that occurs several times gets an array.
func (o *output) numberedFields(fields []wireField, depth int) {
	slices.SortStableFunc(fields, func(a, b wireField) int { return cmp.Compare(a.number, b.number) })
	for len(fields) > 0 && o.err == nil {
		count := 1
		for count < len(fields) && fields[count].number == fields[0].number {
			count++
		}
		o.RawStr(memberOf(strconv.Itoa(int(fields[0].number))))
		if count == 1 {
			o.guess(fields[0], depth+1)
		} else {
			o.ArrStart()
			for _, f := range fields[:count] {
				o.guess(f, depth+2)
				o.Comma()
			}
			o.end(']')
		}
		o.Comma()
		fields = fields[count:]
	}
}

func (o *output) guess(f wireField, depth int) {
	if !o.proceeds(depth) {
		return
	}
	switch f.kind {
	case protowire.VarintType:
		n, _ := protowire.ConsumeVarint(f.data)
		o.signed(int64(n))
	case protowire.Fixed32Type:
		n, _ := protowire.ConsumeFixed32(f.data)
		o.guessFixed(uint64(n), float64(math.Float32frombits(n)), 32)
	case protowire.Fixed64Type:
		n, _ := protowire.ConsumeFixed64(f.data)
		o.guessFixed(n, math.Float64frombits(n), 64)
	default:
		// The tag of a first field with a length is a line feed, with which few texts begin.
		switch isText := jsonscan.IsText(f.data); {
		case (!isText || len(f.data) > 0 && f.data[0] == '\n') && isMessage(f.data):
			o.numberedMessage(f.data, depth)
		case isText:
			o.ByteStr(f.data)
		default:
			o.bytes(f.data)
		}
	}
}

// guessFixed writes a float if that has an everyday size, and otherwise the integer with the same bits.
func (o *output) guessFixed(n uint64, f float64, bits int) {
	if size := math.Abs(f); size >= 1e-9 && size <= 1e15 {
		o.float(f, bits)
		return
	}
	o.unsigned(n)
}
