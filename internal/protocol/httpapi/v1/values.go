package v1

import (
	"encoding/binary"
	"fmt"

	"galgo"
	"galgo/internal/codec"
)

var le = binary.LittleEndian

func parseKind(name []byte) (galgo.ValueKind, error) {
	for k := galgo.KindRaw; k.Known(); k++ {
		if k.String() == string(name) {
			return k, nil
		}
	}
	return 0, fmt.Errorf("there is no type %q, want string, raw, bool, int8 to int128, uint8 to uint128, float32 or float64", string(name))
}

// appendField appends the key or the value of a header as it is stored.
func appendField(b []byte, kind galgo.ValueKind, text []byte) ([]byte, error) {
	data, ok := codec.ParseValueText(make([]byte, 0, galgo.ValueMax), kind, text)
	switch {
	case !ok && kind == galgo.KindRaw:
		return b, fmt.Errorf("%.60q is not hexadecimal", string(text))
	case !ok:
		return b, fmt.Errorf("%.60q is not a valid %v", string(text), kind)
	case len(data) < galgo.ValueMin || len(data) > galgo.ValueMax:
		return b, fmt.Errorf("a key or value has %d bytes, want %d to %d", len(data), galgo.ValueMin, galgo.ValueMax)
	}
	return codec.AppendField(b, galgo.Value{Kind: kind, Data: data}), nil
}
