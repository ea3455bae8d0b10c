package validation

import (
	"sync"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/message/record"
)

// scanner finds the keys and values of a valid batch in any of the forms in which it is sent to a partition.
type scanner struct {
	record        record.Record
	plain, joined []byte
}

var scanners = sync.Pool{New: func() any { return new(scanner) }}

// release keeps the buffers unless the batch was large.
func (s *scanner) release(b batch.Batch) {
	if b.PolledSize() <= compression.SmallMax {
		scanners.Put(s)
	}
}

// visitor gets each key or value that needs a schema, with the header that names the schema or nil. False ends the scan.
type visitor func(index int, p *partRules, data, header []byte) bool

// open decompresses a batch. It returns its frames, or Kafka's records if those are not nil.
func (s *scanner) open(b batch.Batch) (frames batch.FrameIterator, records []byte, err error) {
	if !b.IsCompressed() {
		return b.Frames(), nil, nil
	}
	c, body := b.Compressed()
	if codec := compression.Codec(c.Codec); codec != compression.None {
		s.plain, err = codec.Decompress(s.plain[:0], body, int(c.PlainSize))
		body = s.plain
	}
	if err != nil || c.Encoding != batch.EncodingFrames {
		return frames, body, err
	}
	return batch.FramesIn(body), nil, nil
}

// Keyed is what the place of a record depends on.
type Keyed struct {
	Key         []byte // nil for none
	IsTombstone bool
	// Message and ID are zero for a record of Kafka's.
	Message *record.Record
	ID      galgo.MessageID
}

// EachKey visits each record of a valid batch until visit returns false.
func EachKey(b batch.Batch, visit func(index int, k Keyed) bool) error {
	s := scanners.Get().(*scanner)
	defer s.release(b)
	frames, records, err := s.open(b)
	if err != nil {
		return err
	}
	all := record.NewScanner(records, 0)
	for i, more := 0, true; more && i < int(b.MessageCount()); i++ {
		if records != nil {
			e := all.Next()
			more = visit(i, Keyed{Key: e.Key, IsTombstone: e.Value == nil})
		} else if more = frames.Next(); more {
			s.record.Read(frames.Frame().UserHeaders())
			more = visit(i, Keyed{s.record.Key, s.record.Null, &s.record, frames.Frame().ID()})
		}
	}
	return nil
}

func (s *scanner) scan(r *Rules, b batch.Batch, visit visitor) error {
	frames, records, err := s.open(b)
	if err != nil {
		return err
	}
	if records == nil {
		s.frames(r, frames, visit)
		return nil
	}
	all := record.NewScanner(records, 0)
	for i := range int(b.MessageCount()) {
		e := all.Next()
		passes := func(p *partRules, data []byte) bool {
			return p.skips(data) || visit(i, p, data, e.LastHeader(p.header))
		}
		if !passes(&r.key, e.Key) || !passes(&r.value, e.Value) {
			break
		}
	}
	return nil
}

// frames reads messages as Kafka's consumers get them, and reports whether all have passed.
func (s *scanner) frames(r *Rules, it batch.FrameIterator, visit visitor) bool {
	passes := func(p *partRules, data []byte) bool {
		return p.skips(data) || visit(it.Index(), p, data, s.record.LastHeader(p.header))
	}
	for it.Next() {
		value := it.Frame().Payload()
		if s.record.Read(it.Frame().UserHeaders()); s.record.Null && len(value) == 0 {
			value = nil
		}
		if !passes(&r.key, s.record.Key) || !passes(&r.value, value) {
			return false
		}
	}
	return true
}
