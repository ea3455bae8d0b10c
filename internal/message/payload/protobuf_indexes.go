package payload

import (
	"encoding/binary"
	"errors"
	"fmt"
)

var errIndexes = errors.New("the message indexes after the schema id are malformed")

// cutIndexes returns the path to a message in its file, which follows the schema id as varints, and the rest.
func cutIndexes(value []byte) (indexes, rest []byte, err error) {
	count, start := binary.Varint(value)
	switch {
	case start != 1 || count < 0 || count > depthMax:
		return nil, nil, errIndexes
	case count == 0: // short for the single index 0
		return value[:1], value[1:], nil
	}
	end := start
	for range count {
		index, size := binary.Varint(value[end:])
		if size <= 0 || index != int64(int32(index)) {
			return nil, nil, errIndexes
		}
		end += size
	}
	return value[start:end], value[end:], nil
}

func listIndexes(indexes []byte) (list []int64) {
	for len(indexes) > 0 {
		index, size := binary.Varint(indexes)
		list, indexes = append(list, index), indexes[size:]
	}
	return list
}

func (s *protobufSchema) messageAt(indexes []byte) (message *messagePlan, _ error) {
	among := s.top
	for rest := indexes; len(rest) > 0; {
		index, size := binary.Varint(rest)
		i := int(index)
		rest = rest[size:]
		// Serializers differ in whether they count the entries of maps. No value is an entry, so this one did not.
		if i >= 0 && i < len(among) && among[i].isEntry {
			i = skipEntries(among, i)
		}
		if i < 0 || i >= len(among) {
			return nil, fmt.Errorf("the schema has no message at the indexes %v", listIndexes(indexes))
		}
		message = among[i]
		among = message.nested
	}
	return message, nil
}

// skipEntries returns the position of a message whose index does not count the entries of maps.
func skipEntries(among []*messagePlan, index int) int {
	for at := 0; at <= index && at < len(among); at++ {
		if among[at].isEntry {
			index++
		}
	}
	return index
}
