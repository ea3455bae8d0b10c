package records

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/message/record"
)

const testLimit = 1 << 20

// wrap has another implementation write the header.
func wrap(c compression.Codec, count int, maxTime int64, records []byte) []byte {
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

// store converts a batch to frames.
func store(d *Decoder, b []byte) (batch.Batch, error) { return storeAs(d, b, compression.None, true) }

func storeWith(d *Decoder, b []byte, c compression.Codec) (batch.Batch, error) {
	return storeAs(d, b, c, false)
}

func storeAs(d *Decoder, b []byte, c compression.Codec, frames bool) (batch.Batch, error) {
	p, err := parse(b)
	if p.StoredCodec, p.Frames = c, frames; err == nil {
		_, err = d.Measure(&p, testLimit)
	}
	if err != nil {
		return nil, err
	}
	return d.Build(nil, 7, 5), nil
}

func show(b batch.Batch, c compression.Codec) []byte {
	out, _ := new(Encoder).Append(nil, [][]byte{b}, Style{Codec: c})
	return out
}

func TestSameBytesComeBack(t *testing.T) {
	many := slices.Repeat(odd, 200) // several blocks of snappy
	plain := encoded(many...)
	want := wrap(compression.None, len(many), math.MaxInt64, plain)
	b := wrap(compression.Snappy, len(many), 0, xerial.Encode(nil, plain))
	for _, next := range []compression.Codec{compression.Gzip, compression.Snappy, compression.LZ4, compression.Zstd, compression.Gzip, compression.LZ4, compression.Zstd, compression.None} {
		stored, err := store(new(Decoder), b)
		if err != nil || stored.ValidateProduced() != nil || !bytes.Equal(show(stored, compression.None), want) {
			t.Fatalf("codec %d: other bytes, or %v", b[atAttributes+1], err)
		}
		b = show(stored, next)
	}
}

// decompressed returns a stored batch as a poll does.
func decompressed(t *testing.T, b batch.Batch) batch.Batch {
	t.Helper()
	if err := b.ValidateStored(); err != nil {
		t.Fatal(err)
	}
	if !b.IsCompressed() {
		return b
	}
	out, _, err := (*compression.Pool)(nil).Append(nil, b, compression.Selection{To: b.MessageCount(), Bytes: b.PolledSize()})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestRecordsAreStoredAndFetchedAsTheyCame(t *testing.T) {
	many := slices.Repeat(odd, 200)
	plain := encoded(many...)
	for c := compression.None; c <= compression.Zstd; c++ {
		sent := plain
		if c == compression.Snappy { // galgo itself would write a bare block
			sent = xerial.Encode(nil, plain)
		} else if c != compression.None {
			sent = c.Compress(nil, plain)
		}
		stored, err := storeWith(new(Decoder), wrap(c, len(many), 0, sent), c)
		if err != nil || len(stored) != batch.CompressedHeaderSize+len(sent) {
			t.Fatalf("%v: %d bytes are stored in %d: %v", c, len(sent), len(stored), err)
		}
		if !bytes.Equal(show(stored, compression.None), wrap(c, len(many), math.MaxInt64, sent)) {
			t.Errorf("%v: a fetch returns other bytes", c)
		}
		if want, _ := store(new(Decoder), wrap(c, len(many), 0, sent)); !bytes.Equal(decompressed(t, stored), want) {
			t.Errorf("%v: a poll returns other messages than it does for the uncompressed batch", c)
		}
	}
}

func TestRecordsThatSomeClientsCannotDecompressAreCompressedAgain(t *testing.T) {
	many := slices.Repeat(odd, 200)
	plain := encoded(many...)
	for c := compression.Gzip; c <= compression.Zstd; c++ {
		sent := append(c.Compress(nil, plain[:100]), c.Compress(nil, plain[100:])...)
		if c == compression.Snappy {
			//lint:ignore SA1019 Producers have sent this superset of Snappy under its name.
			sent = s2.Encode(nil, plain)
		}
		stored, err := storeWith(new(Decoder), wrap(c, len(many), 0, sent), c)
		if err != nil || !bytes.Equal(show(stored, c), wrap(c, len(many), math.MaxInt64, c.Compress(nil, plain))) {
			t.Errorf("%v: a fetch returns other bytes than one frame: %v", c, err)
		}
	}
}

func TestUnknownAttributesDoNotReachConsumers(t *testing.T) {
	plain := encoded(kmsg.Record{Attributes: -128, Value: make([]byte, 1000)})
	stored, err := storeWith(new(Decoder), wrap(compression.LZ4, 1, 0, compression.LZ4.Compress(nil, plain)), compression.LZ4)
	if err != nil || !bytes.Equal(show(stored, compression.None), wrap(compression.None, 1, 1000, encoded(kmsg.Record{Value: make([]byte, 1000)}))) {
		t.Errorf("a fetch returns other bytes than the record without its attributes: %v", err)
	}
}

func TestRefusals(t *testing.T) {
	one := encoded(kmsg.Record{})
	with := func(at int, v byte) []byte { b := wrap(compression.None, 1, 0, one); b[at] = v; return b }
	bomb := encoded(kmsg.Record{Value: make([]byte, 4*testLimit)})
	for want, batches := range map[error][][]byte{
		ErrCorrupt: {with(atBaseTime, 1)},
		ErrInvalid: {
			nil, with(atMagic, 1), bytes.Repeat(with(0, 0), 2), withCRC(with(atAttributes+1, 0x20)), withCRC(with(atProducer, 0)), withCRC(with(atLastDelta, 1)),
			wrap(compression.None, 1, 0, slices.Concat([]byte{one[0] | 0x80, 0x80, 0x80, 0x80, 0x80, 0}, one[1:])), // Java refuses the padded length
			wrap(5, 1, 0, one), wrap(compression.None, 0, 0, nil), wrap(compression.None, math.MaxInt32, 0, one), wrap(compression.None, 1, 0, slices.Concat(one, one)),
			wrap(compression.None, 1, 0, encoded(kmsg.Record{OffsetDelta: 1})), wrap(compression.Gzip, 1, 0, one), wrap(compression.Snappy, 1, 0, one), wrap(compression.LZ4, 1, 0, one), wrap(compression.Zstd, 1, 0, one),
		},
		ErrTooLarge: {wrap(compression.None, 1, 0, bomb)},
	} {
		for i, b := range batches {
			if _, err := store(new(Decoder), b); !errors.Is(err, want) {
				t.Errorf("case %d of %q: %v", i, want, err)
			}
		}
	}
	for c := compression.Gzip; c <= compression.Zstd; c++ {
		if _, err := store(new(Decoder), wrap(c, 1, 0, c.Compress(nil, bomb))); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%v: %v", c, err)
		}
	}
}

func TestFaultOfOneRecordNamesIt(t *testing.T) {
	keyed, half := kmsg.Record{Key: []byte{}}, kmsg.Record{Key: []byte("k"), Value: make([]byte, testLimit/2)}
	for name, test := range map[string]struct {
		bounds Bounds
		last   kmsg.Record
		want   error
	}{
		"no key":        {Bounds{Keyed: true}, kmsg.Record{}, ErrInvalid},
		"offset delta":  {Bounds{}, kmsg.Record{OffsetDelta: 1}, ErrInvalid},
		"time":          {Bounds{Timed: true, Latest: 1000}, kmsg.Record{TimestampDelta64: 1}, ErrTime},
		"key":           {Bounds{}, kmsg.Record{Key: make([]byte, testLimit-1000)}, ErrTooLarge},
		"empty headers": {Bounds{}, kmsg.Record{Headers: make([]kmsg.Header, testLimit/50)}, ErrTooLarge},
	} {
		p, _ := parse(wrap(compression.None, 4, 0, encoded(keyed, half, half, test.last)))
		p.Bounds = test.bounds
		_, err := new(Decoder).Measure(&p, testLimit)
		if fault, ok := errors.AsType[*RecordError](err); !ok || fault.Index != 3 || !errors.Is(err, test.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	_, err := store(new(Decoder), wrap(compression.None, 2, 0, encoded(half, half)))
	if _, ok := errors.AsType[*RecordError](err); ok || !errors.Is(err, ErrTooLarge) {
		t.Errorf("a batch that splitting would help: %v", err)
	}
}

// The bound is that of docs/reference/kafka-records.md. By it, the default limit has space for every record that Kafka takes by default.
func TestStoredSizeIsMeasuredExactlyAndIsWithinItsDocumentedBound(t *testing.T) {
	const kafkaMax, limit = 1 << 20, 64<<20 - 1<<10
	long := kmsg.Header{Key: string(make([]byte, 256)), Value: make([]byte, 256)}
	for i, r := range []kmsg.Record{
		{}, odd[0], {Key: make([]byte, 256)}, {Key: make([]byte, kafkaMax)}, {Headers: []kmsg.Header{{Value: make([]byte, kafkaMax)}}},
		{Headers: slices.Repeat([]kmsg.Header{long}, kafkaMax/512)}, {Headers: make([]kmsg.Header, kafkaMax/2)},
	} {
		fields := len(r.Key)
		for _, h := range r.Headers {
			fields += len(h.Key) + len(h.Value)
		}
		bound := batch.HeaderSize + len(r.Value) + fields + fields/8 + 120*len(r.Headers) + 150
		body := r.AppendTo(nil)[1:]
		p, _ := parse(wrap(compression.None, 1, 0, append(binary.AppendVarint(nil, int64(len(body))), body...)))
		d := new(Decoder)
		size, err := d.Measure(&p, limit)
		if err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
		if stored := len(d.Build(nil, 7, 5)); stored != size || size+record.TimeSize > bound || bound > limit {
			t.Errorf("record %d: stored in %d bytes, measured %d, bound %d", i, stored, size, bound)
		}
	}
}

// The space that a request lends to its batches has held those of other clients.
func TestBuildLeavesNothingOfItsSpace(t *testing.T) {
	for _, frames := range []bool{false, true} {
		p, _ := parse(wrap(compression.None, len(odd), 0, encoded(odd...)))
		p.Frames = frames
		d := new(Decoder)
		size, err := d.Measure(&p, testLimit)
		if err != nil {
			t.Fatal(err)
		}
		space := bytes.Repeat([]byte{0xff}, size)
		got, want := d.Build(space[:0], 7, 5), d.Build(nil, 7, 5)
		if !bytes.Equal(got, want) || &got[0] != &space[0] || want.IsCompressed() == frames {
			t.Errorf("frames %t:\n got %x\nwant %x", frames, got, want)
		}
	}
}

func TestNoAllocationForARecord(t *testing.T) {
	in := wrap(compression.None, 100*len(odd), 0, encoded(slices.Repeat(odd, 100)...))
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
	f.Add(uint8(compression.None), uint8(len(odd)), plain)
	f.Add(uint8(compression.None), uint8(1), wrap(compression.None, len(odd), 0, plain))
	f.Add(uint8(compression.Snappy), uint8(len(odd)), xerial.Encode(nil, plain))
	for c := compression.Gzip; c <= compression.Zstd; c++ {
		f.Add(uint8(c), uint8(len(odd)), c.Compress(nil, plain))
	}
	f.Fuzz(func(t *testing.T, c, count uint8, b []byte) {
		parse(b)
		d := new(Decoder)
		stored, err := store(d, wrap(compression.Codec(c), int(count), 0, b))
		if err != nil {
			return
		}
		if err := stored.ValidateProduced(); err != nil || len(stored) > d.size {
			t.Fatalf("%d bytes, measured %d: %v", len(stored), d.size, err)
		}
		fetched, _ := new(Encoder).Append(nil, [][]byte{stored}, Style{AsProduced: true})
		if again, err := store(d, fetched); err != nil || !bytes.Equal(again, stored) {
			t.Fatalf("a copy differs: %v", err)
		}
		asRecords, err := storeWith(d, wrap(compression.Codec(c), int(count), 0, b), compression.Codec(c))
		if err != nil || !bytes.Equal(decompressed(t, asRecords), stored) {
			t.Fatalf("the batch has other messages if it is stored as it came: %v", err)
		}
	})
}

func parse(b []byte) (p Produced, err error) {
	err = p.Parse(b)
	return p, err
}
