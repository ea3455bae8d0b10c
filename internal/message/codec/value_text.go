package codec

import (
	"encoding/hex"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"unicode/utf8"

	"galgo"
)

// Uint128 holds the integers of headers and the ids of messages. math/big would allocate for each.
type Uint128 struct{ High, Low uint64 }

// Uint128Of reads a little-endian number.
func Uint128Of(b [16]byte) Uint128 { return Uint128{le.Uint64(b[8:]), le.Uint64(b[:])} }

// Bytes returns the number in little-endian order.
func (n Uint128) Bytes() (b [16]byte) {
	le.PutUint64(b[:], n.Low)
	le.PutUint64(b[8:], n.High)
	return b
}

func (n Uint128) negated() Uint128 {
	low, borrow := bits.Sub64(0, n.Low, 0)
	return Uint128{-n.High - borrow, low}
}

// Append appends the number in decimal.
func (n Uint128) Append(b []byte) []byte {
	if n.High == 0 {
		return strconv.AppendUint(b, n.Low, 10)
	}
	const base = 1e18
	low, rest := bits.Div64(n.High%base, n.Low, base)
	b = Uint128{n.High / base, low}.Append(b)
	return slices.Delete(strconv.AppendUint(b, base+rest, 10), len(b), len(b)+1) // the 1 of base keeps leading zeros
}

// ParseUint128 parses decimal digits.
func ParseUint128(digits []byte) (n Uint128, ok bool) {
	for _, c := range digits {
		over, high := bits.Mul64(n.High, 10)
		up, low := bits.Mul64(n.Low, 10)
		var carry uint64
		n.Low, carry = bits.Add64(low, uint64(c-'0'), 0)
		n.High, carry = bits.Add64(high, up, carry)
		if c-'0' > 9 || over|carry != 0 {
			return n, false
		}
	}
	return n, len(digits) > 0
}

// integer is the sign and the magnitude of a value of an integer kind.
func integer(v galgo.Value) (negative bool, n Uint128) {
	var b [16]byte
	negative = v.Kind <= galgo.KindInt128 && v.Data[len(v.Data)-1] >= 0x80
	if negative {
		b = Uint128{math.MaxUint64, math.MaxUint64}.Bytes()
	}
	copy(b[:], v.Data)
	if negative {
		return true, Uint128Of(b).negated()
	}
	return false, Uint128Of(b)
}

func float(v galgo.Value) float64 {
	if v.Kind == galgo.KindFloat32 {
		return float64(math.Float32frombits(le.Uint32(v.Data)))
	}
	return math.Float64frombits(le.Uint64(v.Data))
}

// HasText reports whether a value has a text form that parses back to the same bytes. Stored
// headers can be any bytes.
func HasText(v galgo.Value) bool {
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

// AppendValueText appends what Value.String returns, without allocating. The data must have the width of
// its kind, which must be known.
func AppendValueText(b []byte, v galgo.Value) []byte {
	switch v.Kind {
	case galgo.KindString:
		return append(b, v.Data...)
	case galgo.KindRaw:
		return hex.AppendEncode(b, v.Data)
	case galgo.KindBool:
		return strconv.AppendBool(b, v.Data[0] != 0)
	case galgo.KindFloat32, galgo.KindFloat64:
		return strconv.AppendFloat(b, float(v), 'g', -1, 8*len(v.Data))
	}
	negative, n := integer(v)
	if negative {
		b = append(b, '-')
	}
	return n.Append(b)
}

// ParseValueText parses text as a value of a kind, using the capacity of empty.
func ParseValueText(empty []byte, kind galgo.ValueKind, text []byte) (data []byte, ok bool) {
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
	n, ok := ParseUint128(text)
	all := n.Bytes()
	if negative {
		all = n.negated().Bytes()
	}
	data = append(empty, all[:kind.Width()]...)
	keptSign, kept := integer(galgo.Value{Kind: kind, Data: data})
	return data, ok && kept == n && (keptSign == negative || n == Uint128{})
}
