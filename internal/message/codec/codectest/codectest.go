// Package codectest has helpers for the tests of binary formats: hex literals, option blocks, and
// the round-trip check that every decoder must pass for any input.
package codectest

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
)

// Unhex decodes hexadecimal digits, ignoring white space.
func Unhex(t testing.TB, text string) []byte {
	t.Helper()
	b, err := hex.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Diff fails the test if two byte strings differ, and shows where.
func Diff(t testing.TB, what string, got, want []byte) {
	t.Helper()
	if bytes.Equal(got, want) {
		return
	}
	at := 0
	for at < len(got) && at < len(want) && got[at] == want[at] {
		at++
	}
	t.Errorf("%s: %d bytes, want %d, differ from byte %d on:\ngot  %x\nwant %x", what, len(got), len(want), at, got[at:], want[at:])
}

// Vectors reads a file with one JSON object on each line, and fails unless there are want of them.
// Numbers are decoded as json.Number.
func Vectors[T any](t testing.TB, file string, want int) []T {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var all []T
	for line := range bytes.Lines(data) {
		var v T
		d := json.NewDecoder(bytes.NewReader(line))
		d.UseNumber()
		if err := d.Decode(&v); err != nil {
			t.Fatalf("%s line %d: %v", file, len(all)+1, err)
		}
		all = append(all, v)
	}
	if len(all) != want {
		t.Fatalf("%s has %d vectors, want %d", file, len(all), want)
	}
	return all
}

// Must ends the test if there is an error.
func Must(t testing.TB, err error) {
	if err != nil {
		t.Helper() // only on failure: it costs more than the code that some tests measure
		t.Fatal(err)
	}
}

// Option is an entry of an options block.
func Option(key string, v galgo.Value) galgo.Header {
	return galgo.Header{Key: galgo.StringValue(key), Value: v}
}

// Options encodes the entries as an options block, in order.
func Options(t testing.TB, entries ...galgo.Header) codec.Options {
	t.Helper()
	o, err := codec.NewOptions(entries)
	if err != nil {
		t.Fatal(err)
	}
	return o
}
