package gaps

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// NativeTag is for what Kafka has no place for. At the top level of a Fetch that has Tag, it asks for the
// native batches of package records. In a DescribeConfigs it asks for the option protected, which a mirror of
// 0.5.0 would take for an unknown config. A partition with an End has its Extras under it.
const NativeTag uint32 = 0x69676779 // "iggy"

// AsksForNative reports whether a request has NativeTag.
func AsksForNative(tags *kmsg.Tags) bool {
	_, found := under(tags, NativeTag)
	return found
}

// Extras is what a partition has besides its records and commits: a big-endian u32, and a byte that is 0 or 1.
type Extras struct {
	Ungrouped uint32 // the offsets that consumers without a group have stored
	HasSchema bool   // the cluster's registry has any; the names of its subjects need not tell which topics use them
}

// SetIn adds them to a partition.
func (e Extras) SetIn(tags *kmsg.Tags) {
	field := append(binary.BigEndian.AppendUint32(nil, e.Ungrouped), 0)
	if e.HasSchema {
		field[4] = 1
	}
	tags.Set(NativeTag, field)
}

// ExtrasIn returns what SetIn has added.
func ExtrasIn(tags *kmsg.Tags) (_ Extras, told bool) {
	field, _ := under(tags, NativeTag)
	if len(field) != 5 {
		return Extras{}, false
	}
	return Extras{binary.BigEndian.Uint32(field), field[4] != 0}, true
}
