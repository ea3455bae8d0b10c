package codec_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
)

func TestUserHeadersRefuse(t *testing.T) {
	good := galgo.StringValue("k")
	for name, c := range map[string]struct {
		header galgo.Header
		code   galgo.Code
	}{
		"key of kind 0":      {galgo.Header{Key: galgo.Value{Data: []byte{1}}, Value: good}, galgo.CodeInvalidHeaderKey},
		"empty key":          {galgo.Header{Key: galgo.StringValue(""), Value: good}, galgo.CodeInvalidHeaderKey},
		"value of 256 bytes": {galgo.Header{Key: good, Value: galgo.RawValue(make([]byte, 256))}, galgo.CodeInvalidHeaderValue},
		"bool of 2 bytes":    {galgo.Header{Key: good, Value: galgo.Value{Kind: galgo.KindBool, Data: []byte{0, 1}}}, galgo.CodeInvalidHeaderValue},
		"string, not UTF-8":  {galgo.Header{Key: good, Value: galgo.StringValue("\xff")}, galgo.CodeInvalidHeaderValue},
		"good":               {galgo.Header{Key: good, Value: good}, galgo.CodeOK},
	} {
		_, err := codec.AppendUserHeaders(nil, []galgo.Header{c.header})
		if code, _ := galgo.CodeOf(err); code != c.code {
			t.Errorf("%s: %v, want %s", name, err, c.code)
		}
	}
	many := make([]galgo.Header, 386) // of 260 bytes each
	for i := range many {
		many[i] = galgo.Header{Key: good, Value: galgo.RawValue(make([]byte, 249))}
	}
	if _, err := codec.AppendUserHeaders(nil, many); !errors.Is(err, &galgo.Error{Code: galgo.CodeTooBigUserHeaders}) {
		t.Errorf("100 360 bytes: %v", err)
	}
	if _, err := codec.AppendUserHeaders(nil, many[:384]); err != nil {
		t.Errorf("99 840 bytes: %v", err)
	}
}

// TestOptionsStructure goes through the rules of a block, for the block alone and at the end of a request.
func TestOptionsStructure(t *testing.T) {
	field := func(kind byte, length uint32, data string) []byte {
		return append(binary.LittleEndian.AppendUint32([]byte{kind}, length), data...)
	}
	entry := func(parts ...[]byte) codec.Options { return bytes.Join(parts, nil) }
	value := field(2, 1, "v")
	repeat := func(n int, key string, v galgo.Value) codec.Options { // the key has a place for a number
		var b codec.Options
		for i := range n {
			b = codec.AppendField(codec.AppendField(b, galgo.StringValue(fmt.Sprintf(key, i))), v)
		}
		return b
	}
	many := func(n int) codec.Options { return repeat(n, "key-%d", galgo.BoolValue(true)) }
	long := func(n int) codec.Options { return repeat(n, "%05d", galgo.RawValue(make([]byte, 255))) }
	for name, c := range map[string]struct {
		block codec.Options
		ok    bool
	}{
		"empty":                {nil, true},
		"one":                  {entry(field(2, 1, "k"), value), true},
		"value of kind 200":    {entry(field(2, 1, "k"), field(200, 1, "v")), true},
		"key alone":            {field(2, 1, "k"), false},
		"key of kind 0":        {entry(field(0, 1, "k"), value), false},
		"key of kind raw":      {entry(field(1, 1, "k"), value), false},
		"value of kind 0":      {entry(field(2, 1, "k"), field(0, 1, "v")), false},
		"key of length 0":      {entry(field(2, 0, ""), value), false},
		"value of length 0":    {entry(field(2, 1, "k"), field(2, 0, "")), false},
		"value of length 255":  {entry(field(2, 1, "k"), field(2, 255, strings.Repeat("v", 255))), true},
		"value of length 256":  {entry(field(2, 1, "k"), field(2, 256, strings.Repeat("v", 256))), false},
		"length of 2^32-1":     {entry(field(2, 1, "k"), field(2, 1<<32-1, "v")), false},
		"key is not UTF-8":     {entry(field(2, 1, "\xff"), value), false},
		"value is not UTF-8":   {entry(field(2, 1, "k"), field(2, 1, "\xff")), true},
		"key twice":            {entry(field(2, 1, "k"), value, field(2, 1, "k"), value), false},
		"cut in a value":       {entry(field(2, 1, "k"), field(2, 2, "v")), false},
		"1024 entries":         {many(1024), true},
		"1025 entries":         {many(1025), false},
		"just below 100 kB":    {long(369), true},
		"just above 100 kB":    {long(371), false},
		"byte behind an entry": {entry(field(2, 1, "k"), value, []byte{2}), false},
	} {
		err := c.block.Validate()
		if c.ok != (err == nil) || err != nil && !errors.Is(err, codec.ErrUndecodable) {
			t.Errorf("%s: %v", name, err)
		}
		r := codec.NewReader("request", append([]byte{1, 's'}, c.block...))
		r.Name("name")
		if got := r.Options(); (r.Err() == nil) != c.ok || c.ok && !bytes.Equal(got, c.block) {
			t.Errorf("%s in a request: %x, %v", name, got, r.Err())
		}
	}
}
