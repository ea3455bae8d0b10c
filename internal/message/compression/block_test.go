package compression

import (
	"bytes"
	"encoding/hex"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
)

// goldenBlock is the body of a block with the messages at the offsets 100, 102 and 107.
var goldenBlock, _ = hex.DecodeString(strings.Join(strings.Fields(`
	c801 0e d00f 02
		00000000000000000000000000000000 00 00 00 01 30
		02000000000000000000000000000000 02 02 00 01 32
	0c 04 00 01
		01000000000000000000000000000000 01 01 00 01 31`), ""))

// blockOf returns a block with a body that is not compressed. It covers the offsets from 100 to 109.
func blockOf(plain []byte, messages uint32) batch.Batch {
	b := batch.NewCompressed(batch.Compressed{Encoding: batch.EncodingBlock, PlainSize: uint32(len(plain)), Messages: messages}, plain, 0, 10)
	b.Stamp(3, 100, 9)
	return b
}

func messagesIn(t testing.TB, batches []byte) (messages []galgo.Message) {
	t.Helper()
	for b := range batch.All(batches) {
		if err := b.Validate(); err != nil {
			t.Fatal(err)
		}
		messages = batch.AppendMessages(messages, b)
	}
	return messages
}

func TestBlockBytes(t *testing.T) {
	var k BlockBuilder
	var want []galgo.Message
	for i, kept := range [][]uint32{{0, 2}, {}, {1}} {
		b := textBatch(t, 3, 1)
		b.Stamp(3, uint64(100+3*i), uint64(7+i))
		k.Add(b, func(index uint32) bool { return slices.Contains(kept, index) })
		for _, index := range kept {
			want = append(want, messagesIn(t, b)[index])
		}
	}
	if !bytes.Equal(k.plain, goldenBlock) {
		t.Errorf("the body is\n%x, want\n%x", k.plain, goldenBlock)
	}
	built, err := k.Finish(3, 100, 10, 9)
	if err != nil {
		t.Fatal(err)
	}
	const fields = "49000000" + "03" + "00" + "0000" + "03000000" // plain size, encoding, codec, reserved, messages
	if got := hex.EncodeToString(blockOf(goldenBlock, 3)[batch.HeaderSize+36 : batch.CompressedHeaderSize]); got != fields {
		t.Errorf("the header ends with %s, want %s", got, fields)
	}
	for _, b := range []batch.Batch{built, blockOf(goldenBlock, 3)} {
		batches, err := new(Expander).Expand(b)
		if err != nil || b.ValidateStored() != nil || b.Messages() != 3 || b.MessageCount() != 10 || len(batches) != built.PolledSize() {
			t.Fatalf("%d messages at %d offsets in %d bytes: %v, %v", b.Messages(), b.MessageCount(), len(batches), err, b.ValidateStored())
		}
		if got := messagesIn(t, batches); !reflect.DeepEqual(got, want) {
			t.Errorf("the block has %+v, want %+v", got, want)
		}
	}
}

func TestBlockSelection(t *testing.T) {
	const one = batch.HeaderSize + batch.FrameHeaderSize + 1
	for _, c := range []struct {
		BlockSelection
		want BlockResult
	}{
		{BlockSelection{Offset: 101, Count: 9, Bytes: 9 * one}, BlockResult{2, 102, 107, false}},
		{BlockSelection{Offset: 108, Count: 9, Bytes: 9 * one}, BlockResult{}},
		{BlockSelection{Time: 8, Count: 9, Bytes: 9 * one}, BlockResult{1, 107, 107, false}},
		{BlockSelection{Count: 2, Bytes: 9 * one}, BlockResult{2, 100, 102, true}},
		{BlockSelection{Count: 9, Bytes: one}, BlockResult{1, 100, 100, true}},
		{BlockSelection{Count: 9, Bytes: one - 1}, BlockResult{More: true}},
		{BlockSelection{Count: 9, AtLeastOne: true}, BlockResult{1, 100, 100, true}},
	} {
		out, got, err := testPool().AppendBlock(nil, blockOf(goldenBlock, 3), c.BlockSelection)
		if err != nil || got != c.want || len(messagesIn(t, out)) != int(got.Messages) {
			t.Errorf("%+v selects %+v, %v; want %+v", c.BlockSelection, got, err, c.want)
		}
	}
}

func TestBlockThatChangesInMemoryIsRefused(t *testing.T) {
	for at := range goldenBlock[:27] { // the first batch header and its first message
		var k BlockBuilder
		b := textBatch(t, 1, 1)
		b.Stamp(3, 100, 7)
		k.Add(b, func(uint32) bool { return true })
		k.plain[at] ^= 2
		if _, err := k.Finish(3, 100, 10, 9); err == nil {
			t.Errorf("a flipped bit in byte %d is stored", at)
		}
	}
}

// A body is refused, or gives valid batches with ascending offsets among those that the block covers.
func FuzzBlock(f *testing.F) {
	for at := range goldenBlock {
		f.Add(goldenBlock[:at+1])
		f.Add(slices.Concat(goldenBlock[:at], []byte{0xff}, goldenBlock[at+1:]))
	}
	f.Fuzz(func(t *testing.T, plain []byte) {
		var p *Pool
		out, got, err := p.AppendBlock(nil, blockOf(plain, 0), BlockSelection{Count: math.MaxUint32, Bytes: math.MaxInt})
		offsets, offsetsErr := p.AppendOffsets(nil, blockOf(plain, 0), 0)
		if err != offsetsErr || err != nil && len(out) > 0 {
			t.Fatalf("the errors are %v and %v, with %d bytes", err, offsetsErr, len(out))
		}
		if err != nil {
			return
		}
		messages, next := messagesIn(t, out), uint64(100)
		if len(messages) != int(got.Messages) || len(messages) != len(offsets) {
			t.Fatalf("%d messages, but the result is %+v and the offsets are %v", len(messages), got, offsets)
		}
		for i, m := range messages {
			if m.Offset < next || m.Offset >= 110 || m.Offset != offsets[i] {
				t.Fatalf("message %d has offset %d, and the offsets are %v", i, m.Offset, offsets)
			}
			next = m.Offset + 1
		}
	})
}
