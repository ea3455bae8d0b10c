package payload

import (
	"math/big"
	"math/bits"
	"strconv"
	"strings"
)

// decimal is a number as it is written: digits × 10^exponent. Nothing is computed, so a huge exponent takes no longer.
type decimal struct {
	isNegative bool
	digits     string // without leading zeros
	exponent   int
}

func cutSign(text string) (isNegative bool, rest string) {
	if text != "" && (text[0] == '-' || text[0] == '+') {
		return text[0] == '-', text[1:]
	}
	return false, text
}

func cutDigits(text string) (digits, rest string) {
	end := 0
	for end < len(text) && text[end]-'0' <= 9 {
		end++
	}
	return text[:end], text[end:]
}

// isDigits is true for the empty text too.
func isDigits(text string) bool {
	_, rest := cutDigits(text)
	return rest == ""
}

// parseDecimal takes the numbers of JSON, and also .5, 5., 05 and +5, as tables have them.
func parseDecimal(text string) (_ decimal, ok bool) {
	const exponentDigitsMax = 9
	isNegative, rest := cutSign(text)
	whole, rest := cutDigits(rest)
	fraction, rest := cutDigits(strings.TrimPrefix(rest, "."))
	if whole == "" && fraction == "" {
		return decimal{}, false
	}
	exponent := 0
	if rest != "" {
		_, digits := cutSign(rest[1:])
		if rest[0] != 'e' && rest[0] != 'E' || digits == "" || len(digits) > exponentDigitsMax || !isDigits(digits) {
			return decimal{}, false
		}
		exponent, _ = strconv.Atoi(rest[1:])
	}
	return decimal{isNegative, strings.TrimLeft(whole+fraction, "0"), exponent - len(fraction)}, true
}

// reduced returns the one form that all spellings of a number share.
func (d decimal) reduced() decimal {
	digits := strings.TrimRight(d.digits, "0")
	if digits == "" {
		return decimal{}
	}
	return decimal{d.isNegative, digits, d.exponent + len(d.digits) - len(digits)}
}

func isSameNumber(a, b string) bool {
	x, _ := parseDecimal(a)
	y, _ := parseDecimal(b)
	return x.reduced() == y.reduced()
}

// scaled returns the size of d × 10^scale, which must be whole, if that fits 64 bits.
func (d decimal) scaled(scale int) (n uint64, fits bool) {
	const digitsMax = 20
	zeros := d.exponent + scale
	if d.digits == "" || len(d.digits)+zeros > digitsMax {
		return 0, d.digits == ""
	}
	n, err := strconv.ParseUint(d.digits, 10, 64)
	for fits = err == nil; fits && zeros > 0; zeros-- {
		var overflow uint64
		overflow, n = bits.Mul64(n, 10)
		fits = overflow == 0
	}
	return n, fits
}

// appendUnscaled appends d × 10^scale, which must be whole, in as few bytes as hold it, but at least sizeMin. Both formats store
// a decimal so: in two's complement, with the most significant byte first.
func (d decimal) appendUnscaled(to []byte, scale, sizeMin int) []byte {
	var n big.Int
	var words [2]big.Word // They keep usual numbers off the heap.
	small, isSmall := d.scaled(scale)
	if isSmall {
		n.SetBits(words[:0]).SetUint64(small)
	} else {
		large, _ := new(big.Int).SetString(d.digits, 10)
		n.SetBits(large.Mul(large, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(d.exponent+scale)), nil)).Bits())
	}
	isNegative := d.isNegative && n.Sign() != 0
	if isNegative { // -n is the complement of n-1.
		n.Sub(&n, big.NewInt(1))
	}
	start := len(to)
	to = append(to, make([]byte, max(n.BitLen()/8+1, sizeMin))...)
	n.FillBytes(to[start:])
	for i := start; isNegative && i < len(to); i++ {
		to[i] = ^to[i]
	}
	return to
}

// withoutSignBytes drops the leading bytes of a two's complement that only repeat its sign.
func withoutSignBytes(unscaled []byte) []byte {
	for len(unscaled) > 1 && int8(unscaled[0]) == int8(unscaled[1])>>7 {
		unscaled = unscaled[1:]
	}
	return unscaled
}

// decimalOf is the reverse of appendUnscaled. No bytes stand for 0.
func decimalOf(unscaled []byte, scale int) decimal {
	isNegative := len(unscaled) > 0 && int8(unscaled[0]) < 0
	var text string
	if len(unscaled) <= 8 {
		var n int64
		if isNegative {
			n = -1
		}
		for _, b := range unscaled {
			n = n<<8 | int64(b)
		}
		text = strconv.FormatInt(n, 10)
	} else {
		n := new(big.Int).SetBytes(unscaled)
		if isNegative {
			n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))))
		}
		text = n.String()
	}
	return decimal{isNegative, strings.TrimLeft(text, "-0"), -scale}
}

// appendPlain appends a number whose exponent is not positive, with all its places.
func (d decimal) appendPlain(to []byte) []byte {
	if d.isNegative {
		to = append(to, '-')
	}
	whole := len(d.digits) + d.exponent
	if whole > 0 {
		to = append(to, d.digits[:whole]...)
	} else {
		to = append(to, '0')
	}
	if d.exponent == 0 {
		return to
	}
	to = append(to, '.')
	for ; whole < 0; whole++ {
		to = append(to, '0')
	}
	return append(to, d.digits[whole:]...)
}
