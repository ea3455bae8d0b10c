package superblock

import (
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"testing"

	"galgo/internal/storage/disk/memdisk"
)

func TestBootGolden(t *testing.T) {
	const want = "47414c474f4c494601000100000000000807060504030201"
	b := Boot{0x0102030405060708, true}.Append(nil)
	if got := hex.EncodeToString(b[:24]); got != want || len(b) != BootSize {
		t.Errorf("got %s, %d bytes", got, len(b))
	}
	if l, err := DecodeBoot(b); err != nil || l != (Boot{0x0102030405060708, true}) {
		t.Errorf("got %+v, %v", l, err)
	}
	for i := range b {
		bad := append([]byte(nil), b...)
		bad[i] ^= 0x40
		if _, err := DecodeBoot(bad); !errors.Is(err, ErrBootCorrupt) {
			t.Errorf("byte %d flipped: %v", i, err)
		}
	}
	if _, err := DecodeBoot(append(b, 0)); !errors.Is(err, ErrBootCorrupt) {
		t.Errorf("a longer file: %v", err)
	}
}

// A written boot record survives a power loss.
func TestBootIsDurable(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	if _, there, err := ReadBoot(d); there || err != nil {
		t.Errorf("an empty disk: %v, %v", there, err)
	}
	for n := range uint64(3) {
		if err := WriteBoot(d, Boot{Number: n}); err != nil {
			t.Fatal(err)
		}
		d = d.PowerLoss(rand.New(rand.NewPCG(n, 0)))
		if l, there, err := ReadBoot(d); l.Number != n || !there || err != nil {
			t.Errorf("life %d: %+v, %v, %v", n, l, there, err)
		}
	}
}
