package engine

import (
	"testing"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// The metadata of a node does not count as current before it has every op that a client was told
// of.
func TestMetadataWithoutWhatWasToldAreNotCurrent(t *testing.T) {
	w, _ := openWithTopic(t, memdisk.New(memdisk.Options{}), 1)
	e := &Engine{meta: w.engine.meta}
	e.current.Store(true)
	e.commit.Store(5)
	e.Acknowledged(uint64(vsr.MetadataGroup), 5)
	if !e.Current() {
		t.Error("what was told is here")
	}
	e.Acknowledged(uint64(vsr.MetadataGroup), 7)
	e.Acknowledged(uint64(vsr.MetadataGroup), 6)
	e.commit.Store(6)
	if e.Current() {
		t.Error("current without op 7")
	}
	e.commit.Store(7)
	if !e.Current() {
		t.Error("not current with op 7")
	}
}
