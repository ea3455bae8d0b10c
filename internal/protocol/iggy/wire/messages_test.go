package wire

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
)

// sampleBatch is a batch of two messages, as a producer makes it.
func sampleBatch(t testing.TB) batch.Batch {
	t.Helper()
	b, err := batch.Append(nil, []galgo.Message{
		{ID: galgo.MessageID{1}, Payload: []byte("hello"), Timestamp: 1700000000000000},
		{ID: galgo.MessageID{2}, Payload: []byte("world!"), Timestamp: 1700000000000025},
	})
	must(t, err)
	return b
}

// TestSendBytes pins what is in front of the batch of a send.
func TestSendBytes(t *testing.T) {
	b := sampleBatch(t)
	request := SendMessagesRequest{galgo.NumericID(1), galgo.NamedID("orders"), galgo.ToPartition(0), 2, b}
	target := unhex(t, `18000000 010401000000 02066f7264657273 020400000000 02000000`)
	diff(t, "send", request.Append(nil), append(target, b...))
}

func TestCheckBatchCountsMessages(t *testing.T) {
	r := SendMessagesRequest{MessagesCount: 2, Batch: sampleBatch(t)}
	if err := r.CheckBatch(); err != nil {
		t.Error(err)
	}
	r.MessagesCount = 3
	if err := r.CheckBatch(); !errors.Is(err, batch.ErrCorrupt) {
		t.Errorf("3 messages announced, 2 sent: %v", err)
	}
}

func TestPolledMessagesRefuses(t *testing.T) {
	sent := sampleBatch(t)
	poll := func(count uint32, records ...[]byte) []byte {
		return append(PollPrefix{1, 5, count}.Append(nil), slices.Concat(records...)...)
	}
	broken := bytes.Clone(sent)
	broken[len(broken)-1] ^= 1
	for name, c := range map[string]struct {
		body []byte
		want error
	}{
		"empty body":         {nil, codec.ErrUndecodable},
		"cut prefix":         {poll(0)[:15], codec.ErrUndecodable},
		"count too large":    {poll(3, sent), batch.ErrCorrupt},
		"count of 2^32-1":    {poll(1<<32-1, sent), batch.ErrCorrupt},
		"count too small":    {poll(1, sent), batch.ErrCorrupt},
		"cut record":         {poll(2, sent[:len(sent)-1]), batch.ErrCorrupt},
		"bytes behind":       {poll(2, sent, []byte{0}), batch.ErrCorrupt},
		"a payload changed":  {poll(2, broken), batch.ErrCorrupt},
		"count, no messages": {poll(1), batch.ErrCorrupt},
		"nothing":            {poll(0), nil},
		"two records":        {poll(4, sent, sent), nil},
	} {
		if _, err := DecodePolledMessages(c.body); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
