package wire

import (
	"galgo"
	"galgo/internal/message/codec"
)

// OpenSideRequest is the body of CommandOpenSide: [16 client id][u64 session], and then the body of a login. The response
// is that of the login, without a result section.
type OpenSideRequest struct {
	Client  galgo.ClientID
	Session uint64
	Login   []byte
}

func (r OpenSideRequest) Append(b []byte) []byte {
	return append(le.AppendUint64(append(b, r.Client[:]...), r.Session), r.Login...)
}

// DecodeOpenSideRequest returns a Login that aliases the body.
func DecodeOpenSideRequest(body []byte) (r OpenSideRequest, _ error) {
	c := codec.NewReader("open side connection", body)
	copy(r.Client[:], c.Bytes("client", uint64(len(r.Client))))
	r.Session, r.Login = c.Uint64("session"), c.Rest()
	if c.Err() != nil {
		return OpenSideRequest{}, c.Err()
	}
	return r, nil
}

// BarrierPartitionsMax limits the partitions of a BarrierRequest.
const BarrierPartitionsMax = 255

// BarrierFailed is the response to a BarrierRequest if a partition has not responded in time. It is no retriable error,
// because a client would then wait for a partition that its next read may not concern.
const BarrierFailed = 1

// BarrierRequest is the body of CommandBarrier: [ident stream][ident topic][u8 count][u32 partition]*count, and the byte 1 for
// AfterQueued. The response is empty, or the byte BarrierFailed.
type BarrierRequest struct {
	Stream, Topic galgo.Identifier
	Partitions    []uint32
	AfterQueued   bool // It also waits for the batches that the server holds back.
}

func (r BarrierRequest) Append(b []byte) []byte {
	b = append(codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic), uint8(len(r.Partitions)))
	for _, id := range r.Partitions {
		b = le.AppendUint32(b, id)
	}
	if r.AfterQueued {
		b = append(b, 1)
	}
	return b
}

func DecodeBarrierRequest(body []byte) (BarrierRequest, error) {
	c := codec.NewReader("barrier", body)
	r := BarrierRequest{Stream: c.Identifier("stream"), Topic: c.Identifier("topic")}
	for range c.Uint8("count") {
		r.Partitions = append(r.Partitions, c.Uint32("partition"))
	}
	r.AfterQueued = c.Left() > 0 && c.Bool("after queued")
	if err := c.End(); err != nil {
		return BarrierRequest{}, err
	}
	return r, nil
}
