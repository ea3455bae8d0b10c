package compression

import (
	"math"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
)

func TestNewestTime(t *testing.T) {
	const stored = 7_000
	var far record.Writer
	far.Time(1 << 50)
	for name, c := range map[string]struct {
		messages []galgo.Message
		want     int64
	}{
		"in any order":                     {[]galgo.Message{{Timestamp: 2000}, {Timestamp: 9999}, {Timestamp: 1000}}, 9},
		"the server's, for none":           {[]galgo.Message{{Timestamp: 2000}, {}}, 7},
		"a header's":                       {[]galgo.Message{{Timestamp: 2000, UserHeaders: far.Bytes}, {Timestamp: 3000}}, 1 << 50},
		"at the end of what a frame holds": {[]galgo.Message{{Timestamp: math.MaxUint64}, {Timestamp: math.MaxUint64 - 5000}}, math.MaxUint64 / 1000},
	} {
		for i := range c.messages {
			c.messages[i].Payload = make([]byte, 1000)
		}
		plain, err := batch.Append(nil, c.messages)
		if err != nil {
			t.Fatal(err)
		}
		old, noted := testPool().Compress(plain, Zstd), testPool().Compress(plain, Zstd)
		NoteNewestTime(noted, plain)
		for _, b := range []batch.Batch{plain, old, noted} {
			b.Stamp(0, 0, stored)
		}
		got := [...]int64{NewestTime(plain), NewestTime(noted), new(Expander).NewestTime(old)}
		if got != [...]int64{c.want, c.want, c.want} || NewestTime(old) != AnyTime || noted.ValidateStored() != nil {
			t.Errorf("%s: %v, want %d; before decompression %d", name, got, c.want, NewestTime(old))
		}
	}
}
