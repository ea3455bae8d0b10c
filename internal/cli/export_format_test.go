package cli

import (
	"bufio"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"galgo"
)

func readExport(text string) (all []fingerprint, err error) {
	err = newExportReader("input", strings.NewReader(text)).each(func(m inputMessage) error {
		all = append(all, fingerprintOf(m.Message))
		return nil
	})
	return all, err
}

func TestTruncatedExportIsDetected(t *testing.T) {
	whole := strings.TrimSpace(readFile(t, "testdata/export-1.ndjson"))
	in := bufio.NewReaderSize(nil, sendBatchBytes) // one for all
	for n := range len(whole) {
		in.Reset(strings.NewReader(whole[:n]))
		if err := newExportReader("input", in).each(func(inputMessage) error { return nil }); !errors.Is(err, errTruncated) {
			t.Fatalf("the first %d bytes: %v", n, err)
		}
	}
}

func TestInputsAsPeopleSaveThem(t *testing.T) {
	whole := readFile(t, "testdata/export-1.ndjson")
	want, err := readExport(whole)
	noError(t, err)
	for _, same := range []string{"\ufeff" + whole, strings.ReplaceAll(whole, "\n", " \r\n\r\n"), strings.TrimSpace(whole), strings.ReplaceAll(whole, `Z"`, `+0000"`)} {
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
		{"\xff\xfe{\x00", "UTF-16"},
		{"\x1f\x8b", "gunzip"},
		{"[{}]", "array"},
		{"{\n}", "indented"},
		{"{}", `want "payload"`},
		{`{"payload":"a"}`, `"payload" cannot be a JSON string`},
		{`{"payload":{},"header":[]}`, `unknown field "header"`},
		{`{"payload":{}}{"payload":{}}`, "more follows"},
		{"{\"payload\":{\"text\":\"\xfc\"}}", "not UTF-8"},
		{`{"payload":{"text":"ab"},"length":1}`, `"length" is 1`},
		{`{"payload":{},"id":"12"}`, "32 hexadecimal digits"},
		{`{"payload":{},"origin_timestamp":"01/02/2026"}`, "with its zone"},
		{`{"payload":{},"headers":[{"key":"k","kind":"uint128","value":"-1"}]}`, "not a value of kind uint128"},
	} {
		if _, err := readExport(tc[0]); err == nil || !strings.Contains(err.Error(), tc[1]) {
			t.Errorf("%.60q: %v, want %q", tc[0], err, tc[1])
		}
	}
}

// Any message comes back from its line, and no input makes the reader panic.
func FuzzMessageLine(f *testing.F) {
	for _, m := range append(printableMessages(), oddMessages()...) {
		line, _ := json.Marshal(messageLineOf(0, m))
		f.Add(line, m.UserHeaders, m.Timestamp)
	}
	f.Fuzz(func(t *testing.T, payload, headers []byte, origin uint64) {
		_, _ = readExport(string(payload))
		m := galgo.Message{Payload: payload, UserHeaders: headers, Timestamp: origin}
		line, err := json.Marshal(messageLineOf(0, m))
		noError(t, err)
		if got, err := readExport(string(line)); err != nil || got[0] != fingerprintOf(m) {
			t.Fatalf("%s is read as another message: %v", line, err)
		}
	})
}
