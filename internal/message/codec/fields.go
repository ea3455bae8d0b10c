package codec

import (
	"strconv"
	"unicode/utf8"

	"galgo"
)

// Bounds of user headers and of options.
const (
	UserHeadersMax    = 100_000 // bytes of user headers that Iggy's clients may send; a stored message may have more
	OptionsBytesMax   = 100_000 // bytes of an options block
	OptionsEntriesMax = 1024    // entries of an options block
)

// Headers and options are entries back to back, each a key field and a value
// field:
//
//	off  size  field
//	  0     1  kind    not 0; above 15 is structurally legal
//	  1     4  length  1..255
//	  5        data

// AppendField appends a field. It panics on a value that cannot be encoded, which callers must have
// rejected.
func AppendField(b []byte, v galgo.Value) []byte {
	if v.Kind == 0 || len(v.Data) < galgo.ValueMin || len(v.Data) > galgo.ValueMax {
		panic("codec: bug: field of kind " + strconv.Itoa(int(v.Kind)) + " and " + strconv.Itoa(len(v.Data)) + " bytes cannot be encoded")
	}
	return append(le.AppendUint32(append(b, byte(v.Kind)), uint32(len(v.Data))), v.Data...)
}

func (c *Reader) field(name string) galgo.Value {
	kind := galgo.ValueKind(c.Uint8(name + " kind"))
	if kind == 0 {
		c.Fail(name+" kind", "kind 0")
	}
	n := c.Uint32(name + " length")
	if c.err == nil && (n < galgo.ValueMin || n > galgo.ValueMax) {
		c.Fail(name+" length", strconv.FormatUint(uint64(n), 10)+" bytes, want 1..255")
	}
	return galgo.Value{Kind: kind, Data: c.Bytes(name, uint64(n))}
}

func (c *Reader) entry() galgo.Header {
	return galgo.Header{Key: c.field("key"), Value: c.field("value")}
}

// AppendUserHeaders appends the entries of a message's user headers. It returns an Error with
// CodeInvalidHeaderKey or CodeInvalidHeaderValue for an invalid entry, and with
// CodeTooBigUserHeaders above UserHeadersMax bytes.
func AppendUserHeaders(b []byte, headers []galgo.Header) ([]byte, error) {
	start := len(b)
	for _, h := range headers {
		if err := validateValue(h.Key, galgo.CodeInvalidHeaderKey); err != nil {
			return nil, err
		}
		if err := validateValue(h.Value, galgo.CodeInvalidHeaderValue); err != nil {
			return nil, err
		}
		b = AppendField(AppendField(b, h.Key), h.Value)
	}
	if n := len(b) - start; n > UserHeadersMax {
		return nil, galgo.Errorf(galgo.CodeTooBigUserHeaders, "user headers of %d bytes, limit %d", n, UserHeadersMax)
	}
	return b, nil
}

// validateValue checks that a value can be encoded and that its data fits its kind.
func validateValue(v galgo.Value, code galgo.Code) error {
	if v.Kind == 0 || len(v.Data) < galgo.ValueMin || len(v.Data) > galgo.ValueMax {
		return galgo.Errorf(code, "invalid value: kind %d with %d bytes, want a kind above 0 and 1..255 bytes", v.Kind, len(v.Data))
	}
	if w := v.Kind.Width(); w != 0 && w != len(v.Data) {
		return galgo.Errorf(code, "a value of kind %s has %d bytes, want %d", v.Kind, len(v.Data), w)
	}
	if v.Kind == galgo.KindString && !utf8.Valid(v.Data) {
		return galgo.Errorf(code, "string is not UTF-8")
	}
	return nil
}

// DecodeUserHeaders decodes the entries of a message's user headers, which must fill b exactly. The
// results alias b. Like Iggy's server, it does not check that a value's length fits its kind.
func DecodeUserHeaders(b []byte) ([]galgo.Header, error) {
	c := NewReader("user headers", b)
	var headers []galgo.Header
	for c.err == nil && c.Left() > 0 {
		headers = append(headers, c.entry())
	}
	if c.err != nil {
		return nil, c.err
	}
	return headers, nil
}

// Options is an encoded block of options: unique string keys with typed values. A block that a
// decoder has returned is well formed.
type Options []byte

// NewOptions encodes options in the given order. It returns an Error with CodeInvalidOptionValue
// for an invalid option, and with CodeOptionsBlockTooLarge above the limits.
func NewOptions(entries []galgo.Header) (Options, error) {
	if len(entries) > OptionsEntriesMax {
		return nil, galgo.Errorf(galgo.CodeOptionsBlockTooLarge, "%d options exceed the limit %d", len(entries), OptionsEntriesMax)
	}
	var b Options
	for _, e := range entries {
		for _, v := range []galgo.Value{e.Key, e.Value} {
			if err := validateValue(v, galgo.CodeInvalidOptionValue); err != nil {
				return nil, err
			}
		}
		b = AppendField(AppendField(b, e.Key), e.Value)
	}
	if len(b) > OptionsBytesMax {
		return nil, galgo.Errorf(galgo.CodeOptionsBlockTooLarge, "options of %d bytes exceed the limit %d", len(b), OptionsBytesMax)
	}
	if err := b.Validate(); err != nil {
		return nil, galgo.Errorf(galgo.CodeInvalidOptionValue, "%v", err)
	}
	return b, nil
}

// Validate checks the structure of the block. The error is an ErrUndecodable.
func (o Options) Validate() error {
	c := NewReader("options", o)
	c.optionEntries(func(galgo.Header) {})
	return c.err
}

// Entries returns the options of a block in order; they alias the block. The error is an
// ErrUndecodable.
func (o Options) Entries() ([]galgo.Header, error) {
	c := NewReader("options", o)
	var entries []galgo.Header
	c.optionEntries(func(e galgo.Header) { entries = append(entries, e) })
	if c.err != nil {
		return nil, c.err
	}
	return entries, nil
}

// optionEntries reads the block to its end and yields each entry.
func (c *Reader) optionEntries(yield func(galgo.Header)) {
	if c.Left() > OptionsBytesMax {
		c.Fail("options", strconv.Itoa(c.Left())+" bytes, limit "+strconv.Itoa(OptionsBytesMax))
		return
	}
	seen := map[string]bool{}
	for c.err == nil && c.Left() > 0 {
		at := c.off
		e := c.entry()
		if c.err != nil {
			return
		}
		if reason := optionFault(e, seen); reason != "" {
			c.failAt(at, "option", reason)
			return
		}
		seen[string(e.Key.Data)] = true
		yield(e)
	}
}

func optionFault(e galgo.Header, seen map[string]bool) string {
	switch {
	case e.Key.Kind != galgo.KindString:
		return "key of kind " + e.Key.Kind.String() + ", want string"
	case !utf8.Valid(e.Key.Data):
		return "key is not UTF-8"
	case seen[string(e.Key.Data)]:
		return "key " + strconv.Quote(string(e.Key.Data)) + " occurs twice"
	case len(seen) == OptionsEntriesMax:
		return "more than " + strconv.Itoa(OptionsEntriesMax) + " entries"
	}
	return ""
}

// Options reads the rest of the body, which must be a well-formed block.
func (c *Reader) Options() Options { return c.checkOptions(c.Rest()) }

// Options32 reads a block with a 4-byte length prefix.
func (c *Reader) Options32(field string) Options { return c.checkOptions(c.Bytes32(field)) }

func (c *Reader) checkOptions(b []byte) Options {
	if c.err != nil || len(b) == 0 {
		return nil
	}
	if err := Options(b).Validate(); err != nil {
		c.failAt(c.off-len(b), "options", err.Error())
		return nil
	}
	return Options(b)
}
