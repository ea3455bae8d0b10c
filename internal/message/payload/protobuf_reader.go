package payload

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// protobufReader finds the fields of messages whose structure has been checked. The format lets them come in any order and
// more than once, while JSON has each once. Its results lie on stacks, which the caller cuts back.
type protobufReader struct {
	found   []foundField
	entries []protobufEntry
	winners []int32 // for dropReplaced
}

// foundField is an occurrence of the field that has a position in its messagePlan.
type foundField struct {
	wireField
	position int32
}

const (
	// unknownPosition is that of a field which the message lacks, or which is not encoded as its type demands.
	unknownPosition = math.MaxInt32
	// replacedPosition marks what a later field of a oneof has replaced.
	replacedPosition = -1
)

// The numbers of the fields in the entry of a map.
const entryKey, entryValue = 1, 2

type protobufEntry struct {
	key   []byte // as the name of a member
	value []foundField
}

func wholeMessage(data []byte) []foundField { return []foundField{{wireField: wireField{data: data}}} }

// gather returns the fields in all parts of a message, sorted by position and then by the order in which they occur.
func (r *protobufReader) gather(m *messagePlan, parts []foundField) []foundField {
	outer, inOneofs := len(r.found), 0
	isSorted, last := true, int32(0)
	for i := range parts {
		for data := parts[i].data; len(data) > 0; {
			f := foundField{position: unknownPosition}
			f.wireField, data, _ = cutField(data)
			field := m.numbered(f.number)
			if field != nil && field.accepts(f.kind) {
				if f.kind != field.wire && len(f.data) == 0 { // It is a packed list without elements.
					continue
				}
				f.position = field.position
				if field.oneof >= 0 {
					inOneofs++
				}
			}
			isSorted, last = isSorted && last <= f.position, f.position
			r.found = append(r.found, f)
		}
	}
	found := r.found[outer:]
	if inOneofs > 1 {
		found = r.dropReplaced(m, found)
	}
	if !isSorted {
		slices.SortStableFunc(found, func(a, b foundField) int { return cmp.Compare(a.position, b.position) })
	}
	return found
}

// dropReplaced keeps of each oneof only the last field, and of that only what has come since any other.
func (r *protobufReader) dropReplaced(m *messagePlan, found []foundField) []foundField {
	const open, closed = 0, -1 // Otherwise a winner is the number of its field.
	r.winners = append(r.winners[:0], make([]int32, m.oneofs)...)
	for i := len(found) - 1; i >= 0; i-- {
		f := &found[i]
		if f.position == unknownPosition || m.fields[f.position].oneof < 0 {
			continue
		}
		winner := &r.winners[m.fields[f.position].oneof]
		switch *winner {
		case open, int32(f.number):
			*winner = int32(f.number)
		default:
			*winner, f.position = closed, replacedPosition
		}
	}
	return slices.DeleteFunc(found, func(f foundField) bool { return f.position == replacedPosition })
}

// cutPosition returns the occurrences of a field with which a result of gather begins, and the rest.
func cutPosition(found []foundField, position int32) (own, rest []foundField) {
	count := 0
	for count < len(found) && found[count].position == position {
		count++
	}
	return found[:count], found[count:]
}

// occurrences returns those of the field with a number, in a result of gather.
func (m *messagePlan) occurrences(found []foundField, number protowire.Number) []foundField {
	position := m.numbered(number).position
	for len(found) > 0 && found[0].position < position {
		found = found[1:]
	}
	own, _ := cutPosition(found, position)
	return own
}

// entriesOf returns the entries of a map, sorted by the text of their keys.
func (r *protobufReader) entriesOf(entry *messagePlan, found []foundField) []protobufEntry {
	outer := len(r.entries)
	for i := range found {
		fields := r.gather(entry, found[i:i+1])
		key := keyText(entry.numbered(entryKey).kind, entry.occurrences(fields, entryKey))
		r.entries = append(r.entries, protobufEntry{key, entry.occurrences(fields, entryValue)})
	}
	return lastOfEachKey(r.entries[outer:], func(a, b protobufEntry) int { return bytes.Compare(a.key, b.key) })
}

func keyText(kind protoreflect.Kind, found []foundField) []byte {
	switch {
	case kind == protoreflect.StringKind:
		return lastBytes(found)
	case kind == protoreflect.BoolKind:
		return strconv.AppendBool(nil, lastNumber(found) != 0)
	case isUnsigned(kind):
		return strconv.AppendUint(nil, integerOf(kind, lastNumber(found)), 10)
	}
	return strconv.AppendInt(nil, int64(integerOf(kind, lastNumber(found))), 10)
}

// lastBytes returns the value of a string or of bytes, which is empty if there is none.
func lastBytes(found []foundField) []byte {
	if len(found) == 0 {
		return nil
	}
	return found[len(found)-1].data
}

// lastNumber returns the bits of any other scalar, which are 0 if there is none.
func lastNumber(found []foundField) uint64 {
	if len(found) == 0 {
		return 0
	}
	last := &found[len(found)-1]
	bits, _ := consumeNumber(last.kind, last.data)
	return bits
}

func consumeNumber(wire protowire.Type, data []byte) (bits uint64, size int) {
	switch wire {
	case protowire.Fixed32Type:
		low, size := protowire.ConsumeFixed32(data)
		return uint64(low), size
	case protowire.Fixed64Type:
		return protowire.ConsumeFixed64(data)
	}
	return protowire.ConsumeVarint(data)
}

func isUnsigned(kind protoreflect.Kind) bool {
	return kind == protoreflect.Uint32Kind || kind == protoreflect.Uint64Kind || kind == protoreflect.Fixed32Kind || kind == protoreflect.Fixed64Kind
}

// integerOf returns the integer that bits stand for, a signed one in two's complement. A varint that is too long for its kind
// loses its upper bits, as the specification says.
func integerOf(kind protoreflect.Kind, bits uint64) uint64 {
	switch kind {
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind:
		return uint64(int32(bits))
	case protoreflect.Uint32Kind:
		return uint64(uint32(bits))
	case protoreflect.Sint32Kind:
		return uint64(protowire.DecodeZigZag(uint64(uint32(bits))))
	case protoreflect.Sint64Kind:
		return uint64(protowire.DecodeZigZag(bits))
	}
	return bits
}
