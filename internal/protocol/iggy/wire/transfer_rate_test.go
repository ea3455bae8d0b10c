package wire

import "testing"

func TestTransferRateBytes(t *testing.T) {
	if r, err := DecodeTransferRate([]byte{0, 0, 16, 0, 0, 0, 0, 0}); r != 1<<20 || err != nil {
		t.Errorf("decoded %d, %v", r, err)
	}
}
