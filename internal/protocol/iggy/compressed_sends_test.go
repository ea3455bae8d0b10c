package iggy

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/protocol/iggy/wire"
)

func TestACompressedSendIsCheckedLikeAnyOther(t *testing.T) {
	r := newRig(t)
	p := r.signedIn()
	p.makeTopic(1)
	want := []string{strings.Repeat("a", 1000), "b"}
	request, _ := wire.DecodeSendMessagesRequest(sendBody(t, s0, t0, galgo.ToPartition(0), want...))
	plain := request.Batch
	send := func(edit func(c *batch.Compressed, frames []byte)) galgo.Code {
		frames := bytes.Clone(plain[batch.HeaderSize:])
		c := batch.Compressed{Encoding: batch.EncodingFrames, Codec: uint8(compression.Zstd), PlainSize: uint32(len(frames)), PolledSize: uint32(len(plain))}
		edit(&c, frames)
		request.Batch = batch.NewCompressed(c, compression.Zstd.Compress(nil, frames), plain.OriginTimestamp(), 2)
		_, code := p.do(wire.OperationSendMessages, request.Append(nil))
		return code
	}
	resize := func(by int) func(*batch.Compressed, []byte) {
		return func(c *batch.Compressed, _ []byte) {
			c.PlainSize, c.PolledSize = c.PlainSize+uint32(by), c.PolledSize+uint32(by)
		}
	}
	for name, edit := range map[string]func(*batch.Compressed, []byte){
		"longer than stated": resize(-1), "shorter than stated": resize(1),
		"payload":       func(_ *batch.Compressed, frames []byte) { frames[len(frames)-1]++ },
		"frame length":  func(_ *batch.Compressed, frames []byte) { frames[39]++ },
		"polled size":   func(c *batch.Compressed, _ []byte) { c.PolledSize-- },
		"encoding":      func(c *batch.Compressed, _ []byte) { c.Encoding = batch.EncodingRecords },
		"other codec":   func(c *batch.Compressed, _ []byte) { c.Codec-- },
		"unknown codec": func(c *batch.Compressed, _ []byte) { c.Codec++ },
	} {
		if code := send(edit); code != galgo.CodeInvalidFormat {
			t.Errorf("%s: %v", name, code)
		}
	}
	if code := send(resize(1 << 30)); code != galgo.CodeTooBigMessagePayload {
		t.Errorf("1 GiB: %v", code)
	}
	if code, got := send(resize(0)), payloads(p.poll(pollBody(0, galgo.FromFirst(), 10, false))); code != galgo.CodeOK || !slices.Equal(got, want) {
		t.Errorf("%v, stored %.10q", code, got)
	}
}
