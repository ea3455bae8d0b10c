package codectest

import (
	"bytes"
	"errors"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
)

// Coder is a decoder and its matching encoder.
type Coder struct {
	Name   string
	Decode func([]byte) (any, error)
	Encode func(any) []byte
	Rule   Rule
	// BytesOnly skips the comparison of the decoded values, for types that have state which is not
	// encoded.
	BytesOnly bool
}

// Rule says how the re-encoded bytes must relate to the input.
type Rule int

const (
	Exact   Rule = iota // the same bytes
	Prefix              // the same bytes, except for any after the last field
	Lenient             // any non-zero flag or boolean may be re-encoded as 1
)

// Body is the coder of a request or reply.
func Body[T interface{ Append([]byte) []byte }](name string, decode func([]byte) (T, error), r Rule) Coder {
	return Coder{Name: name, Decode: Any(decode), Encode: func(v any) []byte { return v.(T).Append(nil) }, Rule: r}
}

// List is the coder of a reply that is a list.
func List[T any](name string, decode func([]byte) ([]T, error), appendTo func([]byte, []T) []byte) Coder {
	return Coder{Name: name, Decode: Any(decode), Encode: func(v any) []byte { return appendTo(nil, v.([]T)) }}
}

// Any adapts a typed decoder for Coder.Decode.
func Any[T any](decode func([]byte) (T, error)) func([]byte) (any, error) {
	return func(b []byte) (any, error) { return decode(b) }
}

// Check decodes and, if that succeeds, encodes and decodes again.
func (c *Coder) Check(t *testing.T, data []byte) {
	t.Helper()
	v, err := c.Decode(data)
	if err != nil {
		if code, ok := galgo.CodeOf(err); !errors.Is(err, codec.ErrUndecodable) || !ok || code != galgo.CodeInvalidCommand {
			t.Fatalf("%s: %x: error of the wrong kind: %v", c.Name, data, err)
		}
		return
	}
	again := c.Encode(v)
	switch {
	case c.Rule == Exact && !bytes.Equal(again, data),
		c.Rule == Prefix && !bytes.HasPrefix(data, again):
		t.Fatalf("%s:\ndecoded %x\nencoded %x\nvalue %+v", c.Name, data, again, v)
	}
	v2, err := c.Decode(again)
	if err != nil {
		t.Fatalf("%s: encoded %x does not decode: %v", c.Name, again, err)
	}
	if !c.BytesOnly && !reflect.DeepEqual(v, v2) {
		t.Fatalf("%s: %x decodes to\n%+v\nand, encoded again, to\n%+v", c.Name, data, v, v2)
	}
}

// Seed adds data to the fuzz corpus for each coder that can decode it. The fuzz target gets the
// coder's index and the bytes.
func Seed(f *testing.F, coders []Coder, data []byte) {
	for i := range coders {
		if _, err := coders[i].Decode(data); err == nil {
			f.Add(uint8(i), data)
		}
	}
}

// RefuseHugeCounts fails if a decoder allocates for a count that the remaining input cannot hold.
func RefuseHugeCounts(t *testing.T, coders []Coder) {
	t.Helper()
	for _, c := range coders {
		huge := bytes.Repeat([]byte{0xff}, 64)
		if n := testing.AllocsPerRun(5, func() { _, _ = c.Decode(huge) }); n > 40 {
			t.Errorf("%s allocates %v times for 64 bytes", c.Name, n)
		}
	}
}

// decoder matches the declaration of a function that parses untrusted bytes.
var decoder = regexp.MustCompile(`(?m)^func (Decode\w+|Split\w*|Parse\w*Reply|ParseTopicOptions|ReadFrame)\(`)

// FuzzedDecoders finds the decoders in the sources of the package under test, by name. It fails for
// each one that fuzz_test.go does not mention, and if it finds fewer than least.
func FuzzedDecoders(t *testing.T, least int) {
	t.Helper()
	fuzz, err := os.ReadFile("fuzz_test.go")
	Must(t, err)
	files, err := os.ReadDir(".")
	Must(t, err)
	found := 0
	for _, file := range files {
		if !strings.HasSuffix(file.Name(), ".go") || strings.HasSuffix(file.Name(), "_test.go") {
			continue
		}
		source, err := os.ReadFile(file.Name())
		Must(t, err)
		for _, m := range decoder.FindAllSubmatch(source, -1) {
			found++
			if !regexp.MustCompile(`\b` + string(m[1]) + `\b`).Match(fuzz) {
				t.Errorf("no fuzz target reaches %s of %s", m[1], file.Name())
			}
		}
	}
	if found < least {
		t.Errorf("found %d decoders, want at least %d", found, least)
	}
}
