package feed

import (
	"bytes"
	"testing"

	"galgo/internal/message/codec/codectest"
	"galgo/internal/metadata"
)

var (
	goldenCursor = Cursor{metadata.ClusterID{1}, Position{Op: 2, Checksum: [16]byte{3}, Ordinal: 4}}
	goldenToken  = PageToken{anchor: goldenCursor, head: 5, groups: setOf(Users, Tokens), group: Tokens, last: key{[4]uint32{6}, "ci"}}
)

func TestGoldenBytes(t *testing.T) {
	const cursor = "01000000000000000000000000000000 0200000000000000 03000000000000000000000000000000 04000000"
	codectest.Diff(t, "cursor", goldenCursor.Append(nil), codectest.Unhex(t, cursor))
	codectest.Diff(t, "page token", goldenToken.Append(nil), codectest.Unhex(t, cursor+" 0500000000000000 60 07 0700 06000000 02 6369"))
	const text = "mc1_AQAAAAAAAAAAAAAAAAAAAAIAAAAAAAAAAwAAAAAAAAAAAAAAAAAAAAQAAAA"
	if got, err := ParseCursor(text); got != goldenCursor || err != nil {
		t.Errorf("%s is %+v, %v; want %s", text, got, err, goldenCursor)
	}
	for _, bad := range []string{"", text[4:], text + "=", text + "\n", text + "AAAA", goldenToken.String(), Cursor{Position: Position{Ordinal: 1}}.String()} {
		if _, err := ParseCursor(bad); err == nil {
			t.Errorf("%q is taken for a cursor", bad)
		}
	}
}

// What decodes must encode to the same bytes, and a node must be able to respond to it.
func FuzzCursorsAndPageTokens(f *testing.F) {
	f.Add(goldenCursor.Append(nil))
	f.Add([]byte(goldenToken.String()))
	for g := range AllGroups.all() {
		anchor := Cursor{Log: metadata.ClusterID{7}}
		f.Add(PageToken{anchor: anchor, groups: AllGroups, group: g, last: key{[4]uint32{1 << 31, 1 << 31}, "a"}}.Append(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s := newRig(t, roomy).Snapshot()
		if c, err := DecodeCursor(b); err == nil {
			codectest.Diff(t, "cursor", c.Append(nil), b)
			s.Read(Query{Start: After, Cursor: c, Groups: AllGroups, Limit: 1}, 1)
		}
		if token, err := DecodePageToken(b); err == nil {
			codectest.Diff(t, "page token", token.Append(nil), b)
			s.Read(Query{Start: Current, Token: &token, Groups: token.groups, Limit: 1}, 1)
		}
		if token, err := ParsePageToken(string(b)); err == nil && !bytes.Equal([]byte(token.String()), b) {
			t.Errorf("%q is formatted as %s", b, token)
		}
	})
}
