package record

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
)

// compareUsual fails if ScanUsual accepts records of which a Scanner says something else. It returns whether ScanUsual has.
func compareUsual(t *testing.T, records []byte, count uint32) bool {
	got, ok := ScanUsual(records, count)
	if !ok {
		return false
	}
	var want Usual
	scanner := NewScanner(records, 0)
	for i := range count {
		r := scanner.Next()
		want.FramesSize += batch.FrameHeaderSize + len(r.Value) + r.MeasureHeaders()
		want.Earliest, want.Latest, want.AnyKeyless = min(want.Earliest, r.Time), max(want.Latest, r.Time), want.AnyKeyless || r.Key == nil
		if r.Malformed() || r.Attributes != 0 || i == 0 && r.Time != 0 {
			t.Fatalf("record %d of %x is accepted: %+v", i, records, r)
		}
	}
	if got != want || scanner.Remaining() > 0 {
		t.Fatalf("%x is %+v, want %+v; %d bytes remain", records, got, want, scanner.Remaining())
	}
	return true
}

// randomRecords returns valid records. If they are usual, their numbers reach the largest that have two bytes, and otherwise go beyond.
func randomRecords(rng *rand.Rand, usual bool) (records []byte, count uint32) {
	times, keys, values := []int64{0, 1, -1, 63, 64, -64, -65, 8191, -8192}, []int64{-1, 1, 63, 64, galgo.ValueMax}, []int64{0, 1, 57, 63, 64, 7900}
	if !usual {
		times, keys, values = append(times, 8192, -8193), append(keys, 0, galgo.ValueMax+1), append(values, -1, 8185, 8192)
	}
	pick := func(from []int64) int64 { return from[rng.IntN(len(from))] }
	field := func(b []byte, size int64) []byte {
		return append(binary.AppendVarint(b, size), make([]byte, max(size, 0))...)
	}
	count = uint32(pick([]int64{1, 1, 2, 3, 3, 66}))
	for i := range int64(count) {
		time := pick(times)
		if usual && i == 0 {
			time = 0
		}
		body := append(field(field(binary.AppendVarint(binary.AppendVarint([]byte{0}, time), i), pick(keys)), pick(values)), 0)
		records = append(binary.AppendVarint(records, int64(len(body))), body...)
	}
	return records, count
}

func TestScanUsualAgreesWithTheScanner(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 2000 {
		usual := round%2 == 0
		records, count := randomRecords(rng, usual)
		if !compareUsual(t, records, count) && usual {
			t.Fatalf("the usual records %x are refused", records)
		}
		compareUsual(t, records, count-1)
		compareUsual(t, records, count+1)
		compareUsual(t, records[:rng.IntN(len(records))], count)
		for _, at := range []int{rng.IntN(min(len(records), 12)), rng.IntN(len(records)), len(records) - 1} {
			bit := byte(1) << rng.IntN(8)
			records[at] ^= bit
			compareUsual(t, records, count)
			records[at] ^= bit
		}
	}
}

func FuzzScanUsual(f *testing.F) {
	edges, count := edgeRecords()
	f.Add(edges, uint32(count))
	f.Add([]byte{14, 0, 0, 0, 1, 2, 'v', 0, 16, 0, 3, 2, 2, 'k', 2, 'v', 0}, uint32(2))
	f.Add([]byte{0x96, 0, 0, 0x80, 0, 0x80, 0, 0x81, 0, 0x82, 0, 'v', 0}, uint32(1)) // with padded numbers
	f.Fuzz(func(t *testing.T, records []byte, count uint32) { compareUsual(t, records, count) })
}
