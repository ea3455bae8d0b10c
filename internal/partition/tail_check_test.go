package partition

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/zeebo/xxh3"

	"galgo"
)

// withSummedBatch returns a machine with one batch in memory, as a log hands it over.
func withSummedBatch(t testing.TB, messages, size int) *Machine {
	m := newRig(t, speedConfig()).m
	e := Entry{Op: 1, Timestamp: startTime, Operation: OpSend, Body: makeBatch(t, 0, messages, size)}
	m.Stamp(e.Body, e.Timestamp)
	e.BodySum = xxh3.Hash128(e.Body).Bytes()
	m.Apply(e)
	return m
}

func TestNoFlippedBitIsServedFromMemory(t *testing.T) {
	m := withSummedBatch(t, 16, 20)
	for _, count := range []uint32{2, 16} {
		poll := func() ([]byte, error) {
			var p Plan
			var r Reply
			m.Poll(PollRequest{Strategy: galgo.FromOffset(5), Count: count}, &p)
			err := p.Read(&r)
			return slices.Concat(r.Chunks...), err
		}
		want, err := poll()
		if err != nil {
			t.Fatal(err)
		}
		for bit := range 8 * m.tail.bytes {
			m.CorruptBatch(0, bit)
			if got, err := poll(); !errors.Is(err, ErrStale) && !bytes.Equal(got, want) {
				t.Fatalf("a poll of %d gets bit %d flipped: %v", count, bit, err)
			}
			m.CorruptBatch(0, bit)
		}
	}
}

func BenchmarkVerifyInMemory(b *testing.B) {
	m := withSummedBatch(b, 1000, 1024)
	for _, count := range []uint32{10, 1000} {
		b.Run(fmt.Sprint(count, " of 1000"), func(b *testing.B) {
			p := Plan{count: count}
			for b.Loop() {
				p.intact(m.tail.front())
			}
		})
	}
}
