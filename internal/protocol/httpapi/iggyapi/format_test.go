package iggyapi

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/protocol/httpapi"
)

// sink collects a response.
type sink struct {
	bytes.Buffer
	longest int
	err     error
}

func (s *sink) Begin(int, string) {}

func (s *sink) Write(b []byte) (int, error) {
	s.longest = max(s.longest, len(b))
	s.Buffer.Write(b)
	return len(b), s.err
}

func (s *sink) Bytes(_ int, _ string, b []byte) error {
	_, err := s.Write(b)
	return err
}

func (s *sink) poll(b batch.Batch, forms headerForms) error {
	return respondInPieces(s, func(w *pieces) { w.polled(httpapi.Polled{Section: polledOf(b)}, forms) })
}

func polledOf(b batch.Batch) groups.Section {
	return groups.Section{Messages: &fetch.Messages{Reply: partition.Reply{Chunks: [][]byte{b}, Count: b.MessageCount()}}}
}

func decoded(t testing.TB, body []byte) *sendDecoder {
	t.Helper()
	s := new(sendDecoder)
	if err := s.decode(body); err != nil {
		t.Fatalf("%v in %.500s", err, body)
	}
	return s
}

func sendOf(message string, times int) []byte {
	return []byte(`{"messages":[` + strings.Repeat(message+",", times-1) + message + `],"partitioning":{"kind":"balanced","value":"","size":2},"context":{}}`)
}

func messageOf(size int) (payload []byte, message string) {
	payload = make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(payload)
	return payload, `{"id":0,"payload":"` + base64.StdEncoding.EncodeToString(payload) + `"}`
}

const (
	listed = `[{"key":{"kind":"string","value":"aw=="},"value":{"kind":"uint8","value":"Bw=="}}]`
	stored = "\x02\x01\x00\x00\x00k\x09\x01\x00\x00\x00\x07"
)

// spellings are one message as the clients write it.
var spellings = map[string]string{
	"Rust 0.8":  `{"id":258,"payload":"Pj4+","headers":{"k":{"kind":"uint8","value":"Bw=="}}}`,
	"Rust":      `{"id":258,"payload":"Pj4+","user_headers":` + listed + `}`,
	"Java":      `{"header":{"checksum":0,"id":258,"offset":0},"payload":"Pj4+","user_headers":` + listed + `,"size":67}`,
	"C#":        `{"id":"258","payload":"Pj4\u002B","user_headers":"` + base64.StdEncoding.EncodeToString([]byte(stored)) + `"}`,
	"reordered": `{ "user_headers" : ` + listed + `, "headers": null, "payload": "Pj4+", "id": "00000000-0000-0000-0000-000000000102", "header": {"id": 1} }`,
}

func TestEverySpellingIsTheSameMessage(t *testing.T) {
	for name, message := range spellings {
		m := batch.AppendMessages(nil, decoded(t, sendOf(message, 2)).batch)[1]
		if m.ID != (galgo.MessageID{2, 1}) || string(m.Payload) != ">>>" || string(m.UserHeaders) != stored {
			t.Errorf("%s: %+v", name, m)
		}
	}
}

func TestMessagesAllocateNothing(t *testing.T) {
	for name, message := range spellings {
		body := sendOf(message, 1000)
		s := decoded(t, body)
		if n := testing.AllocsPerRun(3, func() { s.decode(body) }); n > 2 {
			t.Errorf("%s: a send of 1000 allocates %v times", name, n)
		}
	}
	m, to := polledOf(decoded(t, sendOf(`{"payload":"Pj4+","user_headers":`+listed+`},{"payload":"","user_headers":"AAAA"}`, 500)).batch), new(sink)
	for _, forms := range []headerForms{listOrBase64, listOnly, mapOnly} {
		w := &pieces{to: to, size: pieceSize}
		if n := testing.AllocsPerRun(3, func() { to.Reset(); w.polled(httpapi.Polled{Section: m}, forms) }); n > 2 {
			t.Errorf("forms %d: a poll of 1000 allocates %v times", forms, n)
		}
	}
}

func TestLongPayloadIsWrittenInPieces(t *testing.T) {
	payload, message := messageOf(10*pieceSize + 1)
	b, to := decoded(t, sendOf(message, 1)).batch, new(sink)
	var got struct{ Messages []struct{ Payload []byte } }
	if err := errors.Join(to.poll(b, listOnly), json.Unmarshal(to.Buffer.Bytes(), &got)); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got.Messages[0].Payload, payload) || to.longest > 2*pieceSize {
		t.Errorf("the payload differs, or a piece of %d bytes is too long", to.longest)
	}
	gone := &sink{err: errors.New("gone")}
	if err := gone.poll(b, listOnly); err != gone.err || gone.Len() != gone.longest {
		t.Errorf("after a failed write: %v, %d bytes written", err, gone.Len())
	}
}

func TestSize(t *testing.T) {
	for n, want := range map[size]string{
		0: "0 B", 999: "999 B", 1025: "1.025 KB", 100_000: "100 KB", 1 << 20: "1 MiB", 3_211_776: "3136.5 KiB", 1_555_000: "1.555 MB",
		1_234_567: "1234.567 KB", 1 << 50: "1024 TiB", math.MaxUint64: "18446744073709551.615 KB",
	} {
		if got, _ := n.MarshalText(); string(got) != want {
			t.Errorf("%d is %s, want %s", n, got, want)
		}
	}
}

func FuzzID(f *testing.F) {
	for _, seed := range [][2]uint64{{0, 0}, {1, 0}, {0, math.MaxUint64}, {math.MaxUint64, math.MaxUint64}, {0x4b3b4ca85a86c47a, 0x098a224000000001}} {
		f.Add(seed[0], seed[1]) // the last is 10^38+1
	}
	f.Fuzz(func(t *testing.T, high, low uint64) {
		id := galgo.MessageID(le.AppendUint64(le.AppendUint64(nil, low), high))
		hex := fmt.Sprintf("%016x%016x", high, low)
		n, _ := new(big.Int).SetString(hex, 16)
		if got := appendID(nil, id); string(got) != n.String() {
			t.Errorf("%s is written as %s", n, got)
		}
		texts := []string{n.String(), `"` + n.String() + `"`}
		if strings.ContainsAny(hex, "abcdef") {
			texts = append(texts, `"`+hex+`"`)
		}
		for _, text := range texts {
			if got, err := readID(jx.DecodeStr(text)); got != id || err != nil {
				t.Errorf("%s is read as %x, %v", text, got, err)
			}
		}
		if _, err := readID(jx.DecodeStr(n.SetBit(n, 128, 1).String())); err == nil {
			t.Errorf("%s is taken", n)
		}
	})
}

// An accepted body is valid JSON for the standard library with the same payloads, makes a valid
// batch, and survives a round trip through a poll and a send.
func FuzzSend(f *testing.F) {
	for _, message := range spellings {
		f.Add(sendOf(message, 2))
	}
	_, long := messageOf(200)
	f.Add(sendOf(long, 1))
	f.Fuzz(func(t *testing.T, body []byte) {
		var s sendDecoder
		if err := s.decode(body); err != nil {
			if e, ok := err.(*httpapi.Error); !ok || e.Status != 400 {
				t.Fatalf("%#v", err)
			}
			return
		}
		var top map[string]json.RawMessage
		var sent []map[string]json.RawMessage
		if err := errors.Join(s.batch.ValidateProduced(), json.Unmarshal(body, &top), json.Unmarshal(top["messages"], &sent)); err != nil {
			t.Fatal(err)
		}
		messages := batch.AppendMessages(nil, s.batch)
		if !slices.EqualFunc(messages, sent, func(m galgo.Message, members map[string]json.RawMessage) bool {
			var payload []byte
			return json.Unmarshal(members["payload"], &payload) == nil && (payload == nil || bytes.Equal(payload, m.Payload))
		}) {
			t.Fatalf("other payloads: %v", messages)
		}
		checkPolls(t, s.batch)
	})
}

// Producers of the binary protocol may store any bytes as headers.
func FuzzPoll(f *testing.F) {
	for _, headers := range []string{"", stored, stored[:8], stored[6:] + stored[:6], strings.Replace(stored, "k", `"`, 1), strings.Replace(stored, "k", "\xff", 1)} {
		f.Add([]byte("payload"), []byte(headers))
	}
	f.Fuzz(func(t *testing.T, payload, headers []byte) {
		if b, err := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: payload, UserHeaders: headers}}); err == nil {
			checkPolls(t, b)
		}
	})
}

func checkPolls(t *testing.T, b batch.Batch) {
	for _, forms := range []headerForms{listOrBase64, listOnly, mapOnly} {
		var to sink
		if err := to.poll(b, forms); err != nil || !json.Valid(to.Buffer.Bytes()) {
			t.Fatalf("%v: %s", err, &to.Buffer)
		}
		again := decoded(t, to.Buffer.Bytes()).batch
		if forms == listOrBase64 && !bytes.Equal(again[batch.HeaderSize:], b[batch.HeaderSize:]) {
			t.Fatalf("other frames from %s", &to.Buffer)
		}
	}
}

func BenchmarkDecodeSend(b *testing.B) {
	_, message := messageOf(1024)
	body, s := sendOf(message, 100), new(sendDecoder)
	b.SetBytes(100 * 1024)
	for b.Loop() {
		s.decode(body)
	}
}

func BenchmarkEncodePoll(b *testing.B) {
	_, message := messageOf(1024)
	records, to := decoded(b, sendOf(message, 1024)).batch, new(sink)
	b.SetBytes(1 << 20)
	for b.Loop() {
		to.Reset()
		to.poll(records, listOrBase64)
	}
}
