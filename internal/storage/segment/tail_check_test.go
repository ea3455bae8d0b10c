package segment

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/zeebo/xxh3"
)

// withSummedBatch returns a store with one batch in memory, as a log hands it over.
func withSummedBatch(t testing.TB, messages, size int) *Store {
	r := newRig(t, speedConfig())
	e := r.stamp(makeBatch(t, 0, messages, size))
	e.Sum = xxh3.Hash128(e.Body).Bytes()
	r.apply(e)
	return r.st
}

func TestNoFlippedBitIsServedFromMemory(t *testing.T) {
	m := withSummedBatch(t, 16, 20)
	for _, count := range []uint32{2, 16} {
		poll := func() ([]byte, error) {
			var p Plan
			var r Reply
			m.Plan(Query{From: 5, Count: count}, &p)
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

// BenchmarkAppend stamps and appends batches of 1000 messages of 1 KiB.
func BenchmarkAppend(b *testing.B) {
	r := newRig(b, speedConfig())
	body := makeBatch(b, 0, 1000, 1024)
	b.SetBytes(int64(len(body)))
	for b.Loop() {
		r.st.Append(r.stamp(body).Batch) // the same bytes again: they are not read back
		r.st.tail.markWritten(r.st.tail.end())
	}
}
