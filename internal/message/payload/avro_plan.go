package payload

import "github.com/twmb/avro/atype"

// avroKind is AvroType.Kind as a number, which is quicker to switch on.
type avroKind uint8

const (
	avroNothing avroKind = iota // No value has this type.
	avroNull
	avroBoolean
	avroInt
	avroLong
	avroFloat
	avroDouble
	avroString
	avroBytes
	avroFixed
	avroEnum
	avroRecord
	avroArray
	avroMap
	avroUnion
)

var avroKinds = map[string]avroKind{
	atype.Null: avroNull, atype.Boolean: avroBoolean, atype.Int: avroInt, atype.Long: avroLong, atype.Float: avroFloat, atype.Double: avroDouble,
	atype.String: avroString, atype.Bytes: avroBytes, atype.Fixed: avroFixed, atype.Enum: avroEnum,
	atype.Record: avroRecord, atype.Error: avroRecord, atype.Array: avroArray, atype.Map: avroMap, atype.Union: avroUnion,
}

// avroPlan is what encoding and decoding would otherwise work out again for each value of a type.
type avroPlan struct {
	kind     avroKind
	taken    uint16         // a bit for each kind; see takes
	clock    *avroClock     // of a time
	members  []string       // of a record: the name of each field as JSON, with its colon
	symbols  map[string]int // of an enum
	branches *avroBranches  // of a union
}

// avroBranches has positions in the Parts of a union.
type avroBranches struct {
	byName           map[string]int
	null, array      int   // if the union takes these kinds
	objects, scalars []int // those that take an object, and those that take neither that, an array nor null
}

// planKind needs none of the parts, which may refer to the type itself.
func (t *AvroType) planKind() {
	t.kind, t.clock = avroKinds[t.Kind], avroClocks[t.logical]
	if t.logical != atype.Decimal {
		t.taken = 1 << t.kind
	}
	if t.kind == avroEnum {
		t.symbols = make(map[string]int, len(t.Symbols))
		for i, symbol := range t.Symbols {
			t.symbols[symbol] = i
		}
	}
}

func (t *AvroType) addBranch(branch *AvroType) {
	if t.branches == nil {
		t.branches = &avroBranches{byName: map[string]int{}}
	}
	b, at := t.branches, len(t.Parts)
	t.Parts, t.taken, b.byName[branch.Name] = append(t.Parts, branch), t.taken|branch.taken, at
	switch branch.kind {
	case avroNull:
		b.null = at
	case avroArray:
		b.array = at
	case avroRecord, avroMap:
		b.objects = append(b.objects, at)
	default:
		b.scalars = append(b.scalars, at)
	}
}

// takes reports whether a type is of a kind, or has such a branch. A decimal does not count as bytes.
func (t *AvroType) takes(kind avroKind) bool { return t.taken&(1<<kind) != 0 }

// isOptional reports whether a union has at most one branch besides null.
func (t *AvroType) isOptional() bool {
	return len(t.Parts) == 1 || len(t.Parts) == 2 && t.takes(avroNull)
}

func (t *AvroType) isNumber() bool {
	return t.kind == avroInt || t.kind == avroLong || t.kind == avroFloat || t.kind == avroDouble || t.logical == atype.Decimal
}
