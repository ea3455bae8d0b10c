package metadata

import (
	"errors"
	"testing"
)

func TestCreatedOp(t *testing.T) {
	r := newRig(t)
	r.createStream("old")
	r.createTopic(0, "old", 1)
	raised := r.raise().m.View().Op()
	r.createStream("new")
	r.createTopic(1, "new", 1)
	for _, source := range []string{"log", "snapshot"} {
		for i, want := range [][2]uint64{{0, 0}, {raised + 1, raised + 2}} {
			stream, _ := r.m.View().Stream(id(uint32(i)))
			topic, _ := r.m.View().Topic(id(uint32(i)), id(0))
			if got := [2]uint64{stream.CreatedOp, topic.CreatedOp}; got != want {
				t.Errorf("from the %s, stream %s and its topic were created at ops %d, want %d", source, stream.Name, got, want)
			}
		}
		r.reopen()
	}

	v := r.m.View()
	stream, _ := v.Stream(id(1))
	stream.CreatedOp = v.Op() + 1
	if _, err := Decode(v.EncodeState(), v.EncodeClients()); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a stream from a future op decodes with %v", err)
	}
}
