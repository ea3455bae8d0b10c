package segment

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
)

func (r *rig) read(q Query, d Decompression) (*Reply, error) {
	var p Plan
	reply := new(Reply)
	r.st.Plan(q, &p)
	p.Decompression = d
	suspect, err := p.ReadOrSuspect(reply)
	if suspect != nil {
		r.t.Fatalf("the read wants a repair: %v", err)
	}
	return reply, err
}

// Every poll returns the same bytes, whether batches are stored compressed or not, from files and from memory.
func TestCompressionIsInvisibleToPolls(t *testing.T) {
	test := func(t *testing.T) {
		plain, mixed, pool := newRig(t, smallConfig(newDisk())), newRig(t, smallConfig(newDisk())), compression.NewPool(compression.Limits{})
		for i := range 40 {
			b := makeBatch(t, plain.sent, 1+i%5, 300)
			plain.apply(plain.stamp(slices.Clone(b)))
			if i%4 > 0 {
				b = pool.Compress(b, compression.Codec(1+i%4))
			}
			mixed.apply(mixed.stamp(b))
			if err := errors.Join(plain.write(false), mixed.write(false)); err != nil {
				t.Fatal(err)
			}
		}
		if mixed.st.Bytes() > plain.st.Bytes()*2/3 {
			t.Fatalf("%d bytes are stored in %d", plain.st.Bytes(), mixed.st.Bytes())
		}
		for from := range plain.sent {
			for _, q := range []Query{{Count: 1}, {Count: 7}, {Count: 7, Lenient: true}, {Count: 99, Bytes: 1}, {Count: 99, Bytes: 2500}} {
				q.From = from
				want, _ := plain.read(q, Decompression{})
				got, err := mixed.read(q, Decompression{Pool: pool, PassThrough: compression.All})
				if err != nil || got.First != want.First || got.Last != want.Last || got.Bytes != want.Bytes || !bytes.Equal(slices.Concat(got.Chunks...), slices.Concat(want.Chunks...)) {
					t.Fatalf("%+v: offsets %d to %d, want %d to %d; %v", q, got.First, got.Last, want.First, want.Last, err)
				}
			}
		}
	}
	t.Run("plain", test)
	t.Run("encrypted", func(t *testing.T) { encrypted(t); test(t) })
}

// threeRecords is a batch of three records with null keys and values.
func threeRecords(plainSize uint32) batch.Batch {
	records := []byte("\x0c\x00\x00\x00\x01\x01\x00" + "\x0c\x00\x00\x02\x01\x01\x00" + "\x0c\x00\x00\x04\x01\x01\x00")
	c := batch.Compressed{Encoding: batch.EncodingRecords, Codec: uint8(compression.LZ4), PlainSize: plainSize, PolledSize: 600}
	return batch.NewCompressed(c, compression.LZ4.Compress(nil, records), 0, 3)
}

func TestRecordsStayCompressedForAClientThatKnowsTheCodec(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	r.apply(r.stamp(threeRecords(21)))
	r.apply(r.stamp(threeRecords(21)))
	for name, c := range map[string]struct {
		q          Query
		keep       compression.Codecs
		compressed []bool
		count      uint32
	}{
		"from the middle":         {Query{From: 1, Count: 99}, compression.All, []bool{true, true}, 5},
		"fewer than a batch":      {Query{Count: 1}, compression.All, []bool{true}, 3},
		"the first has any size":  {Query{Count: 99, Bytes: 1}, compression.All, []bool{true}, 3},
		"another codec":           {Query{Count: 99}, compression.Zstd.Only(), []bool{false, false}, 6},
		"deleted records are cut": {Query{From: 1, First: 1, Count: 99}, compression.All, []bool{false, true}, 5},
	} {
		reply, err := r.read(c.q, Decompression{PassThrough: c.keep})
		var compressed []bool
		for _, chunk := range reply.Chunks {
			compressed = append(compressed, batch.Batch(chunk).IsCompressed())
		}
		if err != nil || !slices.Equal(compressed, c.compressed) || reply.First != c.q.From || reply.Count != c.count {
			t.Errorf("%s: %d messages from offset %d, compressed %v; %v", name, reply.Count, reply.First, compressed, err)
		}
	}
}

type limitedMemory int

func (m limitedMemory) Reserve(int) int { return int(m) }

func TestDecompressionEndsWithTheMemory(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	for range 3 {
		r.apply(r.stamp((*compression.Pool)(nil).Compress(makeBatch(t, r.sent, 10, 952), compression.Zstd)))
	}
	for memory, want := range map[limitedMemory]uint32{0: 1, 12_512: 12, 1 << 20: 30} {
		if reply, err := r.read(Query{Count: 99}, Decompression{Memory: memory}); err != nil || reply.Count != want {
			t.Errorf("%d bytes of memory: %d messages, want %d; %v", memory, reply.Count, want, err)
		}
	}
}

func TestBatchThatCannotBeDecompressedFailsThePoll(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	r.apply(r.stamp(threeRecords(20)))
	if reply, err := r.read(Query{Count: 1}, Decompression{}); !errors.Is(err, errUndecodable) || reply.Count > 0 {
		t.Errorf("%d messages, %v", reply.Count, err)
	}
}
