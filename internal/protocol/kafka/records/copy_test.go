package records

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/testutil/testenv"
)

const (
	copyNow          = 1_700_000_000_000_000
	deleteHorizonBit = 0x40
)

var copyTarget = Target{Partition: 3, Now: copyNow, Seed: 9, Limit: 8 << 20}

// sourceBatch completes a header. The records have their own offset deltas.
func sourceBatch(h kmsg.RecordBatch, all ...kmsg.Record) []byte {
	for _, r := range all {
		h.Records, h.LastOffsetDelta = append(h.Records, encoded(r)...), max(h.LastOffsetDelta, r.OffsetDelta)
	}
	if c := compression.Codec(h.Attributes & codecBits); len(all) == 0 {
		h.Attributes &^= codecBits
	} else if c != compression.None {
		h.Records = c.Compress(nil, h.Records)
	}
	h.Magic, h.NumRecords, h.Length = magic, int32(len(all)), int32(HeaderSize-atLeaderEpoch+len(h.Records))
	return withCRC(h.AppendTo(nil))
}

func markerAt(offset, producer int64, commit byte) []byte {
	return sourceBatch(kmsg.RecordBatch{FirstOffset: offset, ProducerID: producer, Attributes: transactionalBit | controlBit}, kmsg.Record{Key: []byte{0, 0, 0, commit}})
}

func valuesAt(size int, deltas ...int32) (all []kmsg.Record) {
	random := rand.NewChaCha8([32]byte{})
	for _, d := range deltas {
		all = append(all, kmsg.Record{OffsetDelta: d, Value: make([]byte, size)})
		random.Read(all[len(all)-1].Value)
	}
	return all
}

// wholeBatches drops a last batch that is cut off. franz-go ignores one, but fails if it has read nothing before it.
func wholeBatches(records []byte) []byte {
	end := 0
	for len(records)-end >= atLeaderEpoch {
		next := end + atLeaderEpoch + int(binary.BigEndian.Uint32(records[end+atLeaderEpoch-4:]))
		if next > len(records) {
			break
		}
		end = next
	}
	return records[:end]
}

// consumed returns what franz-go's consumer makes of a response, and its next offset.
func consumed(t testing.TB, records []byte, aborted []source.Aborted, from uint64) (all []string, next uint64) {
	p := kmsg.FetchResponseTopicPartition{RecordBatches: wholeBatches(records)}
	for _, a := range slices.SortedFunc(slices.Values(aborted), func(a, b source.Aborted) int { return int(a.First - b.First) }) {
		p.AbortedTransactions = append(p.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: a.Producer, FirstOffset: a.First})
	}
	got, end := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: int64(from), IsolationLevel: kgo.ReadCommitted()}, &p, decompressor, nil)
	if got.Err != nil {
		t.Fatal(got.Err)
	}
	for _, r := range got.Records {
		all = append(all, fmt.Sprintf("%d at %d: %#v %#v %#v", r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value, append([]kgo.RecordHeader{}, r.Headers...)))
	}
	return all, uint64(end)
}

var decompressor = kgo.DefaultDecompressor()

// copied checks that a partition and its cleaner accept each run, and returns the copy as a fetch would.
func copied(t testing.TB, c *Copier, records []byte, aborted []source.Aborted, to Target) (runs []Run, fetched []byte, _ error) {
	var expander compression.Expander
	for c.Reset(records, aborted, to); ; {
		run, err := c.Next()
		if len(run.Batches) == 0 {
			return runs, fetched, err
		}
		if _, invalid := partition.DecodeImport(partition.OpImport, run.Batches, to.Partition); invalid != nil || err != nil {
			t.Fatal(invalid, err)
		}
		for b := range batch.All(run.Batches) {
			plain, err := expander.Expand(b)
			if err = errors.Join(err, b.ValidateStored()); err != nil || b.BaseOffset() != to.Next || b.BaseTimestamp() <= to.Time || b.IsGap() || len(b) > to.Limit {
				t.Fatalf("the batch at %d with the time %d follows %+v: %v", b.BaseOffset(), b.BaseTimestamp(), to, err)
			}
			if to.Next, to.Time = to.Next+uint64(b.MessageCount()), b.BaseTimestamp(); b.Messages() == 0 {
				continue
			}
			if all := batch.AppendMessages(nil, plain); len(all) != int(b.Messages()) || all[len(all)-1].Offset != to.Next-1 || batch.Batch(plain).Validate() != nil {
				t.Fatalf("the batch at %d does not have %d valid messages up to its end", b.BaseOffset(), b.Messages())
			}
			if !b.IsBlock() && to.Seed%2 == 1 {
				plain = b
			}
			fetched, _ = new(Encoder).Append(fetched, [][]byte{plain}, Style{Base: int64(to.EpochBase)})
		}
		if runs = append(runs, run); run.Next != to.Next || run.Time != to.Time {
			t.Fatalf("the run ends at %d and %d, and its batches at %+v", run.Next, run.Time, to)
		}
	}
}

// randomResponse returns a compacted log with transactions, and an offset within its first batch.
func randomResponse(r *rand.Rand, offset int64) (records []byte, aborted []source.Aborted, from uint64) {
	open, epoch := map[int64]int64{}, int32(0)
	end := func(producer int64) {
		if first, ok := open[producer]; ok {
			commit := byte(r.IntN(2))
			if commit == 0 {
				aborted = append(aborted, source.Aborted{Producer: producer, First: first})
			}
			records, offset = append(records, markerAt(offset, producer, commit)...), offset+1
			delete(open, producer)
		}
	}
	times := []int64{-1, 0, 1, 1000, copyNow / 1000, copyNow / 500, timeMax + 1}
	for i := range 1 + r.IntN(12) {
		h := kmsg.RecordBatch{
			FirstOffset: offset + []int64{0, 0, 0, 1, 5, math.MaxUint32 - 2, 1e10}[r.IntN(7)], LastOffsetDelta: r.Int32N(6), PartitionLeaderEpoch: epoch, ProducerID: r.Int64N(4) - 1,
			Attributes: int16(r.IntN(5)) | []int16{0, 0, appendTimeBit, deleteHorizonBit}[r.IntN(4)], FirstTimestamp: times[r.IntN(len(times))], MaxTimestamp: times[r.IntN(len(times))],
		}
		if _, begun := open[h.ProducerID]; h.ProducerID >= 0 && r.IntN(4) > 0 {
			if h.Attributes |= transactionalBit; !begun {
				open[h.ProducerID] = h.FirstOffset
			}
		}
		var all []kmsg.Record
		for delta, thinned := int32(0), r.IntN(2) == 0; delta <= h.LastOffsetDelta; delta++ {
			if one := odd[r.IntN(len(odd))]; !thinned || r.IntN(2) == 0 {
				one.OffsetDelta = delta
				all = append(all, one)
			}
		}
		if i == 0 {
			from = uint64(max(offset, h.FirstOffset+int64(h.LastOffsetDelta)-r.Int64N(9)))
		}
		records, offset, epoch = append(records, sourceBatch(h, all...)...), h.FirstOffset+int64(h.LastOffsetDelta)+1, epoch+r.Int32N(5)/4
		end(r.Int64N(4))
	}
	for producer := range int64(3) {
		end(producer)
	}
	return records[:len(records)-r.IntN(2)*r.IntN(min(len(records), 200))], aborted, from
}

// checkReadersAgree compares a response with its copy, and returns the number of records.
func checkReadersAgree(t *testing.T, records []byte, aborted []source.Aborted, fetched []byte, from uint64) (n int) {
	var there, here Reader
	there.Reset(records, aborted, from, copyTarget.Limit)
	for here.Reset(fetched, nil, from, math.MaxInt32); ; n++ {
		a, _ := there.Next()
		b, err := here.Next()
		if err != nil || b != nil && (a == nil || a.Offset != b.Offset || a.Difference(b) != "") {
			t.Fatalf("the copy has %+v, want %+v: %v", b, a, err)
		}
		if b == nil {
			return n
		}
	}
}

func TestCopyReadsAsItsSource(t *testing.T) {
	var c Copier
	for round := range uint64(500) {
		r, to := rand.New(rand.NewPCG(testenv.Seed(), round)), copyTarget
		to.EpochBase, to.Seed = r.Uint64N(2)*1e12, round
		records, aborted, from := randomResponse(r, int64(to.EpochBase))
		to.Next = from - to.EpochBase
		runs, fetched, err := copied(t, &c, records, aborted, to)
		want, next := consumed(t, records, aborted, from)
		if got, _ := consumed(t, fetched, nil, 0); err != nil || !slices.Equal(got, want) {
			t.Fatalf("round %d: %v: got\n%.150q, want\n%.150q", round, err, got, want)
		}
		if len(runs) > 0 {
			to.Next = runs[len(runs)-1].Next
		}
		if n := checkReadersAgree(t, records, aborted, fetched, from); to.EpochBase+to.Next != next || n != len(want) {
			t.Fatalf("round %d: %d records up to %d, want %d up to %d", round, n, to.EpochBase+to.Next, len(want), next)
		}
	}
}

func TestCopyShapes(t *testing.T) {
	type header = kmsg.RecordBatch
	at := func(offset, time int64) []byte {
		return sourceBatch(header{FirstOffset: offset, FirstTimestamp: time}, valuesAt(1, 0, 1)...)
	}
	inTransaction := func(offset int64) []byte {
		return sourceBatch(header{FirstOffset: offset, ProducerID: 7, Attributes: transactionalBit}, valuesAt(1, 0)...)
	}
	for name, test := range map[string]struct {
		next    uint64
		batches [][]byte
		want    string // for each batch: messages/offsets@stamp
	}{
		"times":         {0, [][]byte{at(0, 0), at(2, 5), at(4, 5), at(6, 2), at(8, math.MaxInt64)}, "2/2@1 2/2@5000 2/2@5001 2/2@5002 2/2@9000 epoch 0;"},
		"no time":       {0, [][]byte{at(0, -1)}, "2/2@9000 epoch 0;"},
		"append time":   {0, [][]byte{sourceBatch(header{Attributes: appendTimeBit, MaxTimestamp: 4}, valuesAt(1, 0)...)}, "1/1@4000 epoch 0;"},
		"transactions":  {0, [][]byte{inTransaction(0), markerAt(1, 7, 0), inTransaction(2), markerAt(3, 7, 1)}, "0/2@1 1/1@2 0/1@3 epoch 0;"},
		"below the end": {3, [][]byte{at(0, 0), at(2, 0)}, "1/1@1 epoch 0;"},
		"old hole":      {2, [][]byte{sourceBatch(header{}, valuesAt(1, 0, 2)...)}, "1/1@1 epoch 0;"},
		"hole before":   {0, [][]byte{at(1, 0)}, "0/1@1 2/2@2 holes epoch 0;"},
		"holes within":  {0, [][]byte{sourceBatch(header{LastOffsetDelta: 5}, valuesAt(1, 1, 3)...)}, "2/4@1 0/2@2 holes epoch 0;"},
		"empty":         {0, [][]byte{sourceBatch(header{LastOffsetDelta: 5})}, "0/6@1 holes epoch 0;"},
		"galgo's end":   {0, [][]byte{new(Encoder).AppendControl(nil, 9, 5)}, "0/10@1 holes epoch -1;"},
		"epochs":        {0, [][]byte{markerAt(0, 1, 1), sourceBatch(header{FirstOffset: 2, PartitionLeaderEpoch: 4}, valuesAt(1, 0)...)}, "0/1@1 epoch 0;0/1@2 1/1@3 holes epoch 4;"},
		"large":         {0, [][]byte{at(0, 0), sourceBatch(header{FirstOffset: 3}, valuesAt(runBytes, 0)...), at(4, 0)}, "2/2@1 epoch 0;0/1@2 holes epoch 0;1/1@3 epoch 0;2/2@4 epoch 0;"},
		"large block":   {0, [][]byte{sourceBatch(header{LastOffsetDelta: 1}, valuesAt(runBytes, 0)...)}, "1/1@1 epoch 0;0/1@2 holes epoch 0;"},
	} {
		runs, _, err := copied(t, new(Copier), bytes.Join(test.batches, nil), []source.Aborted{{Producer: 7}}, Target{Next: test.next, Now: 9000, Limit: 2 * runBytes})
		got := ""
		for _, run := range runs {
			for b := range batch.All(run.Batches) {
				got += fmt.Sprintf("%d/%d@%d ", b.Messages(), b.MessageCount(), b.BaseTimestamp())
			}
			got += fmt.Sprintf("%sepoch %d;", map[bool]string{true: "holes "}[run.Holes], run.Epoch)
		}
		if err != nil || got != test.want {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, test.want)
		}
	}
	run := Skip(Target{Partition: 1, Next: 5, Time: 7}, 1e10)
	if _, err := partition.DecodeImport(partition.OpImport, run.Batches, 1); err != nil || run.Next != 1e10 || run.Time != 10 {
		t.Errorf("a skip ends at %d and %d: %v", run.Next, run.Time, err)
	}
}

func TestCopyRefusesAfterTheGoodBatches(t *testing.T) {
	at := func(offset int64, size int, deltas ...int32) []byte {
		return sourceBatch(kmsg.RecordBatch{FirstOffset: offset, LastOffsetDelta: 2}, valuesAt(size, deltas...)...)
	}
	flipped := at(5, 9, 0)
	flipped[len(flipped)-3]++
	for text, test := range map[string]struct {
		batch []byte
		want  error
	}{
		"format v1":    {(&kmsg.MessageV1{Offset: 5, MessageSize: 22, Magic: 1}).AppendTo(nil), ErrInvalid},
		"checksum":     {flipped, ErrCorrupt},
		"not between":  {at(2, 1, 0, 1, 2), ErrInvalid},
		"too far away": {at(1<<50, 1, 0), ErrInvalid},
		"offset delta": {at(5, 1, 1, 1), ErrInvalid},
		"at offset 5":  {at(5, 1000, 0), ErrTooLarge},
	} {
		runs, _, err := copied(t, new(Copier), append(at(0, 1, 0, 1, 2), test.batch...), nil, Target{Limit: 1000})
		if len(runs) != 1 || runs[0].Next != 3 || runs[0].Holes || !errors.Is(err, test.want) || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: %d runs, and %v", text, len(runs), err)
		}
	}
}

// usualResponse has 50 batches of 100 records, with the given distance between their offsets.
func usualResponse(attributes int16, step int32) (records []byte) {
	all := valuesAt(40, make([]int32, 100)...)
	for i := range all {
		all[i].OffsetDelta, all[i].Key, all[i].Value = int32(i)*step, []byte("key"), bytes.Repeat(all[i].Value, 4)
	}
	for i := range 50 {
		records = append(records, sourceBatch(kmsg.RecordBatch{FirstOffset: int64(i * 100 * int(step)), Attributes: attributes, FirstTimestamp: 1, MaxTimestamp: 1}, all...)...)
	}
	return records
}

func TestCopyKeepsBytesAndAllocatesOnce(t *testing.T) {
	var c Copier
	for codec := range compression.Zstd + 1 {
		records := usualResponse(int16(codec), 1)
		if _, fetched, _ := copied(t, &c, records, nil, copyTarget); len(fetched) != len(records) || !bytes.HasPrefix(fetched[HeaderSize:], records[HeaderSize:sizeOfFirst(records)]) {
			t.Errorf("%v: the records were encoded again", codec)
		}
	}
	records := usualResponse(0, 1)
	if n := testing.AllocsPerRun(3, func() { c.Reset(records, nil, copyTarget); c.Next() }); n != 1 {
		t.Errorf("%v allocations for a run, want 1", n)
	}
}

func FuzzCopy(f *testing.F) {
	for seed := range uint64(8) {
		records, _, from := randomResponse(rand.New(rand.NewPCG(seed, 0)), 0)
		f.Add(records, uint8(from))
	}
	var c Copier
	f.Fuzz(func(t *testing.T, records []byte, from uint8) {
		records = slices.Clone(records)
		for rest := records; sizeOfFirst(rest) >= HeaderSize; {
			rest = rest[len(withCRC(rest[:sizeOfFirst(rest)])):]
		}
		to, aborted := copyTarget, []source.Aborted{{Producer: 1, First: 2}}
		to.Next = uint64(from)
		_, fetched, err := copied(t, &c, records, aborted, to)
		if err != nil && !errors.Is(err, ErrInvalid) && !errors.Is(err, ErrTooLarge) {
			t.Fatal(err)
		}
		checkReadersAgree(t, records, aborted, fetched, to.Next)
	})
}

func BenchmarkCopy(b *testing.B) {
	run := func(name string, records []byte) {
		b.Run(name, func(b *testing.B) {
			var c Copier
			b.SetBytes(int64(len(records)))
			for b.ReportAllocs(); b.Loop(); {
				c.Reset(records, nil, copyTarget)
				for run, _ := c.Next(); len(run.Batches) > 0; {
					run, _ = c.Next()
				}
			}
		})
	}
	run("plain", usualResponse(0, 1))
	run("lz4", usualResponse(int16(compression.LZ4), 1))
	run("zstd", usualResponse(int16(compression.Zstd), 1))
	run("append time", usualResponse(appendTimeBit, 1))
	run("holes", usualResponse(0, 2))
}

func TestDifferenceOfHeaders(t *testing.T) {
	const nulls = "\x01\x01" // key and value
	one := Fetched{fields: []byte(nulls + "\x02\x02h\x00")}
	for headers, want := range map[string]string{"\x82\x00\x02h\x80\x00": "", "\x02\x02h\x01": "headers", "\x02\x02i\x00": "headers", "\x00": "headers", "\x02\x02": "headers"} {
		if got := one.Difference(&Fetched{fields: []byte(nulls + headers)}); got != want {
			t.Errorf("%q: got %q, want %q", headers, got, want)
		}
	}
}
