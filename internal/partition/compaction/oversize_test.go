package compaction

import (
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"time"

	"galgo/internal/sys/buffer"
)

func TestPassRefusesToDivideAnOversizeBatch(t *testing.T) {
	r := newRig(t, 1, 64<<20, 1<<20)
	value := make([]byte, 1<<20)
	r.send(keyed("a", value), keyed("b", value))
	r.send(keyed("a", []byte("new")))
	r.seal()
	r.save()
	buffer.SetOversize(buffer.LargeSize)
	defer buffer.SetOversize(0)
	work, _ := r.m.DueCleaning(r.rule)
	m, err := r.mark(work, proceed)
	r.must(err)
	run := m.NextRun(0)
	at, _ := run.Next()
	records, err := run.Read(r.m.Store().Scan(at))
	if len(records) > 0 || err == nil || !strings.Contains(err.Error(), "33 MiB of memory") {
		t.Errorf("got %d records and %v, want a refusal", len(records), err)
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
