package iggyapi

import (
	"bytes"
	"fmt"
	"net/http"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/batch"
	"galgo/internal/protocol/httpapi"
)

const durabilityHeader = "Iggy-Durability"

func send(r *httpapi.Request) error {
	p := paramsOf(r)
	stream, topic := p.id("stream"), p.id("topic")
	ack := p.oneOf("ack", p.get("ack", "replicated"), "replicated", "none")
	if p.err != nil {
		return p.err
	}
	at, err := store(p, stream, topic)
	if err != nil {
		return err
	}
	header := r.Writer().Header()
	switch {
	case ack == "none": // the send has waited anyway, which limits the data in flight and reports errors
		header.Set(durabilityHeader, "none")
		return r.Bytes(http.StatusAccepted, "", nil)
	case at.RequiresSync(r.Conn.View()):
		header.Set(durabilityHeader, galgo.DurabilityPersisted)
	default:
		header.Set(durabilityHeader, galgo.DurabilityReplicated)
	}
	return r.Bytes(http.StatusCreated, jsonType, fmt.Appendf(nil,
		`{"confirmations":[{"stream_id":%d,"topic_id":%d,"partition_id":%d,"base_offset":%d}]}`+"\n", at.Stream, at.Topic, at.Partition, at.Base))
}

func store(p *params, stream, topic galgo.Identifier) (httpapi.Stored, error) {
	r := p.r
	body, err := r.ReadJSON()
	if err != nil {
		return httpapi.Stored{}, err
	}
	// Short messages grow: each gets a frame header in the batch and in its copy. Counting braces
	// bounds their number.
	if err := r.ReserveGrowth(2 * batch.FrameHeaderSize * min(bytes.Count(body, []byte("{")), len(body)/len(`{"payload":""}`))); err != nil {
		return httpapi.Stored{}, err
	}
	s := sendDecoders.Get().(*sendDecoder)
	defer s.recycle()
	if err := s.decode(body); err != nil {
		return httpapi.Stored{}, err
	}
	// The node keeps the batch, so it gets a copy without spare capacity.
	part := httpapi.Part{Partitioning: s.to, Incarnation: p.incarnation(s.context), Build: func() (batch.Batch, error) { return bytes.Clone(s.batch), nil }}
	if p.err != nil {
		return httpapi.Stored{}, p.err
	}
	stored, err := r.Send(stream, topic, func(broker.Partitioner) []httpapi.Part { return []httpapi.Part{part} })
	switch {
	case err == nil:
		return stored[0], nil
	case s.to.Kind == galgo.PartitioningPartition:
		err = namePartition(err, s.to.PartitionID)
	}
	return httpapi.Stored{}, err
}

// flush only checks that the partition exists: acknowledged messages are already as durable as
// their topic requires.
func flush(r *httpapi.Request) error {
	p := paramsOf(r)
	stream, topic, partition := p.id("stream"), p.id("topic"), p.pathNumber("partition")
	if p.err != nil {
		return p.err
	}
	if code := r.Try(func() galgo.Code {
		_, code := r.Conn.Destination(r.Session, stream, topic, galgo.ToPartition(partition))
		return code
	}); code != galgo.CodeOK {
		return r.Refusal(code)
	}
	return r.Bytes(http.StatusOK, "", nil)
}
