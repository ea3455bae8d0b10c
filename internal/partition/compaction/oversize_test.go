package compaction

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"galgo/internal/sys/buffer"
)

// A pass that kept one oversize batch would never get the turn for the next.
func TestPassOverOversizeBatches(t *testing.T) {
	r := newRig(t, 1, 64<<20, 1<<20)
	value := make([]byte, 5<<20)
	rand.NewChaCha8([32]byte{}).Read(value)
	r.send(keyed("a", []byte("old")))
	for _, key := range []string{"a", "b", "c"} {
		r.send(keyed(key, value))
	}
	r.seal()
	r.save()
	buffer.SetOversize(buffer.LargeSize)
	defer buffer.SetOversize(0)
	work, _ := r.m.DueCleaning(r.rule)
	m, err := r.mark(work, proceed)
	r.must(err)
	run := m.NextRun(0)
	for at, more := run.Next(); more; at, more = run.Next() {
		records, err := run.Read(r.m.Store().Scan(at))
		r.must(err)
		// The primaries of two partitions would otherwise wait for each other.
		turn := buffer.Admit(buffer.Follow, len(value), time.Minute)
		if turn == nil {
			t.Fatal("replication waits for the commit of a rewritten batch")
		}
		turn.Bind(nil)
		runtime.KeepAlive(records)
	}
}
