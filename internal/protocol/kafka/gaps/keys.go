package gaps

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// KeysTag is on a partition with a Field or an End, if its topic may hide keys. It has the time in µs at which those have last moved, or 0,
// as a big-endian u64.
const KeysTag uint32 = 0x6b657973 // "keys"

// SetHiddenKeys adds KeysTag to a partition.
func SetHiddenKeys(tags *kmsg.Tags, movedAt uint64) {
	tags.Set(KeysTag, binary.BigEndian.AppendUint64(nil, movedAt))
}

// HiddenKeysIn returns what SetHiddenKeys has added.
func HiddenKeysIn(tags *kmsg.Tags) (mayHide bool, movedAt uint64) {
	field, _ := under(tags, KeysTag)
	if len(field) != 8 {
		return false, 0
	}
	return true, binary.BigEndian.Uint64(field)
}
