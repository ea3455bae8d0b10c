package superblock

import (
	"encoding/hex"
	"errors"
	"testing"
)

// The epoch follows the other fields. Epoch 0 takes no bytes, so that a release without epochs still reads the state.
func TestStateGoldenWithEpoch(t *testing.T) {
	const before = "101112131415161718191a1b1c1d1e1f" + "21" + "22" + "31323334" + "41424330" +
		"5152535455565758" + "6162636465666768" + "707172737475767778797a7b7c7d7e7f" + "9192939495969798"
	for epoch, want := range map[uint32]string{0: before, 1: before + "01000000", 0xa4a3a2a1: before + "a1a2a3a4"} {
		s := testState
		s.Epoch = epoch
		b := s.Append(nil)
		if got := hex.EncodeToString(b); got != want {
			t.Errorf("state of epoch %d\n%s, want\n%s", epoch, got, want)
		}
		if got, err := DecodeState(b); err != nil || got != s {
			t.Errorf("epoch %d: decoded %+v, %v", epoch, got, err)
		}
	}
}

// A state has one encoding, so epoch 0 must not be spelled out.
func TestStateWithInvalidEpoch(t *testing.T) {
	for _, epoch := range [][]byte{{0, 0, 0, 0}, {1}, {1, 0, 0}, {1, 0, 0, 0, 0}} {
		if s, err := DecodeState(append(testState.Append(nil), epoch...)); !errors.Is(err, ErrStateLength) {
			t.Errorf("epoch %x: decoded %+v, %v", epoch, s, err)
		}
	}
}
