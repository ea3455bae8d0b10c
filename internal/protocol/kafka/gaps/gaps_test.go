package gaps

import (
	"bytes"
	"encoding/hex"
	"testing"
)

func TestACopyContinuesOnlyItsOwnHistory(t *testing.T) {
	one, two := Field{From: 10, To: 100}, Field{Previous: 100, From: 110, To: 200}
	for _, c := range []struct {
		name   string
		field  Field
		offset uint64
		epoch  int64
		want   bool
	}{
		{"no gap", Field{}, 5, 0, true},
		{"a due gap", Field{Due: true}, 5, 0, false},
		{"a gap at the end", one, 10, 0, true},
		{"a gap below the end", one, 11, 0, false},
		{"a gap that is partly copied", one, 50, 100, true},
		{"the next gap", two, 110, 100, true},
		{"two gaps", two, 11, 0, false},
		{"a lost gap", Field{From: 10, To: 150}, 160, 100, false},
		{"an empty copy", two, 0, -1, true},
		{"a purge", Field{1000, 1100, 1110, 1200, false, 1000, 0}, 105, 100, true},
	} {
		if epoch, ok := c.field.Continues(c.offset, c.epoch); ok != c.want || epoch != int64(c.field.To) {
			t.Errorf("%s: epoch %d, %t", c.name, epoch, ok)
		}
	}
}

func FuzzDecode(f *testing.F) {
	golden := Field{1, 2, 3, 4, true, 5, 6}.Append(nil)
	if got := hex.EncodeToString(golden); got != "0000000000000001"+"0000000000000002"+"0000000000000003"+"0000000000000004"+"01"+"0000000000000005"+"0000000000000006" {
		f.Error(got)
	}
	f.Add(golden)
	f.Fuzz(func(t *testing.T, b []byte) {
		if field, err := Decode(b); err == nil && !bytes.Equal(field.Append(nil), b) {
			t.Fatalf("%x encodes as %x", b, field.Append(nil))
		}
	})
}
