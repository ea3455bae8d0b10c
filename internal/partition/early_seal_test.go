package partition

import (
	"encoding/hex"
	"testing"
)

func (r *rig) sealEarly(base uint64) { r.apply(Entry{Operation: OpSeal, Body: AppendSeal(nil, base)}) }

func TestSealGolden(t *testing.T) {
	if got := hex.EncodeToString(AppendSeal([]byte{OpSeal}, 0x0102)); got != "a40201000000000000" {
		t.Error(got)
	}
}

func TestSealActsOnce(t *testing.T) {
	d := newDisk()
	r := newRig(t, smallConfig(d))
	for range 3 {
		r.sealEarly(0)
		r.send(1, 10)
	}
	if s := r.segments(); len(s) != 2 || !s[0].Sealed || s[1].Base != 1 || s[1].Sealed {
		t.Fatalf("segments %+v, want a sealed and an open one", s)
	}
	r.must(r.save())
	r.must(r.reopen(d.PowerLoss(nil)))
	mustEqual(t, "after a start", r, r.twin())
}
