package iggyapi

import "math/bits"

// A polled message has about 100 digits. With strconv they take as long as the base64 encoding of a
// 1 KiB payload, so this file formats eight digits at a time.

const zeros = 0x3030303030303030

// digits8 returns the eight digits of n < 10^8 as the bytes 0 to 9, the first one lowest. Each step divides all lanes at once,
// by a multiplication that is exact for their range.
func digits8(n uint64) uint64 {
	fours := n/1e4 | n%1e4<<32
	hundreds := fours * 10486 >> 20 & 0x0000007f0000007f
	twos := hundreds | (fours-100*hundreds)<<16
	tens := twos * 103 >> 10 & 0x000f000f000f000f
	return tens | (twos-10*tens)<<8
}

// appendShort appends n < 10^8 without leading zeros.
func appendShort(b []byte, n uint64) []byte {
	digits := digits8(n)
	skip := bits.TrailingZeros64(digits|1<<56) &^ 7
	return le.AppendUint64(b, (digits|zeros)>>skip)[:len(b)+8-skip/8]
}

// append16 appends n < 10^16 with leading zeros.
func append16(b []byte, n uint64) []byte {
	return le.AppendUint64(le.AppendUint64(b, digits8(n/1e8)|zeros), digits8(n%1e8)|zeros)
}

func appendUint(b []byte, n uint64) []byte {
	switch {
	case n < 1e8:
		return appendShort(b, n)
	case n < 1e16:
		return le.AppendUint64(appendShort(b, n/1e8), digits8(n%1e8)|zeros)
	}
	return append16(appendShort(b, n/1e16), n%1e16)
}

func appendUint128(b []byte, high, low uint64) []byte {
	if high == 0 {
		return appendUint(b, low)
	}
	low, rest := bits.Div64(high%1e16, low, 1e16)
	return append16(appendUint128(b, high/1e16, low), rest)
}
