package compression

import (
	"encoding/binary"
	"math/rand/v2"
	"reflect"
	"testing"

	"galgo/internal/message/batch"
)

// kafkaBatch has a record for each value, with a header.
func kafkaBatch(codec Codec, values ...[]byte) batch.Batch {
	var plain []byte
	for i, value := range values {
		r := binary.AppendVarint(binary.AppendVarint([]byte{0}, int64(i)), int64(i))
		size := int64(len(value))
		if value == nil {
			size = -1
		}
		r = append(binary.AppendVarint(append(r, 2, 'a'+byte(i)), size), value...)
		r = append(r, 2, 2, 'h', 2, 'v')
		plain = append(binary.AppendVarint(plain, int64(len(r))), r...)
	}
	c, body := batch.Compressed{Encoding: batch.EncodingRecords, Codec: uint8(codec), PlainSize: uint32(len(plain)), Seed: 9, BaseTime: 50, Span: 2}, plain
	if codec != None {
		body = codec.Compress(nil, plain)
	}
	return batch.NewCompressed(c, body, 50_000, uint32(len(values)))
}

func TestALargeBlockHasTheMessagesOfAPoll(t *testing.T) {
	noise := make([]byte, 2*pieceSize+7)
	rand.NewChaCha8([32]byte{}).Read(noise)
	sources := []batch.Batch{textBatch(t, 5, 10), testPool().Compress(textBatch(t, 5, pieceSize), Gzip)}
	for codec := range Zstd + 1 {
		sources = append(sources, kafkaBatch(codec, noise, noise, nil, []byte{}, []byte("v")), kafkaBatch(codec, make([]byte, 3*pieceSize), noise, nil))
	}
	for i, b := range append(sources, blockOf(goldenBlock, 3), smallRecordBlock(t)) {
		b.Stamp(3, 100, 9)
		polled, _ := new(Expander).Expand(b)
		want := messagesIn(t, polled)
		want = append(want[:1], want[2:]...)
		u, err := Unpack(b, nil)
		if err != nil {
			t.Fatal(err)
		}
		block, err := u.IntoBlock(func(index uint32) bool { return index != 1 })
		if err != nil || block.ValidateStored() != nil {
			t.Fatalf("batch %d: %v", i, err)
		}
		polled, err = new(Expander).Expand(block)
		if err != nil || !reflect.DeepEqual(messagesIn(t, polled), want) || block.PolledSize() != len(polled) || int(block.Messages()) != len(want) ||
			block.MessageCount() != b.MessageCount() || block.BaseOffset() != 100 || block.BaseTimestamp() != 9 || block.PartitionID() != 3 {
			t.Errorf("batch %d becomes a block with other messages or another header: %v", i, err)
		}
	}
}

func TestALargeBlockThatChangesInMemoryIsRefused(t *testing.T) {
	b, calls := textBatch(t, 1, 10), 0
	u, _ := Unpack(b, nil)
	_, err := u.IntoBlock(func(uint32) bool {
		calls++
		if calls == 2 {
			b[len(b)-1] ^= 1
		}
		return true
	})
	if err == nil {
		t.Error("a flipped bit is stored")
	}
}
