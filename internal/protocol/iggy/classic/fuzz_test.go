package classic

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
)

// decoders are those of all requests but sends, which have targets of their own.
func decoders() []requestCase {
	all := []requestCase{{decode: as(DecodeSnapshotRequest)}}
	for _, command := range slices.Sorted(maps.Keys(requestCases)) {
		all = append(all, requestCases[command])
	}
	return all
}

func generationOf(n uint8) Generation { return G5 + Generation(n%3) }

// checkDecoder: an error is of the right kind, and trailing bytes do not matter.
func checkDecoder(t *testing.T, c *requestCase, g Generation, body []byte) {
	got, err := c.decode(g, body)
	if err != nil {
		if code, _ := galgo.CodeOf(err); !errors.Is(err, codec.ErrUndecodable) || code != galgo.CodeInvalidCommand {
			t.Fatalf("%s: %x: error of the wrong kind: %v", g, body, err)
		}
		return
	}
	longer, err := c.decode(g, append(bytes.Clone(body), 1, 2, 3, 4))
	if err != nil || !reflect.DeepEqual(got, longer) {
		t.Fatalf("%s: %x is %+v, and with bytes behind it %+v, %v", g, body, got, longer, err)
	}
}

func FuzzRequests(f *testing.F) {
	all := decoders()
	for _, v := range codectest.Vectors[vector](f, "testdata/requests.jsonl", vectorsCount) {
		g, body := v.generation(f), v.bytes(f)[RequestHeaderSize:]
		for i := range all {
			if _, err := all[i].decode(g, body); err == nil {
				f.Add(uint8(i), uint8(g-G5), body)
			}
		}
	}
	f.Fuzz(func(t *testing.T, decoder, generation uint8, body []byte) {
		checkDecoder(t, &all[int(decoder)%len(all)], generationOf(generation), body)
	})
}

// FuzzMessages takes any bytes for a send. What is accepted becomes a valid batch, from which all
// messages are polled.
func FuzzMessages(f *testing.F) {
	for _, g := range []Generation{G5, G6, G7} {
		f.Add(uint8(g-G5), encodeSend(f, g, sampleMessages(f)), 1<<20)
		f.Add(uint8(g-G5), encodeSend(f, g, sampleMessages(f)), 100)
	}
	f.Fuzz(func(t *testing.T, generation uint8, body []byte, sizeMax int) {
		g := generationOf(generation)
		r, err := DecodeSendRequest(g, body)
		if err != nil {
			if !errors.Is(err, codec.ErrUndecodable) {
				t.Fatalf("error of the wrong kind: %v", err)
			}
			return
		}
		b, err := r.Messages.AppendBatch(nil, countedIDs())
		if err != nil {
			if _, ok := galgo.CodeOf(err); !ok {
				t.Fatalf("error without a code: %v", err)
			}
			return
		}
		messages := sent(t, b)
		if len(messages) != int(r.Messages.Count()) {
			t.Fatalf("%d messages, want %d", len(messages), r.Messages.Count())
		}
		sizeMax = min(max(sizeMax, 0), 1<<20)
		for _, to := range []Generation{G5, G6, G7} {
			reply, count, _ := AppendPoll(nil, to, &Polled{Batches: [][]byte{b}}, sizeMax)
			_, polled := decodePoll(t, to, reply)
			if count == 0 || int(count) > len(messages) || len(reply) > sizeMax && count > 1 {
				t.Fatalf("%d of %d messages in %d bytes, limit %d", count, len(messages), len(reply), sizeMax)
			}
			for i, m := range polled {
				if string(m.Payload) != messages[i].payload || m.ID != messages[i].id || to == G7 && string(m.UserHeaders) != messages[i].headers {
					t.Fatalf("%s: message %d is %+v, want %+v", to, i, m, messages[i])
				}
			}
		}
	})
}

// FuzzDetector: whatever a client sends, it is taken for one of the generations.
func FuzzDetector(f *testing.F) {
	for _, v := range codectest.Vectors[vector](f, "testdata/requests.jsonl", vectorsCount) {
		f.Add(v.bytes(f))
	}
	f.Fuzz(func(t *testing.T, frames []byte) {
		var d Detector
		for len(frames) >= RequestHeaderSize {
			h, err := DecodeRequestHeader([RequestHeaderSize]byte(frames), 1<<16)
			if err != nil || h.BodySize > len(frames)-RequestHeaderSize {
				return
			}
			frames = frames[RequestHeaderSize:]
			g, err := d.Observe(h.Command, frames[:h.BodySize], 0)
			if err == nil && (g < G5 || g > G7) || err != nil && h.Command != CommandLogin {
				t.Fatalf("generation %s, %v", g, err)
			}
			frames = frames[h.BodySize:]
		}
	})
}

// TestFuzzTargetsReachEveryDecoder finds decoders by their names in the sources.
func TestFuzzTargetsReachEveryDecoder(t *testing.T) {
	files, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	var sources, reached []byte
	for _, file := range files {
		text, _ := os.ReadFile(file.Name()) // a directory has none
		switch {
		case file.Name() == "fuzz_test.go", file.Name() == "vectors_requests_test.go":
			reached = append(reached, text...)
		case strings.HasSuffix(file.Name(), ".go") && !strings.HasSuffix(file.Name(), "_test.go"):
			sources = append(sources, text...)
		}
	}
	found := regexp.MustCompile(`(?m)^func (Decode\w+)\(`).FindAllSubmatch(sources, -1)
	for _, m := range found {
		if !bytes.Contains(reached, append(m[1], ')')) && !bytes.Contains(reached, append(m[1], '(')) {
			t.Errorf("no fuzz target reaches %s", m[1])
		}
	}
	if len(found) < 25 {
		t.Errorf("found %d decoders, want at least 25", len(found))
	}
}

// TestRequestsCutShort: no recorded request is complete without its last byte, or with fewer.
func TestRequestsCutShort(t *testing.T) {
	for _, v := range codectest.Vectors[vector](t, "testdata/requests.jsonl", vectorsCount) {
		g, body := v.generation(t), v.bytes(t)[RequestHeaderSize:]
		if _, ok := v.Fields["trailing_u32"]; ok {
			body = body[:len(body)-4]
		}
		for n := range body {
			var err error
			if c, ok := requestCases[v.Code]; ok {
				_, err = c.decode(g, body[:n])
			} else {
				var r SendRequest
				if r, err = DecodeSendRequest(g, body[:n]); err == nil {
					_, err = r.Messages.AppendBatch(nil, countedIDs())
				}
			}
			if err == nil {
				t.Errorf("%s/%s is accepted with %d of %d bytes", v.SDK, v.Name, n, len(body))
			}
		}
	}
}

// TestRequestsRefused has a value out of range in each.
func TestRequestsRefused(t *testing.T) {
	const stream = "0104 01000000 "
	const settings = " 0000000000000000 0000000000000000 00 01 61"
	for _, tt := range []struct {
		name   string
		decode func(Generation, []byte) (any, error)
		good   string
		bad    string
	}{
		{"kind of an identifier", as(DecodeStreamRequest), "0201 61", "0301 61"},
		{"width of a number", as(DecodeStreamRequest), stream, "0103 010000"},
		{"empty name", as(DecodeCreateStreamRequest), "01 61", "00"},
		{"name that is no text", as(DecodeCreateStreamRequest), "01 61", "01 ff"},
		{"kind of a consumer", as(DecodeOffsetRequest), "02" + stream + stream + stream + "00 00000000", "03" + stream + stream + stream + "00 00000000"},
		{"kind of polling", as(DecodePollRequest), "01" + stream + stream + stream + "00 00000000 05 0000000000000000 01000000 00",
			"01" + stream + stream + stream + "00 00000000 06 0000000000000000 01000000 00"},
		{"compression", as(DecodeCreateTopicRequest), stream + "01000000 02" + settings, stream + "01000000 03" + settings},
		{"no compression at all", as(DecodeUpdateTopicRequest), stream + stream + "01" + settings, stream + stream + "00" + settings},
		{"status of a user", as(DecodeCreateUserRequest), "01 61 01 62 02 00", "01 61 01 62 03 00"},
		{"no status", as(DecodeUpdateUserRequest), stream + "00 01 01", stream + "00 01 00"},
		{"length of permissions", as(DecodeUpdatePermissionsRequest), stream + "01 0b000000 0000000000000000000000", stream + "01 0c000000 000000000000000000000000"},
		{"version of a client that is no text", as(DecodeLoginRequest), "01 61 01 62 01000000 63 00000000", "01 61 01 62 01000000 ff 00000000"},
	} {
		if _, err := tt.decode(G7, codectest.Unhex(t, tt.good)); err != nil {
			t.Errorf("%s: %v", tt.name, err)
		}
		if got, err := tt.decode(G7, codectest.Unhex(t, tt.bad)); !errors.Is(err, codec.ErrUndecodable) {
			t.Errorf("%s: got %+v, %v, want an error", tt.name, got, err)
		}
	}
}

// TestLengthsDoNotAllocate: a length that exceeds the remaining bytes allocates nothing.
func TestLengthsDoNotAllocate(t *testing.T) {
	send := encodeSend(t, G7, sampleMessages(t))
	for at := 0; at+4 <= len(send); at++ {
		b := bytes.Clone(send)
		copy(b[at:], []byte{0, 0, 0, 3}) // 48 MiB
		if n := allocated(func() {
			if r, err := DecodeSendRequest(G7, b); err == nil {
				_, _ = r.Messages.AppendBatch(nil, countedIDs())
			}
		}); n > 64<<10 {
			t.Errorf("a length at byte %d allocates %d bytes", at, n)
		}
	}
	all := decoders()
	for i := range all {
		for _, g := range []Generation{G5, G7} {
			if n := allocated(func() { _, _ = all[i].decode(g, bytes.Repeat([]byte{1, 0xff}, 64)) }); n > 64<<10 {
				t.Errorf("decoder %d allocates %d bytes for 128", i, n)
			}
		}
	}
}

// allocated is how many bytes f allocates.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}
