package iggyapi

import (
	"slices"

	"github.com/segmentio/asm/base64"

	"galgo/internal/message/batch"
	"galgo/internal/protocol/httpapi"
)

func (w *pieces) polled(s httpapi.Polled, forms headerForms) {
	var count uint32
	var chunks [][]byte
	if m := s.Messages; m != nil {
		count, chunks = m.Count, m.Chunks
	}
	w.number(`{"partition_id":`, uint64(s.Partition))
	w.number(`,"current_offset":`, s.Current)
	w.number(`,"context":{"incarnation":`, s.Position.Incarnation)
	w.number(`,"owner_generation":0,"metadata_op":`, s.Op)
	w.number(`},"count":`, uint64(count))
	w.text(`,"messages":[`)
	comma := ""
	for len(chunks) > 0 && w.err == nil {
		header, frames, rest := batch.CutChunks(chunks)
		for it := batch.FramesIn(frames); it.Next(); comma = "," {
			w.text(comma)
			w.message(header, &it, forms)
			w.spill()
		}
		chunks = rest
	}
	if s.Commit != nil {
		if w.flush(); w.err == nil {
			w.err = s.Commit()
		}
	}
	w.text("]}\n")
}

func (w *pieces) message(of batch.Batch, at *batch.FrameIterator, forms headerForms) {
	f := at.Frame()
	form, headersLength := forms.choose(f.UserHeaders())
	// Inlined instead of w.number, so that the compiler copies the constants without a call.
	b := appendUint(append(w.b, `{"header":{"checksum":`...), f.Checksum())
	b = appendID(append(b, `,"id":`...), f.ID())
	b = appendUint(append(b, `,"offset":`...), of.BaseOffset()+uint64(f.OffsetDelta()))
	w.b = append(b, w.shared.text(sharedValues{of.BaseTimestamp(), of.OriginTimestamp() + uint64(f.TimestampDelta()), headersLength})...)
	w.b = append(appendUint(w.b, uint64(len(f.Payload()))), `,"reserved":0},"payload":`...)
	w.payload(at)
	if form != nil {
		w.text(`,"user_headers":`)
		form(w, f.UserHeaders())
	}
	w.text("}")
}

// sharedMembers caches the encoded header members that consecutive messages often share.
type sharedMembers struct {
	of sharedValues
	b  []byte
}

type sharedValues struct {
	timestamp, origin uint64
	headersLength     int
}

func (s *sharedMembers) text(v sharedValues) []byte {
	if s.b == nil || v != s.of {
		b := appendUint(append(s.b[:0], `,"timestamp":`...), v.timestamp)
		b = appendUint(append(b, `,"origin_timestamp":`...), v.origin)
		b = appendUint(append(b, `,"user_headers_length":`...), uint64(v.headersLength))
		s.of, s.b = v, append(b, `,"payload_length":`...)
	}
	return s.b
}

func (w *pieces) number(before string, n uint64) {
	w.b = appendUint(append(w.b, before...), n)
}

// base64 writes a string in steps, so that a long payload needs no memory of its size.
func (w *pieces) base64(data []byte) {
	const step = 3 * pieceSize / 16 // a multiple of 3, which needs no padding
	w.text(`"`)
	for len(data) > 0 {
		some := data[:min(len(data), step)]
		at, n := len(w.b), base64.StdEncoding.EncodedLen(len(some))
		w.b = slices.Grow(w.b, n)[:at+n]
		base64.StdEncoding.Encode(w.b[at:], some)
		w.spill()
		data = data[len(some):]
	}
	w.text(`"`)
}
