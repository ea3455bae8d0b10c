package wire

import (
	"encoding/hex"
	"testing"

	"galgo"
)

func TestSuspectsRequestKeepsItsBytes(t *testing.T) {
	got := SuspectsRequest{galgo.NamedID("s"), galgo.NamedID("t"), []uint64{7}}.Append(nil)
	if _, err := DecodeSuspectsRequest(got); err != nil || hex.EncodeToString(got) != "020173"+"020174"+"01000000"+"0700000000000000" {
		t.Errorf("the request is %x: %v", got, err)
	}
}
