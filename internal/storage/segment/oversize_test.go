package segment

import (
	"errors"
	"runtime"
	"testing"

	"galgo/internal/sys/buffer"
)

// A batch that gets no turn is neither corrupt nor skipped, and no read waits for a turn that it has itself.
func TestOversizeBatchesTakeTurns(t *testing.T) {
	const size = windowMax + 1<<20
	cfg := speedConfig()
	cfg.SegmentSize, cfg.TailBytes = 2*size, -1
	r := newRig(t, cfg)
	for i := range 4 {
		r.send(1, size+i)
		r.must(r.write(true))
	}
	buffer.SetOversize(buffer.LargeSize)
	defer buffer.SetOversize(0)
	first, _ := r.st.Seek(Position{Generation: r.st.generation})
	x := r.st.Scan(first)

	other := buffer.Admit(buffer.Follow, size, 0).Make()
	found, err := x.Check(first, x.End())
	if !errors.Is(err, ErrNoMemory) {
		t.Errorf("a check without a turn gives %+v, %v", found, err)
	}
	_, err = r.read(Query{Count: 4}, Decompression{})
	if !errors.Is(err, ErrNoMemory) {
		t.Errorf("a poll without a turn gives %v", err)
	}
	runtime.KeepAlive(other)

	found, err = x.Check(first, x.End())
	if err != nil || len(found.Sums) != 2 {
		t.Errorf("a check of two batches gives %+v, %v", found, err)
	}
	for from := range uint64(4) {
		reply, err := r.read(Query{From: from, Count: 4}, Decompression{})
		if err != nil || reply.Count != 1 || reply.First != from {
			t.Fatalf("a poll from offset %d gives %d messages from %d on, %v", from, reply.Count, reply.First, err)
		}
	}
}
