package compression

import (
	"bytes"
	"encoding/hex"
	"math"
	"reflect"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
)

// recordBlockOf joins batches that follow each other from offset 100, without each second message. It returns the others too.
func recordBlockOf(t testing.TB, sources ...batch.Batch) (batch.Batch, []galgo.Message) {
	k, next := NewRecordBlockBuilder(true), uint64(100)
	var want []galgo.Message
	for i, b := range sources {
		if !b.IsBlock() {
			b.Stamp(3, next, uint64(10+i))
		}
		polled, err := new(Expander).Expand(b)
		if err != nil {
			t.Fatal(err)
		}
		for j, m := range messagesIn(t, polled) {
			if j%2 == 0 {
				want = append(want, m)
			}
		}
		u, err := Unpack(b, nil)
		if err == nil {
			err = k.Add(&u, func(index uint32) bool { return index%2 == 0 })
		}
		if err != nil {
			t.Fatal(err)
		}
		next += uint64(b.MessageCount())
	}
	block, err := k.Finish(3, 100, uint32(next-100), 99)
	if err != nil || block.ValidateStored() != nil {
		t.Fatal(err, block.ValidateStored())
	}
	return block, want
}

func smallRecordBlock(t testing.TB) batch.Batch {
	b, _ := recordBlockOf(t, kafkaBatch(None, []byte("x"), []byte("y"), nil), kafkaBatch(Gzip, []byte{}, []byte("z")))
	return b
}

func TestRecordBlockBytes(t *testing.T) {
	const golden = "8330b60d8457bcb400000000000000003200000000000000340000000000000006030000250000000400000003000000" + // the description
		"00000000030000001f000000" + // first, last, length
		"c80114a08d0602020009000000000000000602000102010900000000000000" + // the table
		"18000000026102780202680276160004040263010202680276160000060261000202680276" // the records
	got := hex.EncodeToString(smallRecordBlock(t)[batch.HeaderSize:])
	if got != golden {
		t.Errorf("got %s", got)
	}
}

func TestARecordBlockHasTheMessagesOfAPoll(t *testing.T) {
	text := bytes.Repeat([]byte("text"), 100)
	for codec := range Zstd + 1 {
		// The times of the last records are beyond what the frames of their batch hold.
		first, want := recordBlockOf(t, kafkaBatch(None, text), kafkaBatch(codec, text, text, nil, text, []byte{}, text, text), kafkaBatch(codec, text))
		second, fewer := recordBlockOf(t, first)
		for i, c := range []struct {
			block batch.Batch
			want  []galgo.Message
		}{{first, want}, {second, fewer}} {
			polled, err := new(Expander).Expand(c.block)
			if err != nil || !reflect.DeepEqual(messagesIn(t, polled), c.want) || c.block.PolledSize() != len(polled) || int(c.block.Messages()) != len(c.want) {
				t.Errorf("%v, pass %d: other messages, or another header: %v", codec, i, err)
			}
			if Codec(c.block.Codec()).AsProduced() != codec || Codec(c.block.Codec()) == None || NewestTime(c.block) != 56 {
				t.Errorf("%v, pass %d: the codec is %d, and the newest time %d", codec, i, c.block.Codec(), NewestTime(c.block))
			}
		}
	}
}

func TestARecordBlockIsExpandedWithItsTable(t *testing.T) {
	text := bytes.Repeat([]byte("text"), 100)
	block, want := recordBlockOf(t, kafkaBatch(None, text, text, text), kafkaBatch(None, text))
	sent, memory, err := AsSent(block)
	defer memory.Release()
	if err != nil || sent.ValidateStored() != nil || !isPlain(sent) || int(Shrinkage(block)) != len(sent)-len(block) {
		t.Fatal(err, sent.ValidateStored())
	}
	polled, err := new(Expander).Expand(sent)
	if err != nil || !reflect.DeepEqual(messagesIn(t, polled), want) {
		t.Errorf("it has other messages: %v", err)
	}
}

func TestARecordBlockThatChangesInMemoryIsRefused(t *testing.T) {
	for _, spoil := range []func(*RecordBlockBuilder){
		func(k *RecordBlockBuilder) { k.records[bytes.Index(k.records, []byte("value"))]++ },
		func(k *RecordBlockBuilder) { k.table[len(k.table)-1]++ },
		func(k *RecordBlockBuilder) { k.described.BaseTime++ },
	} {
		k := NewRecordBlockBuilder(true)
		u, _ := Unpack(kafkaBatch(None, []byte("value")), nil)
		err := k.Add(&u, func(uint32) bool { return true })
		if err != nil {
			t.Fatal(err)
		}
		spoil(k)
		_, err = k.Finish(0, 0, 1, 1)
		if err == nil {
			t.Error("the block is accepted")
		}
	}
}

// A body is refused, or gives valid batches with ascending offsets among those that the block covers.
func FuzzRecordBlock(f *testing.F) {
	valid := smallRecordBlock(f)
	described, _ := valid.Compressed()
	body := valid[batch.CompressedHeaderSize:]
	for at := range body {
		f.Add([]byte(body[:at+1]))
		f.Add([]byte(slices.Concat(body[:at], []byte{0xff}, body[at+1:])))
		f.Add([]byte(slices.Concat(body[:at], []byte{1}, body[at+1:])))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		b := batch.NewCompressed(described, body, 0, valid.MessageCount())
		b.Stamp(3, 100, 99)
		if b.ValidateStored() != nil {
			return
		}
		u, err := Unpack(b, nil)
		if err == nil {
			_ = NewRecordBlockBuilder(true).Add(&u, func(uint32) bool { return true }) // It must not panic.
		}
		out, _, err := (*Pool)(nil).AppendBlock(nil, b, BlockSelection{Count: math.MaxUint32, Bytes: math.MaxInt})
		if err != nil && len(out) > 0 {
			t.Fatalf("%v, with %d bytes", err, len(out))
		}
		next := uint64(100)
		for _, m := range messagesIn(t, out) {
			if m.Offset < next || m.Offset >= 100+uint64(valid.MessageCount()) {
				t.Fatalf("offset %d follows %d", m.Offset, next-1)
			}
			next = m.Offset + 1
		}
	})
}
