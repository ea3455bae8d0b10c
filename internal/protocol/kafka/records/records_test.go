package records

import (
	"bytes"
	"errors"
	"hash/crc32"
	"math"
	"slices"
	"testing"

	"github.com/klauspost/compress/snappy/xerial"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/batch"
)

const testLimit = 1 << 20

// wrap has another implementation write the header.
func wrap(c Codec, count int, maxTime int64, records []byte) []byte {
	return withCRC((&kmsg.RecordBatch{
		Length: int32(49 + len(records)), PartitionLeaderEpoch: -1, Magic: 2, Attributes: int16(c), LastOffsetDelta: int32(count - 1),
		FirstTimestamp: 1000, MaxTimestamp: maxTime, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(count), Records: records,
	}).AppendTo(nil))
}

func withCRC(b []byte) []byte {
	be.PutUint32(b[atCRC:], crc32.Checksum(b[atAttributes:], castagnoli))
	return b
}

func encoded(all ...kmsg.Record) (b []byte) {
	for i, r := range all {
		r.OffsetDelta += int32(i)
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b = r.AppendTo(b)
	}
	return b
}

var odd = []kmsg.Record{
	{Key: []byte("k"), Value: []byte("v"), Headers: []kmsg.Header{{Key: "a", Value: []byte("b")}, {Key: "\xff"}, {Value: make([]byte, 510)}}},
	{Key: []byte{}, Value: []byte{}, TimestampDelta64: -1001},
	{TimestampDelta64: math.MaxInt64 - 1000},
	{TimestampDelta64: spanMax + 1},
	{TimestampDelta64: 1},
}

func store(d *Decoder, b []byte) (batch.Batch, error) {
	p, err := Parse(b)
	if err == nil {
		_, err = d.Measure(p, testLimit)
	}
	if err != nil {
		return nil, err
	}
	return d.Build(7, 5), nil
}

func show(b batch.Batch, c Codec) []byte {
	out, _ := new(Encoder).Append(nil, [][]byte{b}, Style{Codec: c})
	return out
}

func TestSameBytesComeBack(t *testing.T) {
	many := slices.Repeat(odd, 200) // several blocks of snappy
	plain := encoded(many...)
	want := wrap(None, len(many), math.MaxInt64, plain)
	b := wrap(Snappy, len(many), 0, xerial.Encode(nil, plain))
	for _, next := range []Codec{Gzip, Snappy, LZ4, Zstd, Gzip, LZ4, Zstd, None} {
		stored, err := store(new(Decoder), b)
		if err != nil || stored.ValidateProduced() != nil || !bytes.Equal(show(stored, None), want) {
			t.Fatalf("codec %d: other bytes, or %v", b[atAttributes+1], err)
		}
		b = show(stored, next)
	}
}

func TestRefusals(t *testing.T) {
	one := encoded(kmsg.Record{})
	with := func(at int, v byte) []byte { b := wrap(None, 1, 0, one); b[at] = v; return b }
	bomb := encoded(kmsg.Record{Value: make([]byte, 4*testLimit)})
	for want, batches := range map[error][][]byte{
		ErrCorrupt: {with(atBaseTime, 1)},
		ErrInvalid: {
			nil, with(atMagic, 1), bytes.Repeat(with(0, 0), 2), withCRC(with(atAttributes+1, 0x20)), withCRC(with(atProducer, 0)), withCRC(with(atLastDelta, 1)),
			wrap(5, 1, 0, one), wrap(None, 0, 0, nil), wrap(None, math.MaxInt32, 0, one), wrap(None, 1, 0, slices.Concat(one, one)),
			wrap(None, 1, 0, encoded(kmsg.Record{OffsetDelta: 1})), wrap(Gzip, 1, 0, one), wrap(Snappy, 1, 0, one), wrap(LZ4, 1, 0, one), wrap(Zstd, 1, 0, one),
		},
		ErrTooLarge: {wrap(None, 1, 0, bomb), wrap(None, 1, 0, encoded(kmsg.Record{Key: make([]byte, 95_000)}))},
	} {
		for i, b := range batches {
			if _, err := store(new(Decoder), b); !errors.Is(err, want) {
				t.Errorf("case %d of %q: %v", i, want, err)
			}
		}
	}
	for c := Gzip; c <= Zstd; c++ {
		if _, err := c.decompress(nil, c.compress(nil, bomb), testLimit); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: %v", codecNames[c], err)
		}
	}
}

func TestNoAllocationForARecord(t *testing.T) {
	in := wrap(None, 100*len(odd), 0, encoded(slices.Repeat(odd, 100)...))
	d, e, out := new(Decoder), new(Encoder), []byte(nil)
	if n := testing.AllocsPerRun(5, func() {
		stored, _ := store(d, in)
		out, _ = e.Append(out[:0], [][]byte{stored}, Style{})
	}); n > 5 {
		t.Errorf("%v allocations for 500 records", n)
	}
}

func FuzzProduced(f *testing.F) {
	plain := encoded(odd...)
	f.Add(uint8(None), uint8(len(odd)), plain)
	f.Add(uint8(None), uint8(1), wrap(None, len(odd), 0, plain))
	f.Add(uint8(Snappy), uint8(len(odd)), xerial.Encode(nil, plain))
	for c := Gzip; c <= Zstd; c++ {
		f.Add(uint8(c), uint8(len(odd)), c.compress(nil, plain))
	}
	f.Fuzz(func(t *testing.T, c, count uint8, b []byte) {
		Parse(b)
		d := new(Decoder)
		stored, err := store(d, wrap(Codec(c), int(count), 0, b))
		if err != nil {
			return
		}
		if err := stored.ValidateProduced(); err != nil || len(stored) > d.size {
			t.Fatalf("%d bytes, measured %d: %v", len(stored), d.size, err)
		}
		if again, err := store(d, show(stored, AsProduced)); err != nil || !bytes.Equal(again, stored) {
			t.Fatalf("a copy differs: %v", err)
		}
	})
}
