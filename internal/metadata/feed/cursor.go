package feed

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"math"
	"strings"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
)

var le = binary.LittleEndian

// Position is the place of a record in the metadata log. The zero Position is before the first op.
type Position struct {
	Op       uint64
	Checksum [16]byte // the identity of the op
	Ordinal  uint32   // among the records of the op, from 0
}

// endOf returns the position after all records of an op. A node that starts from a snapshot does not know their number.
func endOf(op uint64, identity [16]byte) Position {
	if op == 0 {
		return Position{}
	}
	return Position{op, identity, math.MaxUint32}
}

func (p Position) before(q Position) bool {
	return cmp.Or(cmp.Compare(p.Op, q.Op), cmp.Compare(p.Ordinal, q.Ordinal)) < 0
}

// Cursor is the position up to which a watcher has read the log of a cluster.
//
//	off  size  field
//	  0    16  log id    the cluster id
//	 16     8  op
//	 24    16  checksum  zero if op is 0
//	 40     4  ordinal   zero if op is 0
type Cursor struct {
	Log metadata.ClusterID
	Position
}

// CursorSize is the length of an encoded Cursor.
const CursorSize = 44

// Append appends the encoded cursor.
func (c Cursor) Append(b []byte) []byte {
	b = le.AppendUint64(append(b, c.Log[:]...), c.Op)
	return le.AppendUint32(append(b, c.Checksum[:]...), c.Ordinal)
}

// DecodeCursor is the inverse of Cursor.Append.
func DecodeCursor(b []byte) (Cursor, error) {
	r := codec.NewReader("cursor", b)
	c := readCursor(&r)
	return c, r.End()
}

func readCursor(r *codec.Reader) (c Cursor) {
	copy(c.Log[:], r.Bytes("log id", 16))
	c.Op = r.Uint64("op")
	copy(c.Checksum[:], r.Bytes("checksum", 16))
	c.Ordinal = r.Uint32("ordinal")
	if c.Op == 0 && c.Position != (Position{}) {
		r.Fail("op", "is 0, but has a checksum or an ordinal")
	}
	return c
}

// PageToken continues a scan of the current state. Clients check its layout, and the length of its key.
//
//	off  size  field
//	  0    44  anchor  the head at the first page, from which the watcher follows afterwards
//	 44     8  head    the head at the last page; no later page may be older
//	 52     1  groups  those of the scan
//	 53     1  group   that of the last item
//	 54   2+n  key     of the last item: keyIDs[group] ids of 4 bytes, and for a token its name
type PageToken struct {
	anchor Cursor
	head   uint64
	groups Groups
	group  Group
	last   key
}

// key orders the items of a group.
type key struct {
	ids  [4]uint32
	name string
}

// keyIDs is the number of ids in the keys of each group. A session has its slot in the client table, and a zero.
var keyIDs = [...]int{Streams: 1, Topics: 2, Partitions: 2, ConsumerGroups: 3, Members: 4, Users: 1, Tokens: 1, Sessions: 2}

// Append appends the encoded token.
func (t PageToken) Append(b []byte) []byte {
	var last []byte
	for _, id := range t.last.ids[:keyIDs[t.group]] {
		last = le.AppendUint32(last, id)
	}
	if t.group == Tokens {
		last = codec.AppendBytes8(last, t.last.name)
	}
	b = append(le.AppendUint64(t.anchor.Append(b), t.head), uint8(t.groups), uint8(t.group))
	return append(le.AppendUint16(b, uint16(len(last))), last...)
}

// DecodePageToken is the inverse of PageToken.Append.
func DecodePageToken(b []byte) (PageToken, error) {
	r := codec.NewReader("page token", b)
	t := PageToken{anchor: readCursor(&r), head: r.Uint64("head"), groups: Groups(r.Uint8("groups")), group: Group(r.Uint8("group"))}
	switch size := r.Uint16("key length"); {
	case t.head < t.anchor.Op:
		r.Fail("head", "is below the op of the anchor")
	case !t.group.Known() || !t.groups.has(t.group):
		r.Fail("group", "is not a group of the scan")
	case int(size) != r.Left():
		r.Fail("key length", "is not the length of the rest")
	default:
		for i := range keyIDs[t.group] {
			t.last.ids[i] = r.Uint32("key")
		}
		if t.group == Tokens {
			t.last.name = r.Name("key")
		}
	}
	return t, r.End()
}

// In HTTP, cursors and page tokens are a prefix and their bytes in base64.
const cursorPrefix, pageTokenPrefix = "mc1_", "cs1_"

// String returns the cursor as text.
func (c Cursor) String() string { return formatText(cursorPrefix, c.Append(nil)) }

// String returns the token as text.
func (t PageToken) String() string { return formatText(pageTokenPrefix, t.Append(nil)) }

// ParseCursor is the inverse of Cursor.String.
func ParseCursor(text string) (Cursor, error) { return parseText(cursorPrefix, text, DecodeCursor) }

// ParsePageToken is the inverse of PageToken.String.
func ParsePageToken(text string) (PageToken, error) {
	return parseText(pageTokenPrefix, text, DecodePageToken)
}

func formatText(prefix string, b []byte) string {
	return prefix + base64.RawURLEncoding.EncodeToString(b)
}

func parseText[T any](prefix, text string, decode func([]byte) (T, error)) (none T, _ error) {
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(text, prefix))
	if err != nil || formatText(prefix, b) != text {
		return none, galgo.Errorf(galgo.CodeInvalidCommand, "want %s and base64url without padding", prefix)
	}
	return decode(b)
}
