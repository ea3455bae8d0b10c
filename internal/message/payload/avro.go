package payload

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"uuid"

	"github.com/twmb/avro/atype"

	"galgo/internal/message/jsonscan"
)

// avroDecimalBytesMax bounds the time to convert a decimal. It holds any number of precisionMax digits.
const avroDecimalBytesMax = 32 << 10

var avroOutputs workspaces[avroOutput]

func (s *avroSchema) decode(value []byte, framed bool) Decoded {
	o := avroOutputs.get()
	*o = avroOutput{output: o.emptied(), entries: o.entries[:0]}
	defer func() { avroOutputs.put(o, max(len(value), len(o.Buf))) }()
	if framed && s.isBare() {
		o.warning, value = doubtAboutBare(value), withLength(value)
	}
	m, name := avroMeasure{rest: value}, s.root.Name
	o.err = m.value(s.root, 0)
	if len(m.rest) > 0 {
		o.fail(errMalformed)
	}
	if o.err == nil && s.root.kind == avroUnion {
		at, _ := binary.Varint(value)
		if s.root.Parts[at].kind != avroNull {
			name = s.root.Parts[at].Name
		}
	}
	o.rest = value
	o.value(s.root)
	if o.hasNames && o.err == nil { // Each name is another level of JSON.
		o.fail(o.spend(0, jsonscan.Measure(o.Buf).Depth-1))
	}
	return o.result(Avro, name)
}

// avroOutput writes the JSON of a value that has passed avroMeasure, and so checks no length, position or depth again.
type avroOutput struct {
	output
	rest     []byte
	entries  []avroEntry // of the maps that are being written, the outermost first
	hasNames bool        // of branches
	steps    int         // that readsBack has taken
}

// avroEntry is an entry of a map. Its value is at the beginning of rest.
type avroEntry struct{ key, rest []byte }

func (o *avroOutput) long() int64 {
	n, size := binary.Varint(o.rest)
	o.rest = o.rest[size:]
	return n
}

func (o *avroOutput) take(size int64) (taken []byte) {
	taken, o.rest = o.rest[:size], o.rest[size:]
	return taken
}

// block returns the number of items in the next block of an array or a map. A negative count is followed by a size in bytes.
func (o *avroOutput) block() int64 {
	count := o.long()
	if count < 0 {
		o.long()
		return -count
	}
	return count
}

func (o *avroOutput) value(t *AvroType) {
	if !o.proceeds(0) {
		return
	}
	switch t.kind {
	case avroNull:
		o.Null()
	case avroBoolean:
		o.Bool(o.take(1)[0] == 1) // The specification has only 0 and 1, and Java takes any other byte for false.
	case avroInt, avroLong:
		o.integer(t.clock, o.long())
	case avroFloat:
		o.float(float64(math.Float32frombits(binary.LittleEndian.Uint32(o.take(4)))), 32)
	case avroDouble:
		o.float(math.Float64frombits(binary.LittleEndian.Uint64(o.take(8))), 64)
	case avroString:
		o.text(o.take(o.long()))
	case avroBytes:
		o.binary(t, o.take(o.long()))
	case avroFixed:
		o.binary(t, o.take(int64(t.Size)))
	case avroEnum:
		o.Str(t.Symbols[o.long()])
	case avroRecord:
		o.record(t)
	case avroArray:
		o.array(t.Parts[0])
	case avroMap:
		o.mapOf(t.Parts[0])
	case avroUnion:
		o.union(t, int(o.long()))
	}
}

func (o *avroOutput) record(t *AvroType) {
	o.ObjStart()
	for i := 0; i < len(t.Parts) && o.err == nil; i++ {
		o.Buf = append(o.Buf, t.members[i]...)
		o.value(t.Parts[i])
		o.endMember(t.Fields[i])
	}
	o.end('}')
}

func (o *avroOutput) array(items *AvroType) {
	o.ArrStart()
	for count := o.block(); count > 0; count = o.block() {
		for range count {
			o.value(items)
			if o.err != nil { // The rest may begin within an item.
				return
			}
			o.Comma()
		}
	}
	o.end(']')
}

// mapOf writes the entries by the order of their keys, and of a key that is repeated the last. It returns the key if there is only one.
func (o *avroOutput) mapOf(values *AvroType) (sole []byte, isSole bool) {
	outer := len(o.entries)
	for count := o.block(); count > 0; count = o.block() {
		for range count {
			key := o.take(o.long())
			o.entries = append(o.entries, avroEntry{key, o.rest})
			skipped := avroMeasure{rest: o.rest}
			_ = skipped.value(values, 0) // It has passed as a part of the whole.
			o.rest = skipped.rest
		}
	}
	after := o.rest
	entries := lastOfEachKey(o.entries[outer:], func(a, b avroEntry) int { return bytes.Compare(a.key, b.key) })
	o.ObjStart()
	for i := 0; i < len(entries) && o.err == nil; i++ {
		o.key(entries[i].key)
		o.rest = entries[i].rest
		o.value(values)
		o.Comma()
	}
	o.end('}')
	o.rest, o.entries = after, o.entries[:outer]
	if len(entries) != 1 {
		return nil, false
	}
	return entries[0].key, true
}

// union writes the value alone if a send would take that for the same branch. Otherwise it names the branch, as Avro's own JSON does.
func (o *avroOutput) union(t *AvroType, position int) {
	branch, start := t.Parts[position], len(o.Buf)
	if t.isOptional() {
		o.value(branch)
		return
	}
	hasRival := o.branch(t.branches, branch)
	if o.err != nil || !hasRival || o.readsBack(t, position, o.Buf[start:]) {
		return
	}
	at, isListed := slices.BinarySearch(o.numbers, start)
	isNumber := branch.isNumber() && (isListed || o.Buf[start] != '"') // A time is not.
	o.insert(start, []byte("{"+memberOf(branch.Name)))
	o.RawStr("}")
	o.hasNames = true
	if isNumber {
		o.numbers = slices.Insert(o.numbers, at, start)
	}
}

// branch writes a value, and returns false if a send can take its JSON for no other branch.
func (o *avroOutput) branch(among *avroBranches, t *AvroType) (hasRival bool) {
	if t.kind == avroMap {
		key, isSole := o.mapOf(t.Parts[0])
		_, isName := among.byName[string(key)]
		return len(among.objects) > 1 || isSole && isName
	}
	o.value(t)
	if t.kind != avroRecord {
		return t.kind != avroNull && t.kind != avroArray
	}
	isName := false
	if len(t.Fields) == 1 {
		_, isName = among.byName[t.Fields[0]]
	}
	return len(among.objects) > 1 || isName
}

// readsBack takes at most half the steps that a send may. After that it is false, because a name is never wrong.
func (o *avroOutput) readsBack(t *AvroType, position int, text []byte) bool {
	const bytesPerStep = 32
	o.steps += len(text) / bytesPerStep
	if o.steps > avroStepsMax/2 {
		return false
	}
	in := newAvroInput(false)
	defer in.release(text)
	v, err := in.index.Read(text, math.MaxInt)
	if err != nil {
		return false
	}
	in.steps = o.steps + avroStepsMax/2
	chosen := in.choose(t, v, 0)
	o.steps = in.steps - avroStepsMax/2
	return chosen.err == nil && chosen.position == position && !chosen.named.Exists()
}

func (o *avroOutput) integer(clock *avroClock, n int64) {
	if clock == nil || !clock.hasText(n) {
		o.signed(n)
		return
	}
	o.Buf = append(clock.time(n).AppendFormat(append(o.Buf, '"'), clock.layout), '"')
}

// binary writes bytes or a fixed.
func (o *avroOutput) binary(t *AvroType, b []byte) {
	switch t.logical {
	case atype.Decimal:
		b = withoutSignBytes(b)
		if len(b) > avroDecimalBytesMax {
			o.fail(fmt.Errorf("a decimal is longer than the limit of %d KiB", avroDecimalBytesMax>>10))
			return
		}
		o.decimal(decimalOf(b, t.scale))
	case atype.UUID:
		o.Str(uuid.UUID(b).String())
	case atype.Duration:
		months, days, ms := binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint32(b[4:]), binary.LittleEndian.Uint32(b[8:])
		o.Buf = fmt.Appendf(o.Buf, `"P%dM%dDT%d.%03dS"`, months, days, ms/1000, ms%1000)
	default:
		o.bytes(b)
	}
}
