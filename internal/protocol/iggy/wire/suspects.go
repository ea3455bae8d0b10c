package wire

import (
	"galgo"
	"galgo/internal/message/codec"
)

// SuspectsRequest is the body of CommandFindSuspects: [ident stream][ident topic][u32 count][u64 end]...
type SuspectsRequest struct {
	Stream, Topic galgo.Identifier
	Ends          []uint64 // from the response that this request continues
}

func (r SuspectsRequest) Append(b []byte) []byte {
	b = le.AppendUint32(codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic), uint32(len(r.Ends)))
	for _, end := range r.Ends {
		b = le.AppendUint64(b, end)
	}
	return b
}

func DecodeSuspectsRequest(body []byte) (SuspectsRequest, error) {
	c := codec.NewReader("find suspects", body)
	r := SuspectsRequest{Stream: c.Identifier("stream"), Topic: c.Identifier("topic")}
	for range c.Count("ends", 8) {
		r.Ends = append(r.Ends, c.Uint64("end"))
	}
	if err := c.End(); err != nil {
		return SuspectsRequest{}, err
	}
	return r, nil
}
