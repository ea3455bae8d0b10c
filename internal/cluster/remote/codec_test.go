package remote

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/partition"
)

func unhex(t testing.TB, text string) []byte {
	t.Helper()
	b, err := hex.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

const goldenRead = `06 02 01 10 07000000 0900000000000000 0a00000000000000 0b00000000000000 0c00000000000000 0d00000000000000
	0e00000000000000 0f00000000000000 1000000000000000 11000000 12000000`

func TestGoldenRead(t *testing.T) {
	r := backend.Read{
		What: backend.ReadMessages, Value: 14, After: backend.Progress{Op: 10, Generation: 11, Deleted: partition.Bound{Below: 12, Until: 13}},
		PollRequest: backend.PollRequest{Group: 9, Kind: galgo.ConsumerGroup, PassThrough: 16, Key: 7, Strategy: galgo.FromOffset(15), Below: 16, Count: 17, Bytes: 18},
	}
	want := unhex(t, goldenRead)
	if got := appendRead(nil, &r); !bytes.Equal(got, want) {
		t.Errorf("encoded as %x, want %x", got, want)
	}
	if got, err := decodeRequest(want); err != nil || !reflect.DeepEqual(got, []backend.Read{r}) {
		t.Errorf("decoded as %+v, %v; want %+v", got, err, r)
	}
}

func TestRequestsBeyondTheLimitsAreRefused(t *testing.T) {
	read := func(what backend.ReadKind, bytes int) []byte {
		return appendRead(nil, &backend.Read{What: what, PollRequest: backend.PollRequest{Bytes: bytes}})
	}
	for name, request := range map[string][]byte{
		"empty":              nil,
		"cut":                read(backend.ReadStats, 0)[1:],
		"unknown kind":       read(backend.ReadForecast+1, 0),
		"too many reads":     bytes.Repeat(read(backend.ReadStats, 0), readsMax+1),
		"two polls":          bytes.Repeat(read(backend.ReadMessages, 1), 2),
		"poll without limit": read(backend.ReadMessages, 0),
		"long poll":          read(backend.ReadMessages, pollBytesMax+1),
	} {
		if _, err := decodeRequest(request); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

const goldenStats = `02 07 04 00 05000000 0600000000000000 0700000000000000 0800000000000000 0900000000000000 0a00000000000000 0b00000000000000
	0c00000000000000 0d00000000000000 0e00000000000000 0f00000000000000 1000000000000000 1100000000000000
	1400000000000000 1500000000000000 1600000000000000 1700000000000000 1200000000000000 1300000000000000 `

var goldenResults = []struct {
	what   backend.ReadKind
	result backend.ReadResult
	body   string
}{
	{backend.ReadStats, backend.ReadResult{}, "00000000"},
	{backend.ReadOffset, backend.ReadResult{}, "00000000"},
	{backend.ReadOffset, backend.ReadResult{Found: true, Stored: 1}, "08000000 0100000000000000"},
	{backend.ReadOldest, backend.ReadResult{Oldest: partition.Bound{Below: 1, Until: 2}}, "10000000 0100000000000000 0200000000000000"},
	{
		backend.ReadConsumers, backend.ReadResult{Consumers: []partition.Consumer{{Kind: galgo.ConsumerGroup, Key: 1, Offset: 3, Held: 4, Abandoned: true}}},
		"16000000 02 01000000 0300000000000000 0400000000000000 01",
	},
	{
		backend.ReadMessages, backend.ReadResult{Code: 1, Messages: partition.Received{Count: 2, Selected: 3, First: 4, Last: 5, Earliest: 6, Batches: []byte{0xba}}},
		"25000000 01000000 02000000 03000000 0400000000000000 0500000000000000 0600000000000000 ba",
	},
	{
		backend.ReadMessages, backend.ReadResult{Messages: partition.Received{Pending: true, Earliest: 6, Batches: []byte{}}},
		"24000000 3a000000 00000000 00000000 0000000000000000 0000000000000000 0600000000000000",
	},
	{
		backend.ReadTimes, backend.ReadResult{Messages: partition.Received{Times: partition.TimeRange{From: 1, To: 2, Passed: -1, Scanned: 3}}},
		"24000000 00000000 0100000000000000 0200000000000000 ffffffffffffffff 0300000000000000",
	},
}

func TestGoldenResults(t *testing.T) {
	for _, c := range goldenResults {
		r, want := c.result, unhex(t, goldenStats+c.body)
		r.Outcome, r.Stats = backend.ReadServed, partition.Snapshot{
			Imported: true, Ranges: 1, Primary: partition.Primary{Known: true, Node: 4, View: 5}, Applied: 6, Generation: 7, FirstOffset: 8, CurrentOffset: 8, EndOffset: 9,
			SizeBytes: 10, Messages: 11, Segments: 12, Arrived: 13, CleanedBelow: 14, CleanedAt: 15, Offsets: 16, Held: 17, Purged: &partition.PurgedLog{Generation: 18, End: 19},
			Beyond: partition.Beyond{Aborted: 20, Unstable: 21}, OldestOpen: 22, AbortedBefore: 23,
		}
		if got := appendResult(nil, c.what, &r, [][]byte{r.Messages.Batches}); !bytes.Equal(got, want) {
			t.Errorf("kind %d is encoded as %x, want %x", c.what, got, want)
		}
		if got, rest, err := cutResult(want, c.what); err != nil || len(rest) > 0 || !reflect.DeepEqual(got, r) {
			t.Errorf("kind %d is decoded as %+v, %v; want %+v", c.what, got, err, r)
		}
	}
}

var goldenGap = "02 0f" + goldenStats[5:] + "30000000 0100000000000000 0200000000000000 0300000000000000 0500000000000000 0600000000000000 0400000000000000"

func TestGoldenGap(t *testing.T) {
	r, _, err := cutResult(unhex(t, goldenGap), backend.ReadOffset)
	if err != nil || r.Stats.Losses != (partition.Losses{Previous: 1, From: 2, To: 3, Thinned: 5, ThinnedAt: 6}) || r.Stored != 4 {
		t.Errorf("decoded as %+v, %v", r, err)
	}
}

var goldenShrinkage = "02 27" + goldenStats[5:] + "10000000 0700000000000000 0400000000000000"

func TestGoldenShrinkage(t *testing.T) {
	r, _, err := cutResult(unhex(t, goldenShrinkage), backend.ReadOffset)
	if err != nil || r.Stats.Shrinkage != 7 || r.Stored != 4 {
		t.Errorf("decoded as %+v, %v", r, err)
	}
}

func FuzzRequest(f *testing.F) {
	f.Add(unhex(f, goldenRead))
	f.Fuzz(func(t *testing.T, b []byte) {
		reads, err := decodeRequest(b)
		var again []byte
		for i := range reads {
			again = appendRead(again, &reads[i])
		}
		if err == nil && !bytes.Equal(again, b) {
			t.Errorf("%x is encoded again as %x", b, again)
		}
	})
}

func FuzzResult(f *testing.F) {
	f.Add(uint8(backend.ReadOffset), unhex(f, goldenGap))
	f.Add(uint8(backend.ReadOffset), unhex(f, goldenShrinkage))
	for _, c := range goldenResults {
		f.Add(uint8(c.what), unhex(f, goldenStats+c.body))
	}
	f.Fuzz(func(t *testing.T, what uint8, b []byte) {
		r, rest, err := cutResult(b, backend.ReadKind(what))
		if again := append(appendResult(nil, backend.ReadKind(what), &r, [][]byte{r.Messages.Batches}), rest...); err == nil && !bytes.Equal(again, b) {
			t.Errorf("%x is encoded again as %x", b, again)
		}
	})
}

func TestAForecastCarriesItsChangeAndItsCounts(t *testing.T) {
	want := backend.Read{What: backend.ReadForecast, PollRequest: backend.PollRequest{Group: 9}, Value: 7, Change: "the body of an op"}
	reads, err := decodeRequest(appendRead(nil, &want))
	if err != nil || len(reads) != 1 || reads[0] != want {
		t.Errorf("got %+v, %v, want %+v", reads, err, want)
	}
	sent := backend.ReadResult{Outcome: backend.ReadServed, Forecast: partition.Forecast{Limited: 1, Compacted: 2, Displaced: 3, AtMost: true}}
	got, _, err := cutResult(appendResult(nil, want.What, &sent, nil), want.What)
	if err != nil || got.Forecast != sent.Forecast {
		t.Errorf("got %+v, %v, want %+v", got.Forecast, err, sent.Forecast)
	}
}
