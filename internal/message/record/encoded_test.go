package record

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"testing"
)

// plainReader reads fields with the standard library, to compare Scanner with.
type plainReader struct {
	*bytes.Buffer
	bad bool
}

func (r *plainReader) number(sizeMax int) int64 {
	before := r.Len()
	v, err := binary.ReadVarint(r)
	r.bad = r.bad || err != nil || before-r.Len() > sizeMax
	return v
}

func (r *plainReader) field() []byte {
	size := r.number(binary.MaxVarintLen32)
	r.bad = r.bad || size < -1 || size > int64(r.Len())
	if r.bad || size < 0 {
		return nil
	}
	return r.Next(int(size))
}

func compareScanner(t *testing.T, records []byte) (valid int) {
	const baseTime = 1000
	same := func(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
	scanner, all := NewScanner(records, baseTime), plainReader{Buffer: bytes.NewBuffer(records)}
	for ; ; valid++ {
		got, body := scanner.Next(), all.field()
		in := plainReader{Buffer: bytes.NewBuffer(body)}
		attributes, err := in.ReadByte()
		timeDelta, offsetDelta := in.number(binary.MaxVarintLen64), in.number(binary.MaxVarintLen32)
		key, value := in.field(), in.field()
		malformed := err != nil || in.bad || offsetDelta != int64(valid)
		if got.Malformed() != malformed {
			t.Fatalf("record %d of %x: malformed is %t, want %t", valid, records, got.Malformed(), malformed)
		}
		if malformed {
			return valid
		}
		if got.Size != len(body) || got.Attributes != attributes || got.Time != baseTime+timeDelta || !same(got.Key, key) ||
			!same(got.Value, value) || !bytes.Equal(got.headers.rest, in.Bytes()) || scanner.Remaining() != all.Len() {
			t.Fatalf("record %d of %x is %+v, and %d bytes remain", valid, records, got, scanner.Remaining())
		}
		skipping := NewScanner(records, baseTime)
		skipping.Skip(uint32(valid) + 1)
		if skipping.Remaining() != all.Len() {
			t.Fatalf("%d bytes remain after skipping record %d of %x, want %d", skipping.Remaining(), valid, records, all.Len())
		}
	}
}

// edgeRecords has numbers of every size, padded ones, and fields that are null and empty.
func edgeRecords() (records []byte, count int) {
	number := func(v int64) []byte { return binary.AppendVarint(nil, v) }
	field := func(b []byte) []byte { return append(number(int64(len(b))), b...) }
	null, paddedZero := number(-1), []byte{0x80, 0x80, 0x80, 0x80, 0}
	for i, r := range []struct{ time, key, value []byte }{
		{number(0), null, null},
		{number(-64), field(nil), field([]byte("v"))},
		{number(1 << 33), field([]byte("k")), field(make([]byte, 64))},
		{number(1 << 34), paddedZero, paddedZero},
		{number(math.MinInt64), null, field(nil)},
	} {
		records = append(records, field(slices.Concat([]byte{byte(i)}, r.time, number(int64(i)), r.key, r.value, number(0)))...)
		count++
	}
	return records, count
}

func TestScannerAtTheEdges(t *testing.T) {
	records, count := edgeRecords()
	valid := compareScanner(t, records)
	if valid != count {
		t.Fatalf("%d records are valid, want %d", valid, count)
	}
	for at := range records {
		compareScanner(t, records[:at])
		for _, b := range []byte{0, 1, 2, 3, 0x7f, 0x80, 0xff} {
			changed := slices.Clone(records)
			changed[at] = b
			compareScanner(t, changed)
		}
	}
}

func FuzzScanner(f *testing.F) {
	records, _ := edgeRecords()
	f.Add(records)
	f.Fuzz(func(t *testing.T, records []byte) { compareScanner(t, records) })
}
