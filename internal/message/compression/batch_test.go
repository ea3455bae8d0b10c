package compression

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"sync"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/testutil/testenv"
)

func textBatch(t testing.TB, count, size int) batch.Batch {
	messages := make([]galgo.Message, count)
	for i := range messages {
		messages[i] = galgo.Message{ID: galgo.MessageID{byte(i)}, Payload: fmt.Appendf(nil, "%0*d", size, i), Timestamp: uint64(1000 + i)}
	}
	b, err := batch.Append(nil, messages)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func testPool() *Pool {
	return NewPool(Limits{Wait: func(string) func() { return func() {} }, Charge: func(int64) {}})
}

func stamped(time uint64, batches ...batch.Batch) {
	for _, b := range batches {
		b.Stamp(3, 100, time)
	}
}

func TestEveryRangeIsTheSliceOfTheUncompressedBatch(t *testing.T) {
	for c := Gzip; c <= Zstd; c++ {
		plain, p := textBatch(t, 6, 200), testPool()
		stored := p.Compress(plain, c)
		stamped(7, plain, stored)
		if err := stored.ValidateStored(); err != nil || stored.Validate() == nil || stored.PolledSize() != len(plain) {
			t.Fatalf("%v: the batch is invalid (%v), passes for a client's, or has the polled size %d", c, err, stored.PolledSize())
		}
		for from := range uint32(6) {
			for to := from + 1; to <= 6; to++ {
				want := make([]byte, batch.HeaderSize)
				want = append(want, plain.Slice(from, to, want)...)
				for _, s := range []Selection{{From: from, To: to, Bytes: math.MaxInt}, {From: from, To: 6, Bytes: len(want)}} {
					if got, n, err := p.Append([]byte("x"), stored, s); err != nil || n != to-from || !bytes.Equal(got[1:], want) {
						t.Fatalf("%v, %+v: %d messages, want %d; %v", c, s, n, to-from, err)
					}
				}
			}
		}
		for atLeastOne, want := range map[bool]uint32{false: 0, true: 1} {
			if got, n, _ := p.Append(nil, stored, Selection{To: 6, Bytes: 1, AtLeastOne: atLeastOne}); n != want || n == 0 && len(got) > 0 {
				t.Errorf("%v: %d messages in %d bytes without room, want %d", c, n, len(got), want)
			}
		}
	}
}

func TestRandomPayloadsStayUncompressed(t *testing.T) {
	payload := make([]byte, 4096)
	rand.NewChaCha8([32]byte{}).Read(payload)
	b, _ := batch.Append(nil, []galgo.Message{{Payload: payload}})
	if testPool().Compress(b, Zstd).IsCompressed() {
		t.Error("the batch is compressed")
	}
}

func TestEveryFlippedBitIsDetected(t *testing.T) {
	b := testPool().Compress(textBatch(t, 3, 300), LZ4)
	for bit := range 8 * len(b) {
		b[bit/8] ^= 1 << (bit % 8)
		if b.ValidateStored() == nil {
			t.Fatalf("bit %d of byte %d", bit%8, bit/8)
		}
		b[bit/8] ^= 1 << (bit % 8)
	}
}

func TestSmallPollsDecompressABatchOnce(t *testing.T) {
	p := testPool()
	stored := p.Compress(textBatch(t, 10, 200), Zstd)
	poll := func(group uint64) error {
		_, _, err := p.Append(nil, stored, Selection{Group: group, From: 1, To: 2, Bytes: math.MaxInt})
		return err
	}
	if err := poll(1); err != nil {
		t.Fatal(err)
	}
	clear(stored[batch.CompressedHeaderSize:]) // Only the cache can serve the batch now.
	if poll(1) != nil || poll(2) == nil {
		t.Error("the cache lacks the batch, or serves it to another partition")
	}
	p.cache.recent.Front().Value.(*cacheEntry).body.bytes[300] ^= 1
	if poll(1) == nil {
		t.Error("the cache serves bytes that have changed in memory")
	}
}

func TestSmallPollsOfALargeBatchDecompressItFewTimes(t *testing.T) {
	testenv.Long(t)
	const count, size = 600, 20_000 // three times entryBytesMax
	plain := textBatch(t, count, size)
	var records []byte
	for i := range int64(count) {
		r := append(binary.AppendVarint([]byte{0, 0}, i), 1) // It has no key.
		r = append(fmt.Appendf(binary.AppendVarint(r, size), "%0*d", size, i), 0)
		records = append(binary.AppendVarint(records, int64(len(r))), r...)
	}
	ofRecords := batch.NewCompressed(batch.Compressed{Encoding: batch.EncodingRecords, Codec: uint8(Zstd), PlainSize: uint32(len(records))}, Zstd.Compress(nil, records), 0, count)
	ofFrames := testPool().Compress(plain, Zstd)
	stamped(7, plain, ofFrames, ofRecords)
	var k BlockBuilder
	k.Add(plain, func(i uint32) bool { return i%50 != 7 })
	block, err := k.Finish(3, 100, count, 7)
	if err != nil {
		t.Fatal(err)
	}
	for name, b := range map[string]batch.Batch{"frames": ofFrames, "records": ofRecords, "block": block} {
		whole, _ := new(Expander).Expand(b)
		want, decompressions := messagesIn(t, whole), 0
		p := NewPool(Limits{Charge: func(n int64) { decompressions += int(min(max(n, 0), 1)) }})
		for len(want) > 0 {
			var polled []byte
			if from := uint32(want[0].Offset - 100); b.IsBlock() {
				polled, _, err = p.AppendBlock(nil, b, BlockSelection{Offset: want[0].Offset, Count: 7, Bytes: math.MaxInt})
			} else {
				polled, _, err = p.Append(nil, b, Selection{From: from, To: min(from+7, count), Bytes: math.MaxInt})
			}
			n := min(7, len(want))
			if err != nil || !reflect.DeepEqual(messagesIn(t, polled), want[:n]) {
				t.Fatalf("%s: the poll at offset %d has other messages: %v", name, want[0].Offset, err)
			}
			want = want[n:]
		}
		if decompressions > 4 {
			t.Errorf("%s: %d decompressions", name, decompressions)
		}
	}
}

func TestLargeBatchIsChargedWhileItIsDecompressed(t *testing.T) {
	stored := testPool().Compress(textBatch(t, 6, 900_000), LZ4)
	var charges []int64
	_, _, err := NewPool(Limits{Charge: func(n int64) { charges = append(charges, n) }}).Append(nil, stored, Selection{To: 6, Bytes: math.MaxInt})
	if err != nil || len(charges) != 2 || charges[0] < 6*900_000 || charges[0]+charges[1] != 0 {
		t.Errorf("the charges are %v; %v", charges, err)
	}
}

func TestCacheIsBounded(t *testing.T) {
	p, plain := testPool(), textBatch(t, 2, 900_000)
	var polls sync.WaitGroup
	for i := range uint64(24) {
		polls.Go(func() {
			stored := p.Compress(plain, Snappy)
			stamped(i+1, stored)
			if _, _, err := p.Append(nil, stored, Selection{To: 1, AtLeastOne: true}); err != nil {
				t.Error(err)
			}
		})
	}
	polls.Wait()
	if c := &p.cache; p.Cached() > cacheBytesMax || p.Cached() < cacheBytesMax/2 || len(c.entries) != c.recent.Len() {
		t.Errorf("%d bytes in %d entries, of which the map has %d", p.Cached(), c.recent.Len(), len(c.entries))
	}
}

// goldenRecords has two records. The first has a key and a header. The
// second has a null value, and a timestamp that no frame of the batch can hold.
const goldenRecords = "\x18\x00\x00\x00\x02k\x02v\x02\x02a\x02b" + "\x14\x00\x80\xc8\xaf\xa0\x25\x02\x01\x01\x00"

// Stored batches must yield the same messages in every later release.
func TestGoldenBytes(t *testing.T) {
	const oneLiteral = "\x18\x5c" // the start of a snappy block
	stored := batch.NewCompressed(batch.Compressed{
		Encoding: batch.EncodingRecords, Codec: uint8(Snappy), PlainSize: 24, PolledSize: 500, Seed: 0x1122334455667788, BaseTime: 1000, MaxTime: 5_000_001_000, Span: 9,
	}, []byte(oneLiteral+goldenRecords), 1000*1000, 2)
	stamped(7, stored)
	polled, _, err := testPool().Append(nil, stored, Selection{To: 2, Bytes: math.MaxInt})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		got  []byte
		want string
	}{
		"stored": {stored, "03000000000000006400000000000000070000000000000040420f00000000004a010000000000000a4b08d0bc496bfd02000000 " +
			"8ec8150894aa8c018877665544332211e803000000000000e8f5052a01000000f4010000180000000202000009000000185c18000000026b0276020261026214" +
			"0080c8afa02502010100"},
		"polled": {polled, "03000000000000006400000000000000070000000000000040420f0000000000b20100000000000051beac217c1e81b002000000 " +
			"ea218245c600e03d010000006b666b02887766554433221100000000000000002000000001000000000000000000000076020100000061020100000062020900" +
			"000067616c676f2e6b657902010000006b3db7155ac002182f020000006b666b0288776655443322110100000028230000310000000000000000000000000000" +
			"00020a00000067616c676f2e6e756c6c030100000001020a00000067616c676f2e74696d650708000000e8f5052a01000000"},
	} {
		if got := hex.EncodeToString(c.got[:52]) + " " + hex.EncodeToString(c.got[batch.HeaderSize:]); got != c.want {
			t.Errorf("%s: without the reserved bytes of the header:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

func FuzzAppend(f *testing.F) {
	f.Add([]byte(goldenRecords), false, uint8(0))
	f.Add([]byte(textBatch(f, 2, 10)[batch.HeaderSize:]), true, uint8(1))
	f.Fuzz(func(t *testing.T, plain []byte, frames bool, from uint8) {
		c := batch.Compressed{Encoding: batch.EncodingRecords, Codec: uint8(Snappy), PlainSize: uint32(len(plain))}
		if frames {
			c.Encoding = batch.EncodingFrames
		}
		b := batch.NewCompressed(c, Snappy.Compress(nil, plain), 0, 2)
		out, _, err := (*Pool)(nil).Append(nil, b, Selection{From: uint32(from % 2), To: 2, Bytes: math.MaxInt})
		if err == nil && batch.Batch(out).ValidateLayout() != nil {
			t.Errorf("the result is no batch: %v", batch.Batch(out).ValidateLayout())
		}
	})
}
