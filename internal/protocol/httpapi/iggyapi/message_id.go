package iggyapi

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"math/bits"
	"slices"

	"github.com/go-faster/jx"

	"galgo"
)

// The id of a message is a number of 128 bits, stored little-endian. math/big would allocate for each.

var le = binary.LittleEndian

var errID = errors.New("want a whole number below 2^128, or a string with such a number, a UUID or 32 hexadecimal digits")

func readID(d *jx.Decoder) (id galgo.MessageID, err error) {
	var text []byte
	quoted := d.Next() == jx.String
	if quoted {
		text, err = d.StrBytes()
	} else {
		text, err = d.Raw()
	}
	if err != nil {
		return id, err
	}
	// Decimal first: C# sends its numbers as strings, and some have 32 digits.
	if id, err = decimalID(text); err != nil && quoted {
		return hexID(text)
	}
	return id, err
}

func readIDInObject(d *jx.Decoder) (id galgo.MessageID, err error) {
	err = d.ObjBytes(func(d *jx.Decoder, key []byte) (err error) {
		if string(key) != "id" || d.Next() == jx.Null {
			return d.Skip()
		}
		id, err = readID(d)
		return err
	})
	return id, err
}

func decimalID(text []byte) (id galgo.MessageID, err error) {
	if len(text) == 0 {
		return id, errID
	}
	var high, low uint64
	for _, c := range text {
		var over, up, carry uint64
		over, high = bits.Mul64(high, 10)
		up, low = bits.Mul64(low, 10)
		low, carry = bits.Add64(low, uint64(c-'0'), 0)
		high, carry = bits.Add64(high, up, carry)
		if c-'0' > 9 || over != 0 || carry != 0 {
			return id, errID
		}
	}
	le.PutUint64(id[:], low)
	le.PutUint64(id[8:], high)
	return id, nil
}

func hexID(text []byte) (id galgo.MessageID, err error) {
	var digits [32]byte
	switch {
	case len(text) == len(digits):
		copy(digits[:], text)
	case len(text) == 36 && text[8] == '-' && text[13] == '-' && text[18] == '-' && text[23] == '-':
		n := 0
		for _, group := range [...][]byte{text[:8], text[9:13], text[14:18], text[19:23], text[24:]} {
			n += copy(digits[n:], group)
		}
	default:
		return id, errID
	}
	if _, err := hex.Decode(id[:], digits[:]); err != nil {
		return id, errID
	}
	slices.Reverse(id[:])
	return id, nil
}

func appendID(b []byte, id galgo.MessageID) []byte {
	return appendUint128(b, le.Uint64(id[8:]), le.Uint64(id[:]))
}
