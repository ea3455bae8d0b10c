package payload

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/go-faster/jx"

	"galgo/internal/message/jsonscan"
)

// exactMax is the largest integer that JavaScript tells from its neighbours.
const exactMax = 1<<53 - 1

// output writes the JSON of one value, in the same way for all formats. It keeps the first error.
type output struct {
	jx.Writer
	budget
	err     error
	warning string
	numbers []int // see Decoded.Numbers
}

// emptied returns an output for another value, with the same buffer.
func (o *output) emptied() output { return output{Writer: jx.Writer{Buf: o.Buf[:0]}} }

// proceeds reports whether a value at a depth may still be written.
func (o *output) proceeds(depth int) bool {
	switch {
	case o.err != nil:
	case len(o.Buf) > outputMax:
		o.err = errLongOutput
	default:
		o.err = o.spend(0, depth)
	}
	return o.err == nil
}

func (o *output) fail(err error) {
	if o.err == nil {
		o.err = err
	}
}

func (o *output) result(format Format, name string) Decoded {
	if !o.proceeds(0) {
		return Decoded{Format: format, Schema: name, Err: brief(o.err)}
	}
	return Decoded{Format: format, Schema: name, JSON: bytes.Clone(o.Buf), Numbers: o.numbers, Warning: o.warning}
}

// memberOf returns what begins a member of an object.
func memberOf(name string) string { return string(quoted(name)) + ":" }

// key begins a member whose name is a part of the value.
func (o *output) key(name []byte) {
	o.text(name)
	o.RawStr(":")
}

// endMember follows the value of a field, which must have begun without an error.
func (o *output) endMember(name string) {
	if o.err != nil {
		o.err = within(name, o.err)
	}
	o.Buf = append(o.Buf, ',')
}

// end closes an object or an array that has a comma after each element.
func (o *output) end(bracket byte) {
	last := len(o.Buf) - 1
	if o.Buf[last] == ',' {
		o.Buf = o.Buf[:last]
	}
	o.Buf = append(o.Buf, bracket)
}

// text fails for what JSON cannot hold, because a replacement would be sent again as another text.
func (o *output) text(s []byte) {
	if jsonscan.IsPlain(s) {
		o.Buf = append(append(append(o.Buf, '"'), s...), '"')
		return
	}
	if !utf8.Valid(s) {
		o.fail(misfitf("has a text that JSON cannot hold: %s is not valid UTF-8", fmt.Sprintf("%.40q", s))) // The bytes may be reused.
		return
	}
	o.ByteStr(s)
}

func (o *output) bytes(b []byte) {
	if len(b) == 0 { // jx writes null for nil
		o.RawStr(`""`)
		return
	}
	o.Base64(b)
}

// number writes one in quotes, so that no reader rounds it.
func (o *output) number(digits string) {
	o.numbers = append(o.numbers, len(o.Buf))
	o.Str(digits)
}

// decimal is number for one with all its places.
func (o *output) decimal(d decimal) {
	o.numbers = append(o.numbers, len(o.Buf))
	o.Buf = append(d.appendPlain(append(o.Buf, '"')), '"')
}

// insert puts JSON before what has been written from an offset on.
func (o *output) insert(at int, text []byte) {
	o.Buf = slices.Insert(o.Buf, at, text...)
	for i := len(o.numbers) - 1; i >= 0 && o.numbers[i] >= at; i-- {
		o.numbers[i] += len(text)
	}
}

func (o *output) signed(n int64) {
	if n < -exactMax || n > exactMax {
		o.number(strconv.FormatInt(n, 10))
		return
	}
	o.Int64(n)
}

func (o *output) unsigned(n uint64) {
	if n > exactMax {
		o.number(strconv.FormatUint(n, 10))
		return
	}
	o.UInt64(n)
}

func (o *output) float(f float64, bits int) {
	switch {
	case math.IsNaN(f):
		o.Str("NaN")
	case math.IsInf(f, 1):
		o.Str("Infinity")
	case math.IsInf(f, -1):
		o.Str("-Infinity")
	case f == 0 && math.Signbit(f): // Many readers take -0 for the integer 0.
		o.RawStr("-0.0")
	default:
		o.Float(f, bits)
	}
}
