package v1

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"unicode/utf8"

	"galgo"
	"galgo/internal/codec"
)

var le = binary.LittleEndian

// uint128 holds the integers of headers and the ids of messages. math/big would allocate for each.
type uint128 struct{ high, low uint64 }

func uint128Of(b [16]byte) uint128 { return uint128{le.Uint64(b[8:]), le.Uint64(b[:])} }

func (n uint128) bytes() (b [16]byte) {
	le.PutUint64(b[:], n.low)
	le.PutUint64(b[8:], n.high)
	return b
}

func (n uint128) negated() uint128 {
	low, borrow := bits.Sub64(0, n.low, 0)
	return uint128{-n.high - borrow, low}
}

func (n uint128) append(b []byte) []byte {
	if n.high == 0 {
		return strconv.AppendUint(b, n.low, 10)
	}
	const base = 1e18
	low, rest := bits.Div64(n.high%base, n.low, base)
	b = uint128{n.high / base, low}.append(b)
	return slices.Delete(strconv.AppendUint(b, base+rest, 10), len(b), len(b)+1) // the 1 of base keeps leading zeros
}

func parseUint128(digits []byte) (n uint128, ok bool) {
	for _, c := range digits {
		over, high := bits.Mul64(n.high, 10)
		up, low := bits.Mul64(n.low, 10)
		var carry uint64
		n.low, carry = bits.Add64(low, uint64(c-'0'), 0)
		n.high, carry = bits.Add64(high, up, carry)
		if c-'0' > 9 || over|carry != 0 {
			return n, false
		}
	}
	return n, len(digits) > 0
}

// integer is the sign and the magnitude of a value of an integer kind.
func integer(v galgo.Value) (negative bool, n uint128) {
	var b [16]byte
	negative = v.Kind <= galgo.KindInt128 && v.Data[len(v.Data)-1] >= 0x80
	if negative {
		b = uint128{math.MaxUint64, math.MaxUint64}.bytes()
	}
	copy(b[:], v.Data)
	if negative {
		return true, uint128Of(b).negated()
	}
	return false, uint128Of(b)
}

func float(v galgo.Value) float64 {
	if v.Kind == galgo.KindFloat32 {
		return float64(math.Float32frombits(le.Uint32(v.Data)))
	}
	return math.Float64frombits(le.Uint64(v.Data))
}

// hasText reports whether a value has a text form that parses back to the same bytes. Stored
// headers can be any bytes.
func hasText(v galgo.Value) bool {
	switch width := v.Kind.Width(); {
	case !v.Kind.Known() || width != 0 && width != len(v.Data):
		return false
	case v.Kind == galgo.KindString:
		return utf8.Valid(v.Data)
	case v.Kind == galgo.KindBool:
		return v.Data[0] <= 1
	}
	return v.Kind < galgo.KindFloat32 || !math.IsNaN(float(v))
}

// appendValue appends what Value.String returns, without allocating. hasText must hold for the
// value.
func appendValue(b []byte, v galgo.Value) []byte {
	switch v.Kind {
	case galgo.KindString:
		return append(b, v.Data...)
	case galgo.KindRaw:
		return hex.AppendEncode(b, v.Data)
	case galgo.KindBool:
		return strconv.AppendBool(b, v.Data[0] == 1)
	case galgo.KindFloat32, galgo.KindFloat64:
		return strconv.AppendFloat(b, float(v), 'g', -1, 8*len(v.Data))
	}
	negative, n := integer(v)
	if negative {
		b = append(b, '-')
	}
	return n.append(b)
}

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
	data, ok := parseValue(make([]byte, 0, galgo.ValueMax), kind, text)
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

// parseValue parses text as a value of a kind, using the capacity of empty.
func parseValue(empty []byte, kind galgo.ValueKind, text []byte) (data []byte, ok bool) {
	switch kind {
	case galgo.KindString:
		return text, utf8.Valid(text)
	case galgo.KindRaw:
		data, err := hex.AppendDecode(empty, text)
		return data, err == nil
	case galgo.KindBool:
		if string(text) == "true" {
			return append(empty, 1), true
		}
		return append(empty, 0), string(text) == "false"
	case galgo.KindFloat32:
		f, err := strconv.ParseFloat(string(text), 32)
		return le.AppendUint32(empty, math.Float32bits(float32(f))), err == nil
	case galgo.KindFloat64:
		f, err := strconv.ParseFloat(string(text), 64)
		return le.AppendUint64(empty, math.Float64bits(f)), err == nil
	}
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		text = text[1:]
	}
	n, ok := parseUint128(text)
	all := n.bytes()
	if negative {
		all = n.negated().bytes()
	}
	data = append(empty, all[:kind.Width()]...)
	keptSign, kept := integer(galgo.Value{Kind: kind, Data: data})
	return data, ok && kept == n && (keptSign == negative || n == uint128{})
}
