package search

import (
	"bytes"
	"cmp"
)

// decimal is a number as its digits, because a float64 would take neighbouring 64-bit ids for equal.
type decimal struct {
	sign     int
	digits   []byte // from the first to the last that is not 0; the point may be among them
	exponent int64  // the number is 0.digits × 10^exponent
}

const exponentDigitsMax = 18

func cutSign(text []byte) (sign int, rest []byte) {
	if rest, negative := bytes.CutPrefix(text, []byte("-")); negative {
		return -1, rest
	}
	return 1, bytes.TrimPrefix(text, []byte("+"))
}

func isDigits(text []byte) bool {
	for _, c := range text {
		if c-'0' > 9 {
			return false
		}
	}
	return true
}

func parseDecimal(text []byte) (d decimal, ok bool) {
	d.sign, text = cutSign(text)
	if at := bytes.IndexAny(text, "eE"); at >= 0 {
		sign, digits := cutSign(text[at+1:])
		if len(digits) == 0 || len(digits) > exponentDigitsMax || !isDigits(digits) {
			return d, false
		}
		for _, c := range digits {
			d.exponent = 10*d.exponent + int64(sign)*int64(c-'0')
		}
		text = text[:at]
	}
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	if len(whole)+len(fraction) == 0 || !isDigits(whole) || !isDigits(fraction) {
		return d, false
	}
	if d.digits = bytes.Trim(text, "0."); len(d.digits) == 0 {
		return decimal{}, true
	}
	if n := len(bytes.TrimLeft(whole, "0")); n > 0 {
		d.exponent += int64(n)
	} else {
		d.exponent -= int64(len(fraction) - len(bytes.TrimLeft(fraction, "0")))
	}
	return d, true
}

func isNumber(text []byte) bool {
	_, ok := parseDecimal(text)
	return ok
}

// compareNumbers compares exactly. ok is false unless both texts are numbers.
func compareNumbers(a, b []byte) (order int, ok bool) {
	x, okX := parseDecimal(a)
	y, okY := parseDecimal(b)
	if !okX || !okY || x.sign != y.sign {
		return cmp.Compare(x.sign, y.sign), okX && okY
	}
	order, a, b = cmp.Compare(x.exponent, y.exponent), x.digits, y.digits
	for order == 0 && len(a) > 0 && len(b) > 0 {
		a, b = bytes.TrimPrefix(a, []byte(".")), bytes.TrimPrefix(b, []byte("."))
		order, a, b = cmp.Compare(a[0], b[0]), a[1:], b[1:]
	}
	return x.sign * cmp.Or(order, cmp.Compare(len(a), len(b))), true
}
