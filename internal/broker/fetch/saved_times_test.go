package fetch

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"io"
	"testing"

	"github.com/zeebo/xxh3"
)

const goldenTimes = "67616c676f746d31" + "0100000000000000" + "0200000000000000" + "0200000000000000" +
	"0300000000000000" + "0900000000000000" + "0500000000000000" + "0600000000000000" + "0700000000000000"

func TestSavedTimesBytes(t *testing.T) {
	want := savedBlock{indexedLog{1, 2, false, true, 0}, block{3, 9, timedOffset{5, 6}, 7}}
	b := encodeTimes([]savedBlock{want})
	if got, err := decodeTimes(b); err != nil || got[0] != want || hex.EncodeToString(b[:len(b)-8]) != goldenTimes {
		t.Errorf("%x decodes as %+v, %v", b, got, err)
	}
	b[60]++
	if _, err := decodeTimes(b); err == nil {
		t.Error("a corrupt timestamp is accepted")
	}
}

func FuzzSavedTimes(f *testing.F) {
	golden, _ := hex.DecodeString(goldenTimes)
	f.Add(golden)
	f.Fuzz(func(t *testing.T, b []byte) {
		b = binary.LittleEndian.AppendUint64(bytes.Clone(b), xxh3.Hash(b))
		if all, err := decodeTimes(b); err == nil && !bytes.Equal(encodeTimes(all), b) {
			t.Fatalf("%x decodes as %+v, which has other bytes", b, all)
		}
	})
}

func TestTimesAreSavedUntilAWriteSucceeds(t *testing.T) {
	var x TimeIndex
	x.add(indexedLog{}, block{to: 1})
	writes := 0
	for _, result := range []error{io.ErrShortWrite, nil, nil} {
		if err := x.Save(func(_, _ uint64) bool { return true }, func([]byte) error { writes++; return result }); err != result {
			t.Errorf("%v, want %v", err, result)
		}
	}
	if writes != 2 {
		t.Errorf("%d writes, want the failed one and its retry", writes)
	}
}
