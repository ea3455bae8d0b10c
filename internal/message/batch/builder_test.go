package batch

import (
	"bytes"
	"math"
	"testing"

	"galgo"
)

func TestBuilderEncodesLikeAppend(t *testing.T) {
	messages := []galgo.Message{
		{ID: galgo.MessageID{1}, Timestamp: 900, Payload: []byte("first"), UserHeaders: []byte("headers")},
		{ID: galgo.MessageID{2}, Timestamp: 100},
		{Timestamp: 100 + math.MaxUint32, Payload: []byte("last")},
	}
	b := NewBuilder(append(bytes.Repeat([]byte{0xff}, 1024)[:0], "prefix"...))
	for i := range messages {
		if !b.Accepts(messages[i].Timestamp) {
			t.Fatalf("message %d is not accepted", i)
		}
		b.Add(&messages[i])
	}
	if b.Accepts(99) || b.Accepts(101+math.MaxUint32) {
		t.Error("a timestamp beyond the range of a delta is accepted")
	}
	if want, err := Append([]byte("prefix"), messages); err != nil || !bytes.Equal(b.Finish(), want) {
		t.Errorf("the builder and Append differ (%v)", err)
	}
}
