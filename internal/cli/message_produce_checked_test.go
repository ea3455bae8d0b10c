package cli

import (
	"reflect"
	"testing"

	"galgo"
)

func TestCheckedRecordsKeepTheStartOfAFile(t *testing.T) {
	kept := []galgo.Record{{Value: []byte("a")}, {Key: []byte{}, Value: []byte{}}, {Key: []byte("k"), Value: make([]byte, checkedChunkBytes)}, {Key: []byte("k")}}
	var c checkedRecords
	for i := range kept {
		c.keep(&kept[i])
	}
	c.keep(&galgo.Record{Value: make([]byte, checkedBytesMax)})
	c.keep(&galgo.Record{Value: []byte("small, but after one that is missing")})
	var r galgo.Record
	for i, want := range kept {
		if !c.take(&r) || !reflect.DeepEqual(r, want) {
			t.Fatalf("record %d comes back with the key %q and %d bytes", i, r.Key, len(r.Value))
		}
	}
	if c.take(&r) {
		t.Errorf("%.20q is kept beyond the limit", r.Value)
	}
}
