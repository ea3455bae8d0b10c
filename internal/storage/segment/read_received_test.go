package segment

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

func TestReceivedBatchesAreVerified(t *testing.T) {
	r, _ := checkpointedRig(t)
	var p Plan
	var sent, got Reply
	r.st.Plan(Query{From: 1, Count: 20}, &p)
	r.must(p.Read(&sent))
	received := Received{Batches: slices.Concat(sent.Chunks...), Count: sent.Count, First: sent.First, Last: sent.Last}

	p.Receive(1, received)
	r.must(p.Read(&got))
	if !bytes.Equal(slices.Concat(got.Chunks...), received.Batches) || got.Count != sent.Count || got.Last != sent.Last || got.Bytes != sent.Bytes {
		t.Errorf("read %d messages in %d bytes, want %d in %d", got.Count, got.Bytes, sent.Count, sent.Bytes)
	}

	received.Batches[len(received.Batches)-1] ^= 1
	p.Receive(1, received)
	suspect, err := p.ReadOrSuspect(&got)
	if _, corrupt := errors.AsType[*CorruptionError](err); !corrupt || suspect != nil || got.Count != 0 {
		t.Errorf("a flipped bit gives %d messages, the suspect %v and the error %v", got.Count, suspect, err)
	}
}
