package archive

import (
	"bytes"
	"encoding/hex"
	"testing"
	"time"
)

var goldenManifest = Manifest{
	ID: ID{testSeries, 1}, Time: time.UnixMicro(2).UTC(), Cluster: "c", Release: "r", Encrypted: true, Index: 3,
	Streams: 4, Topics: 5, Partitions: 6, Messages: 7, Bytes: 8, Uploaded: 9,
}

func TestGoldenBytes(t *testing.T) {
	x := &Index{Time: 1, State: []byte("s"), Clients: []byte("c"), Partitions: []Partition{{
		Group: 2, ID: 3, Generation: 4, First: 5, Next: 8, Time: 9, Offsets: []StoredOffset{{2, 10, 6}},
		Segments: []Segment{{Base: 4, Edition: 11, Sealed: true, Extents: []Extent{{
			Pack: Pack{Object{12, 13}, 300}, Position: 14, Length: 40, Bytes: 20, First: 4, Next: 8, Last: BatchID{Base: 7, Length: 15, Time: 16, Checksum: 17},
		}}}},
	}}}
	for _, c := range []struct{ got, want string }{
		{testSeries.path(Packs, Object{1, 0xf}), "0000000000000abc/packs/0000000001-000000000000000f"},
		{hex.EncodeToString(x.encode()), "01" + "0173" + "0163" + "01" + "0c0dac02" + "01" + "020304050809" + "01" + "020a06" + "01" + "040b01" + "01" + "000e281408" + "070f1011"},
		{hex.EncodeToString(blockCodec{name: "n"}.append([]byte{0xff}, []byte("b"))), "ff" + "11000000" + "62" + "ebed09bac628ceaaf0c7a64b345b20a8"},
		{string(encodeDocument(marker{"0000000000000abc", true})), "galgo backup format 1\n" + `{"series":"0000000000000abc","encrypted":true}` + "\naa4f0d3948ed5a3a\n"},
		{string(encodeDocument(&goldenManifest)), "galgo backup format 1\n" +
			`{"id":"0000000000000abc-1","time":"1970-01-01T00:00:00.000002Z","cluster":"c","release":"r","encrypted":true,"index":"3",` +
			`"streams":4,"topics":5,"partitions":6,"messages":7,"bytes":8,"uploaded":9}` + "\n2731213b5b7b4702\n"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func FuzzDecodeDocument(f *testing.F) {
	document := encodeDocument(&goldenManifest)
	f.Add(document[:len(document)-len("0123456789abcdef\n")])
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, b := range [][]byte{text, appendDocumentSum(bytes.Clone(text))} {
			if err := decodeDocument(b, new(Manifest)); err != nil && !IsPermanent(err) {
				t.Fatalf("%q: the error %v would be retried", b, err)
			}
		}
	})
}

func FuzzSplitBlocks(f *testing.F) {
	codec := blockCodec{name: "n"}
	f.Add(codec.append(codec.append(nil, []byte("one")), nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		contents, err := codec.split(b, 0)
		var again []byte
		for _, content := range contents {
			again = codec.append(again, content)
		}
		if err == nil && !bytes.Equal(again, b) {
			t.Fatalf("%x encodes as %x", b, again)
		}
	})
}
