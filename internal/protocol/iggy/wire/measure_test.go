package wire

import (
	"bytes"
	"encoding/hex"
	"testing"

	"galgo"
)

func FuzzMeasureRequest(f *testing.F) {
	const want = "020173" + "020174" + "01000000" + "02000000" + "010300000000000000" + "fcffffffffffffff" + "0500000000000000"
	seed := MeasureRequest{galgo.NamedID("s"), galgo.NamedID("t"), []MeasureTarget{{2, galgo.FromOffset(3), -4, 5}}}.Append(nil)
	if _, err := DecodeMeasureRequest(seed); err != nil || hex.EncodeToString(seed) != want {
		f.Errorf("got %x, %v; want %s", seed, err, want)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := DecodeMeasureRequest(b); err == nil && !bytes.Equal(r.Append(nil), b) {
			t.Errorf("%x decodes as %+v, which has other bytes", b, r)
		}
	})
}
