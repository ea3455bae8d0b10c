package batch

import (
	"bytes"
	"errors"
	"testing"

	"galgo/internal/message/codec/codectest"
)

// FuzzBatch validates any bytes as a batch, and takes apart what is valid.
func FuzzBatch(f *testing.F) {
	batch := sampleBatch(f)
	f.Add([]byte(batch), uint16(0), uint16(1))
	f.Add([]byte(batch[:len(batch)-1]), uint16(1), uint16(1))
	f.Add(append(bytes.Clone(batch), batch...), uint16(0), uint16(2))
	f.Fuzz(func(t *testing.T, data []byte, from, to uint16) {
		b := Batch(bytes.Clone(data))
		if len(b) >= HeaderSize {
			b.repair()
		}
		checkAnyBatch(t, b, uint32(from), uint32(to))
	})
}

// repair sets length and checksums, so that the fuzzer gets past them.
func (b Batch) repair() {
	le.PutUint64(b[offBatchLength:], uint64(len(b)))
	if b.ValidateLayout() != nil {
		return
	}
	for it := b.Frames(); it.Next(); {
		le.PutUint64(it.Frame(), frameSum(it.Frame()))
	}
	le.PutUint64(b[offBatchChecksum:], b.checksum())
}

func checkAnyBatch(t *testing.T, b Batch, from, to uint32) {
	if err := b.Validate(); err != nil {
		if !errors.Is(err, ErrCorrupt) || err.Error() == "" {
			t.Fatalf("error of the wrong kind: %v", err)
		}
		return
	}
	messages := AppendMessages(nil, b)
	if uint64(len(messages)) != uint64(b.MessageCount()) {
		t.Fatalf("%d messages, want %d", len(messages), b.MessageCount())
	}
	if first, rest, err := Split(b); err != nil || len(rest) != 0 || !bytes.Equal(first, b) {
		t.Fatalf("split: %v", err)
	}
	b.Stamp(1, 2, 3)
	if err := b.Validate(); err != nil {
		t.Fatalf("stamped: %v", err)
	}
	from %= b.MessageCount()
	to = from + 1 + to%(b.MessageCount()-from)
	header := make([]byte, HeaderSize)
	sliced := Batch(append(header, b.Slice(from, to, header)...))
	if err := sliced.Validate(); err != nil {
		t.Fatalf("slice %d..%d: %v", from, to, err)
	}
}

func TestFuzzTargetsReachEveryDecoder(t *testing.T) { codectest.FuzzedDecoders(t, 1) }
