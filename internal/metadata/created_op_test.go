package metadata

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"galgo/internal/metadata/stored"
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
	state := v.EncodeState()
	entry := func(stream, topic uint32, op uint64) []byte {
		return le.AppendUint64(le.AppendUint32(le.AppendUint32(nil, stream), topic), op)
	}
	ofTopic, ofStream := entry(1, 0, raised+2), entry(1, streamItself, raised+1)
	before, ok := bytes.CutSuffix(state, slices.Concat(ofTopic, ofStream))
	if state[0] != stateVersionCreatedOps || !ok {
		t.Fatalf("the state is %x, want version 4 and an end of %x %x", state, ofTopic, ofStream)
	}
	for name, c := range map[string]struct {
		end  []byte
		want error
	}{
		"no entry":     {nil, stored.ErrTruncated},
		"half of one":  {ofTopic[:8], stored.ErrTruncated},
		"out of order": {slices.Concat(ofStream, ofTopic), stored.ErrCorrupt},
		"twice":        {slices.Concat(ofTopic, ofTopic), stored.ErrCorrupt},
		"op 0":         {entry(1, 0, 0), stored.ErrCorrupt},
		"future op":    {entry(1, 0, v.Op()+1), stored.ErrCorrupt},
		"no stream":    {entry(2, streamItself, 1), stored.ErrCorrupt},
		"no topic":     {entry(1, 1, 1), stored.ErrCorrupt},
		"huge topic":   {entry(0, 1<<topicBits, 1), stored.ErrCorrupt},
	} {
		if _, err := Decode(slices.Concat(before, c.end), v.EncodeClients()); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
