package wire

import (
	"encoding/hex"
	"testing"

	"galgo"
)

func TestMeasureRequestBytes(t *testing.T) {
	const want = "020173" + "020174" + "01000000" + "02000000" + "010300000000000000" + "fcffffffffffffff" + "0500000000000000" + "00"
	got := MeasureRequest{galgo.NamedID("s"), galgo.NamedID("t"), []MeasureTarget{{2, galgo.FromOffset(3), -4, 5}}}.Append(nil)
	if _, err := DecodeMeasureRequest(got); err != nil || hex.EncodeToString(got) != want {
		t.Errorf("got %x, %v; want %s", got, err, want)
	}
}
