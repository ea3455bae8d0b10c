package iggyapi

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
)

// Payloads are encoded ahead and members are shared: no message may get anything of another, also over polls.
func TestEachMessageHasItsOwnPayloadAndTime(t *testing.T) {
	source := rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	for round := range 200 {
		sent := make([]galgo.Message, 1+random.IntN(40))
		for i := range sent {
			size := []int{0, 30, 1024, aheadMax/2 - 2, aheadMax - 2}[random.IntN(5)] + random.IntN(5)
			sent[i] = galgo.Message{Payload: make([]byte, size), Timestamp: 1e15 + random.Uint64N(2)}
			source.Read(sent[i].Payload)
		}
		b, err := batch.Append(nil, sent)
		to := new(sink)
		var got struct {
			Messages []struct {
				Header struct {
					Origin uint64 `json:"origin_timestamp"`
				}
				Payload string
			}
		}
		if err := errors.Join(err, to.poll(b, listOnly), json.Unmarshal(to.Buffer.Bytes(), &got)); err != nil || len(got.Messages) != len(sent) {
			t.Fatalf("round %d: %d of %d messages, %v", round, len(got.Messages), len(sent), err)
		}
		for i, m := range got.Messages {
			if m.Payload != base64.StdEncoding.EncodeToString(sent[i].Payload) || m.Header.Origin != sent[i].Timestamp {
				t.Fatalf("round %d: message %d of %d bytes differs", round, i, len(sent[i].Payload))
			}
		}
	}
}

func TestFewPollsHaveLargePieces(t *testing.T) {
	var nest func(left int) (large int)
	nest = func(left int) (large int) {
		if left > 0 {
			respondInLargePieces(new(sink), func(w *pieces) { large = nest(left-1) + w.size/largePieceSize })
		}
		return large
	}
	if first, second := nest(20), nest(20); first != largePiecesMax || second != first {
		t.Errorf("%d and then %d of 20 polls at a time have large pieces, want %d", first, second, largePiecesMax)
	}
}
