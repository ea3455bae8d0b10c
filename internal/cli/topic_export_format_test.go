package cli

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"galgo"
	"galgo/internal/message/input"
	"galgo/internal/message/messageline"
	"galgo/internal/message/record"
	"galgo/internal/testutil/testenv"
)

func readExport(text string) (all []fingerprint, err error) {
	err = newExportReader(strings.NewReader(text), input.Options{Name: "input"}).each(func(m inputMessage) error {
		all = append(all, fingerprintOf(m.Message))
		return nil
	})
	return all, err
}

func TestTruncatedExportIsDetected(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	whole := strings.TrimSpace(readFile(t, "testdata/export-1.ndjson"))
	for n := range len(whole) {
		if _, err := readExport(whole[:n]); !errors.Is(err, errTruncated) {
			t.Fatalf("the first %d bytes: %v", n, err)
		}
	}
}

func TestInputsAsPeopleSaveThem(t *testing.T) {
	whole := readFile(t, "testdata/export-1.ndjson")
	want, err := readExport(whole)
	noError(t, err)
	for _, same := range []string{"\ufeff" + whole, strings.ReplaceAll(whole, "\n", " \r\n\r\n"), strings.TrimSpace(whole), string(utf16LE(whole)), "[" + strings.ReplaceAll(strings.TrimSpace(whole), "\n", ",\n") + "]", strings.ReplaceAll(whole, `Z"`, `+0000"`)} {
		if got, err := readExport(same); err != nil || !slices.Equal(got, want) {
			t.Errorf("%.40q: %d messages, %v", same, len(got), err)
		}
	}
	lines := slices.Collect(strings.Lines(whole))
	without := func(i int) string { return strings.Replace(whole, lines[i], "", 1) }
	for _, tc := range [][2]string{
		{without(0), "beginning of this export is missing"},
		{without(2), "line 3: offset 2 of partition 1, want 1"},
		{without(len(lines) - 2), "lacks 1 message"},
		{whole + whole, "one export at a time"},
		{`{"galgo_export":{"version":2}}`, "version 2"},
		{`{"galgo_export_later":1}`, "later release"},
		{"\x1f\x8b", "gunzip"},
		{"{}", "exactly one of"},
		{`{"id":1,"name":"x"}`, "galgo produce"},
		{"a,b\n1,2", "galgo produce"},
		{`{"payload":"a"}`, `"payload": is a JSON string`},
		{`{"payload":{},"header":[]}`, `"header": a message has no such member`},
		{`{"key":"k","text":"","headers_base64":"AQ=="}`, "not a list"},
		{"{\"payload\":{\"text\":\"\xfc\"}}", "not UTF-8"},
		{`{"payload":{"text":"ab"},"length":1}`, `"length": is 1`},
		{`{"payload":{},"id":"1x"}`, "32 hexadecimal digits"},
		{`{"payload":{},"origin_timestamp":"01/02/2026"}`, "with its zone"},
		{`{"payload":{},"headers":[{"key":"k","kind":"uint128","value":"-1"}]}`, "not a valid uint128"},
	} {
		if _, err := readExport(tc[0]); err == nil || !strings.Contains(err.Error(), tc[1]) {
			t.Errorf("%.60q: %v, want %q", tc[0], err, tc[1])
		}
	}
}

func utf16LE(s string) []byte {
	b := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(s)) {
		b = append(b, byte(u), byte(u>>8))
	}
	return b
}

// Any message comes back from an export as the same record, and no input makes the reader panic.
func FuzzMessageLine(f *testing.F) {
	exported := func(m galgo.Message) []byte {
		var r galgo.Record
		new(record.Decoder).Decode(m, &r)
		return bytes.TrimSpace(formExported.line(new(messageline.Writer), &readMessage{Record: &r, stored: m}))
	}
	for _, m := range append(printableMessages(), oddMessages()...) {
		f.Add(exported(m), m.UserHeaders, m.Timestamp)
	}
	f.Fuzz(func(t *testing.T, payload, headers []byte, origin uint64) {
		_, _ = readExport(string(payload))
		m := galgo.Message{Payload: payload, UserHeaders: headers, Timestamp: origin}
		line := exported(m)
		got, err := new(messageline.Reader).Read(line)
		sameBytes := fingerprintOf(got.Message) == fingerprintOf(m)
		if err != nil || !sameBytes && (!bytes.Contains(headers, []byte("galgo.")) || !bytes.Equal(exported(got.Message), line)) {
			t.Fatalf("%s is read as another message: %v", line, err)
		}
	})
}
