package iggy

import (
	"slices"
	"strconv"

	"github.com/segmentio/asm/base64"

	"galgo/internal/batch"
	"galgo/internal/broker"
)

func (w *pieces) polled(m *broker.Messages, forms headerForms) {
	w.number(`{"partition_id":`, uint64(m.Partition))
	w.number(`,"current_offset":`, m.Current)
	w.number(`,"count":`, uint64(m.Count))
	w.text(`,"messages":[`)
	comma := ""
	for chunks := m.Chunks; len(chunks) > 0 && w.err == nil; {
		header, frames, rest := batch.CutChunks(chunks)
		for it := batch.FramesIn(frames); it.Next(); comma = "," {
			w.text(comma)
			w.message(header, it.Frame(), forms)
			w.spill()
		}
		chunks = rest
	}
	w.text("]}\n")
}

func (w *pieces) message(of batch.Batch, f batch.Frame, forms headerForms) {
	form, headersLength := forms.choose(f.UserHeaders())
	w.number(`{"header":{"checksum":`, f.Checksum())
	w.text(`,"id":`)
	w.b = appendID(w.b, f.ID())
	w.number(`,"offset":`, of.BaseOffset()+uint64(f.OffsetDelta()))
	w.number(`,"timestamp":`, of.BaseTimestamp())
	w.number(`,"origin_timestamp":`, of.OriginTimestamp()+uint64(f.TimestampDelta()))
	w.number(`,"user_headers_length":`, uint64(headersLength))
	w.number(`,"payload_length":`, uint64(len(f.Payload())))
	w.text(`,"reserved":0},"payload":`)
	w.base64(f.Payload())
	if form != nil {
		w.text(`,"user_headers":`)
		form(w, f.UserHeaders())
	}
	w.text("}")
}

func (w *pieces) number(before string, n uint64) {
	w.b = strconv.AppendUint(append(w.b, before...), n, 10)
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
