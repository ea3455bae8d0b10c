package router

import (
	"bytes"
	"testing"

	"galgo/internal/backend"
)

func TestLoadBytes(t *testing.T) {
	load := backend.Load{
		Time: 1, StartTime: 2, DiskFree: 3, DiskTotal: 4, MemoryProcess: 5, MemoryAvailable: 6, MemoryTotal: 7,
		Clients: 8, MessagesIn: 9, BytesIn: 10, MessagesOut: 11, BytesOut: 12,
	}
	var want []byte
	for n := range byte(12) {
		want = append(want, n+1, 0, 0, 0, 0, 0, 0, 0)
	}
	if got := AppendLoad(nil, load); !bytes.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
	if got, ok := decodeLoad(append(want, "of a later release"...)); !ok || got != load {
		t.Errorf("got %+v, %v", got, ok)
	}
	if _, ok := decodeLoad(nil); ok {
		t.Error("the response of an earlier release counts as a load")
	}
}

func FuzzLoad(f *testing.F) {
	f.Add(AppendLoad(nil, backend.Load{Time: 1}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if load, ok := decodeLoad(b); ok && !bytes.HasPrefix(b, AppendLoad(nil, load)) {
			t.Errorf("%x decodes to %+v", b, load)
		}
	})
}
