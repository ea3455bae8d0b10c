package records

import (
	"bytes"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
)

func TestSharedValuesGiveTheSameBatches(t *testing.T) {
	large := func(c string) galgo.Message { return galgo.Message{Payload: bytes.Repeat([]byte(c), shareValueFrom)} }
	small := galgo.Message{Payload: []byte("small")}
	var chunks [][]byte
	for _, messages := range [][]galgo.Message{{large("a"), small, large("b")}, {small}, {small, large("c"), small}} {
		b, err := batch.Append(nil, messages)
		if err != nil {
			t.Fatal(err)
		}
		chunks = append(chunks, b)
	}
	want, wantPlain := new(Encoder).Append([]byte("before"), chunks, Style{})

	var e Encoder
	got, plain := e.Append([]byte("before"), chunks, Style{Share: true})
	for _, part := range slices.Backward(e.Shared) {
		got = slices.Insert(got, part.At, part.Records...)
	}
	if len(e.Shared) != 3 || plain != wantPlain || !bytes.Equal(got, want) {
		t.Errorf("%d values are shared, want 3; %d plain bytes, want %d; equal: %t", len(e.Shared), plain, wantPlain, bytes.Equal(got, want))
	}
}
