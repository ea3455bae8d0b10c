package gaps

import (
	"bytes"
	"fmt"
	"testing"
)

func FuzzEnd(f *testing.F) {
	e := End{Field{1, 2, 3, 4, false, 3, 1}, 5, true, 6, 9, []Range{{7, 8}}}
	golden := fmt.Sprintf("%016x%016x%016x%016x00%016x%016x%016x%016x%016x%016x%016x", 1, 2, 3, 4, 3, 1, 5, 6, 9, 7, 8)
	if _, err := DecodeEnd(e.Append(nil), 9); err != nil || fmt.Sprintf("%x", e.Append(nil)) != golden {
		f.Fatalf("%x, %v; want %s", e.Append(nil), err, golden)
	}
	f.Add(e.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if e, err := DecodeEnd(b, 1<<62); err == nil && !bytes.Equal(e.Append(nil), b) {
			t.Fatalf("%x encodes to %x", b, e.Append(nil))
		}
	})
}
