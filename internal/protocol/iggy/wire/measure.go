package wire

import (
	"galgo"
	"galgo/internal/message/codec"
)

const measureTargetSize = 29

// MeasureRequest asks for offsets and numbers of messages: [ident stream][ident topic][u32 targets] and at most
// FetchTargetsMax targets, then a u8 of 0 or 1, which has no effect. The response is a JSON array with "offset", "messages" and "at_most" for each.
type MeasureRequest struct {
	Stream, Topic galgo.Identifier
	Targets       []MeasureTarget
}

// MeasureTarget is [u32 partition][strategy][i64 skip][u64 count to].
type MeasureTarget struct {
	Partition uint32
	From      galgo.PollingStrategy // a time goes by the producer's clock
	Skip      int64                 // the offset is so many messages after From, or before it
	CountTo   uint64                // the messages are counted from the offset up to this one
}

func (r MeasureRequest) Append(b []byte) []byte {
	b = le.AppendUint32(codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic), uint32(len(r.Targets)))
	for _, t := range r.Targets {
		b = codec.AppendStrategy(le.AppendUint32(b, t.Partition), t.From)
		b = le.AppendUint64(le.AppendUint64(b, uint64(t.Skip)), t.CountTo)
	}
	return append(b, 0)
}

func DecodeMeasureRequest(body []byte) (MeasureRequest, error) {
	c := codec.NewReader("measure", body)
	r := MeasureRequest{Stream: c.Identifier("stream"), Topic: c.Identifier("topic")}
	for range c.Count("targets", measureTargetSize) {
		r.Targets = append(r.Targets, MeasureTarget{c.Uint32("partition"), c.Strategy(), int64(c.Uint64("skip")), c.Uint64("count to")})
	}
	c.Bool("end")
	if len(r.Targets) > FetchTargetsMax {
		c.Fail("targets", "more than 1000")
	}
	if err := c.End(); err != nil {
		return MeasureRequest{}, err
	}
	return r, nil
}
