package payload

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"uuid"

	"github.com/twmb/avro/atype"

	"galgo/internal/message/jsonscan"
)

// fit says how well a type holds a value.
type fit uint8

const (
	noFit    fit = iota
	withLoss     // It is rounded.
	nearest      // It is rounded as is usual for JSON, or so that it is printed as it was given; or it is a number for a time.
	exact
)

func fitIf(holds bool) fit {
	if holds {
		return exact
	}
	return noFit
}

// scalar encodes a value. It also takes numbers and booleans in quotes, as tables and long integers have them. If the value
// does not fit, anything may have been written. How a float is rounded is left to roundingOf, since only some unions ask.
func (in *avroInput) scalar(t *AvroType, v jsonscan.Value) fit {
	kind, text := v.Kind(), v.Text()
	switch {
	case kind == jsonscan.Array, kind == jsonscan.Object:
		return noFit
	case kind == jsonscan.Null, t.kind == avroNull:
		return fitIf(kind == jsonscan.Null && t.kind == avroNull)
	}
	switch t.kind {
	case avroBoolean:
		isTrue := strings.EqualFold(text, "true")
		in.out = appendBool(in.out, isTrue)
		return fitIf(isTrue || strings.EqualFold(text, "false"))
	case avroInt, avroLong:
		n, fits := in.integer(t, text)
		in.out = binary.AppendVarint(in.out, n)
		return fits
	case avroFloat, avroDouble:
		f, err := strconv.ParseFloat(text, t.floatBits())
		in.out = t.appendFloat(in.out, f)
		return fitIf(err == nil)
	case avroString:
		in.out = appendAvroString(in.out, text)
		return fitIf(kind == jsonscan.String)
	case avroEnum:
		position, isSymbol := t.symbols[text]
		in.long(position)
		return fitIf(kind == jsonscan.String && isSymbol)
	case avroBytes, avroFixed:
		return fitIf((kind == jsonscan.String || t.logical == atype.Decimal) && in.binary(t, text))
	}
	return noFit
}

func appendBool(to []byte, isTrue bool) []byte {
	if isTrue {
		return append(to, 1)
	}
	return append(to, 0)
}

// lastDay is 9999-12-31.
const lastDay = 2_932_896

func (in *avroInput) integer(t *AvroType, text string) (int64, fit) {
	if in.isTable && t.logical == "" { // pandas writes a column with empty cells so.
		text = strings.TrimSuffix(text, ".0")
	}
	n, isInteger := parseInteger(text)
	fits := fitIf(isInteger)
	switch {
	case t.clock == nil:
	case !isInteger:
		n, fits = t.clock.parse(text)
	case in.isTable, t.logical == atype.Date && n > lastDay: // Each program has its own unit, and 20260131 has none.
		fits = noFit
	default:
		fits = nearest // A time is printed as text, so a number rather means a branch for numbers.
	}
	return n, min(fits, fitIf(t.kind == avroLong || n == int64(int32(n))))
}

// parseInteger keeps other texts, such as times, away from the parser, whose errors allocate.
func parseInteger(text string) (_ int64, ok bool) {
	_, digits := cutSign(text)
	if digits == "" || !isDigits(digits) {
		return 0, false
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil
}

func (t *AvroType) floatBits() int {
	if t.kind == avroFloat {
		return 32
	}
	return 64
}

func (t *AvroType) appendFloat(to []byte, f float64) []byte {
	if t.kind == avroFloat {
		return binary.LittleEndian.AppendUint32(to, math.Float32bits(float32(f)))
	}
	return binary.LittleEndian.AppendUint64(to, math.Float64bits(f))
}

// roundingOf says how well a float or a double holds a text that it takes. Other types round nothing.
func (t *AvroType) roundingOf(text string) fit {
	const digitsAlwaysKept = 6
	if t.kind != avroFloat && t.kind != avroDouble || len(text) <= digitsAlwaysKept && !strings.ContainsAny(text, "eE") {
		return exact
	}
	bits := t.floatBits()
	f, _ := strconv.ParseFloat(text, bits)
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return exact
	}
	isPrinted, isInteger := isSameNumber(text, strconv.FormatFloat(f, 'e', -1, bits)), !strings.ContainsAny(text, ".eE")
	switch {
	case isInteger && isSameNumber(text, strconv.FormatFloat(f, 'f', 0, 64)):
		return exact
	case !isInteger && (isPrinted || isSameNumber(text, strconv.FormatFloat(f, 'e', -1, 64))):
		return exact
	case isPrinted, !isInteger && bits == 64:
		return nearest
	}
	return withLoss
}

// binary encodes bytes or a fixed, and reports whether the text fits.
func (in *avroInput) binary(t *AvroType, text string) (fits bool) {
	start := len(in.out)
	switch {
	case t.logical == atype.Decimal:
		in.out, fits = t.appendDecimal(in.out, text)
	case t.logical == atype.UUID:
		id, err := uuid.Parse(text)
		in.out, fits = append(in.out, id[:]...), err == nil && len(text) == 2*len(id)+len("----")
	case t.logical == atype.Duration && strings.Contains(text, "."):
		in.out, fits = appendDuration(in.out, text)
	default:
		var err error
		in.out, err = base64.StdEncoding.AppendDecode(in.out, []byte(text))
		fits = err == nil
	}
	size := len(in.out) - start
	if t.kind == avroFixed {
		return fits && size == t.Size
	}
	var length [binary.MaxVarintLen64]byte
	in.out = slices.Insert(in.out, start, binary.AppendVarint(length[:0], int64(size))...)
	return fits
}

var durationParts = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^P(\d+)M(\d+)DT(\d+)\.(\d{3})S$`)
})

// appendDuration appends the months, the days and the milliseconds.
func appendDuration(to []byte, text string) (_ []byte, fits bool) {
	parts := durationParts().FindStringSubmatch(text)
	if parts == nil {
		return to, false
	}
	for _, digits := range []string{parts[1], parts[2], parts[3] + parts[4]} {
		n, err := strconv.ParseUint(digits, 10, 32)
		if err != nil {
			return to, false
		}
		to = binary.LittleEndian.AppendUint32(to, uint32(n))
	}
	return to, true
}

// appendDecimal extends the sign to the size of a fixed.
func (t *AvroType) appendDecimal(to []byte, text string) (_ []byte, fits bool) {
	d, ok := parseDecimal(text)
	d = d.reduced()
	if !ok || d.digits != "" && (len(d.digits)+d.exponent > t.precision-t.scale || -d.exponent > t.scale) {
		return to, false
	}
	if t.kind == avroFixed {
		return d.appendUnscaled(to, t.scale, t.Size), true
	}
	return d.appendUnscaled(to, t.scale, 1), true
}

// wanted says what a type takes, to someone who has given some JSON.
func (t *AvroType) wanted(given string) string {
	switch {
	case t.kind == avroEnum:
		return "one of " + strings.Join(t.Symbols, ", ")
	case t.logical == "" && (t.kind == avroBytes || t.kind == avroFixed):
		return t.Name + " in base64"
	case t.logical == atype.Decimal:
		return fmt.Sprintf("a decimal with at most %d digits before the point and %d after it", t.precision-t.scale, t.scale)
	case t.logical == atype.Duration:
		return "a duration, such as P1M2DT3.000S"
	case t.clock != nil:
		wanted := t.logical + ", such as " + t.clock.example()
		n, isInteger := parseInteger(strings.Trim(given, `"`))
		if isInteger && t.clock.hasText(n) && (t.kind == avroLong || n == int64(int32(n))) {
			wanted += " (programs count time in different units; in Avro's, this number would be " + t.clock.format(n) + ")"
		}
		return wanted
	}
	return cmp.Or(t.logical, t.Name)
}
