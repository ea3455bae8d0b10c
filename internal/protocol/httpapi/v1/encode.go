package v1

import (
	"context"
	"encoding/binary"
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/messageline"
	"galgo/internal/message/payload"
	"galgo/internal/message/record"
	"galgo/internal/message/search"
)

const (
	pooledMax = 4 << 20
	// decodedGrowth is about how many times larger the smallest headers are in a galgo.Record than in a message.
	decodedGrowth = 5
)

var le = binary.LittleEndian

// encoder builds a response with messages. An idle reader has none, and so holds no buffers.
type encoder struct {
	messageline.Writer
	decoder      record.Decoder
	record       galgo.Record
	matcher      search.Matcher
	decoded      payload.Record
	busy         time.Duration // with decoding and expressions so far
	undecoded    uint64        // values that failed to decode so far
	scratch      []byte
	headersMax   int // the length of the longest user headers that were decoded
	count, bytes int // of the messages encoded so far
}

var encoders = sync.Pool{New: func() any { return new(encoder) }}

func newEncoder() *encoder { return encoders.Get().(*encoder) }

// held returns about how many bytes the buffers take.
func (e *encoder) held() int {
	return e.Held() + e.matcher.Held() + cap(e.scratch) + cap(e.decoded.Key.JSON) + cap(e.decoded.Value.JSON) + decodedGrowth*e.headersMax
}

// shrink frees all buffers of an encoder that has no messages, except for the bytes that are written.
func (e *encoder) shrink() {
	written := append([]byte(nil), e.Buf...)
	*e = encoder{undecoded: e.undecoded}
	e.Buf = written
}

// done counts the messages as served, and ends the use of the encoder.
func (e *encoder) done(b *broker.Broker) {
	b.Counters().Served(e.count, e.bytes)
	if e.held() <= pooledMax {
		e.Reset()
		clear(e.record.Headers[:cap(e.record.Headers)]) // They point into the buffer of a read.
		e.decoder.Decode(galgo.Message{}, &e.record)
		e.count, e.bytes, e.decoded, e.busy, e.undecoded = 0, 0, payload.Record{}, 0, 0
		encoders.Put(e)
	}
}

// selects reads a message, and reports whether it passes the filter of a view.
func (e *encoder) selects(ctx context.Context, v *view, partition uint32, m *galgo.Message) bool {
	e.record.Partition, e.headersMax = partition, max(e.headersMax, len(m.UserHeaders))
	e.decoder.Decode(*m, &e.record)
	e.decoded = payload.Record{}
	if v.schemas != nil || v.filter.HasExpressions() {
		defer e.addBusy(time.Now())
	}
	if v.schemas != nil {
		if e.decoded.Key = v.schemas.Key(ctx, v.topic, &e.record); e.decoded.Key.Err != nil {
			e.undecoded++
		}
	}
	if !v.filter.ReadsDecoded() && !e.matcher.Selects(v.filter, &e.record, e.decoded.Searched()) {
		return false
	}
	if v.schemas != nil {
		if e.decoded.Value = v.schemas.Value(ctx, v.topic, &e.record); e.decoded.Value.Err != nil && e.decoded.Key.Err == nil {
			e.undecoded++
		}
	}
	return !v.filter.ReadsDecoded() || e.matcher.Selects(v.filter, &e.record, e.decoded.Searched())
}

func (e *encoder) addBusy(since time.Time) { e.busy += time.Since(since) }

// mayGoOn reports whether a round of reading may go on. The bytes that it reads bound neither the time that decoding and
// expressions take nor the length of the result.
func (e *encoder) mayGoOn() bool {
	return e.busy == 0 || e.busy < readTime && len(e.Buf) < readBytes
}

// message writes the message that selects has just read, on one line.
func (e *encoder) message(ctx context.Context, m *galgo.Message, v *view) {
	e.count, e.bytes = e.count+1, e.bytes+len(m.Payload)
	e.Complete(&e.record, m.ID, v.style)
	e.decoded.Sums = v.sums.Sums(ctx, v.topic, &e.record)
	e.AddDecoded(&e.decoded, v.style)
}

func (e *encoder) gap(g fetch.Gap) {
	e.Number(`{"partition":`, uint64(g.Partition))
	e.RawStr(`,"reason":`)
	e.Str(g.Reason)
	if g.Count > 0 {
		e.Number(`,"count":`, g.Count)
	}
	e.ObjEnd()
}
