package objstore_test

import (
	"fmt"
	"testing"

	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
)

func TestRequestsAreCountedByKind(t *testing.T) {
	var counters objstore.Counters
	ctx, s := t.Context(), objstore.Counting(memstore.New(clock.System{}, nil), &counters)
	s.Put(ctx, "a", []byte("abc"))
	s.ReadAt(ctx, "a", 0, make([]byte, 2))
	s.Get(ctx, "missing", 9)
	s.Get(ctx, "a", 1)
	s.Delete(ctx, "a")
	var got string
	for kind, c := range counters.All() {
		got += fmt.Sprintln(kind, c.Requests.Load(), c.Errors.Load(), c.Bytes.Load())
	}
	if got != "put 1 0 3\nget 3 1 2\nlist 0 0 0\ndelete 1 0 0\n" {
		t.Error(got)
	}
}
