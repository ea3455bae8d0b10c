package iggyapi

import (
	"github.com/segmentio/asm/base64"

	"galgo/internal/message/batch"
)

// aheadMax is how many payload bytes are encoded in one call. It is a multiple of 3 that fits into
// the L1 cache together with its base64.
const aheadMax = 9 << 10

// payloadsAhead holds the base64 of the next short payloads of a batch. Starting a call of the SIMD
// encoder takes longer than encoding 1 KiB, so the payloads are concatenated and encoded at once.
type payloadsAhead struct {
	raw     [aheadMax]byte // each payload is padded with zeros to a multiple of 3
	encoded [aheadMax / 3 * 4]byte
	left    []byte // the unconsumed part of encoded
}

// fill encodes as many payloads as fit, starting at the iterator's frame.
func (a *payloadsAhead) fill(it batch.FrameIterator) {
	raw := a.raw[:0]
	for more := true; more && len(raw)+len(it.Frame().Payload()) <= aheadMax; more = it.Next() {
		for raw = append(raw, it.Frame().Payload()...); len(raw)%3 != 0; {
			raw = append(raw, 0)
		}
	}
	a.left = a.encoded[:len(raw)/3*4]
	base64.StdEncoding.Encode(a.left, raw)
}

// payload writes the payload of the iterator's frame. It must be called for each frame in order.
func (w *pieces) payload(at *batch.FrameIterator) {
	data, a := at.Frame().Payload(), &w.ahead
	if len(data) == 0 || len(data) > aheadMax {
		w.base64(data)
		return
	}
	if len(a.left) == 0 {
		a.fill(*at)
	}
	groups := (len(data) + 2) / 3
	b := append(append(w.b, '"'), a.left[:4*groups]...)
	for padding := range 3*groups - len(data) {
		b[len(b)-1-padding] = '='
	}
	w.b, a.left = append(b, '"'), a.left[4*groups:]
}
