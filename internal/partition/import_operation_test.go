package partition

import (
	"bytes"
	"encoding/hex"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
)

var goldenImportEnd = ImportEnd{First: 1, Next: 6, Time: 3, Offsets: []StoreOffset{{Kind: galgo.ConsumerGroup, Key: 4, Offset: 5}}}

func TestImportGolden(t *testing.T) {
	got := hex.EncodeToString(goldenImportEnd.Append([]byte{OpImport, OpImported}))
	if got != "acad"+"0100000000000000"+"0600000000000000"+"0300000000000000"+"02"+"04000000"+"0500000000000000" {
		t.Error(got)
	}
	thinned := goldenImportEnd
	thinned.Thinned = 5
	body := thinned.Append(nil)
	back, err := DecodeImportEnd(body)
	if err != nil || back.Thinned != 5 || len(back.Offsets) != 1 || hex.EncodeToString(body[importEndSize:][:thinnedSize]) != "fe"+"0500000000000000" {
		t.Errorf("%x decodes to %+v, %v", body, back, err)
	}
}

func FuzzDecodeImport(f *testing.F) {
	b, err := batch.Append(nil, []galgo.Message{{Payload: []byte("m")}})
	if err != nil {
		f.Fatal(err)
	}
	batch.Batch(b).Stamp(0, 7, 8)
	f.Add(b)
	f.Add(goldenImportEnd.Append(nil))
	f.Fuzz(func(t *testing.T, body []byte) {
		if op, err := DecodeImport(OpImported, body, 0); err == nil && !bytes.Equal(op.end.Append(nil), body) {
			t.Fatalf("%x encodes as %x", body, op.end.Append(nil))
		}
		if op, err := DecodeImport(OpImport, body, 0); err == nil {
			var again []byte
			for b := range op.batches() {
				again = append(again, b...)
			}
			if !bytes.Equal(again, body) || op.Time() > importedMax {
				t.Fatalf("%x has the batches %x, up to the time %d", body, again, op.Time())
			}
		}
	})
}
