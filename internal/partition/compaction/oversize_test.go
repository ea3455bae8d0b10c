package compaction

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/internal/sys/buffer"
)

// Each pass divides what the one before has left: first a batch, and then blocks.
func TestPassDividesOversizeBatches(t *testing.T) {
	defer buffer.SetOversize(0)
	for seed := range uint64(4) {
		r, value := newRig(t, seed, 64<<20, 1<<20), make([]byte, 5<<20)
		rand.NewChaCha8([32]byte{}).Read(value[:len(value)/4*(1+2*int(seed%2))])
		r.send(keyed("before", value[:100<<10]))
		r.send(keyed("a", value), keyed("b", value), keyed("", []byte("keyless")), keyed("c", value), keyed("d", value), keyed("e", nil))
		for _, deleted := range []string{"a", "c", "b"} {
			r.send(keyed(deleted, nil))
			r.send(keyed("newest", []byte(deleted)))
			r.seal()
			r.save()
			buffer.SetOversize(6 << 20)
			r.wait(100)
			r.must(r.pass(func() error { r.save(); return nil }))
			buffer.SetOversize(0)
			r.check()
			if slices.ContainsFunc(r.want, func(m galgo.Message) bool { return keyOf(m) == deleted && !isTombstone(m) }) {
				t.Fatalf("seed %d: the value of %s has stayed", seed, deleted)
			}
		}
	}
}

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
