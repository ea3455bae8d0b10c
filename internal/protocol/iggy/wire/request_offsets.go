package wire

import (
	"galgo"
	"galgo/internal/message/codec"
)

// appendTarget writes what polls and offset requests start with.
func appendTarget(b []byte, consumer galgo.Consumer, stream, topic galgo.Identifier, p codec.OptionalPartition) []byte {
	b = codec.AppendConsumer(b, consumer)
	b = codec.AppendIdentifier(codec.AppendIdentifier(b, stream), topic)
	return codec.AppendOptionalPartition(b, p)
}

// GetOffsetRequest asks for the stored offset of a consumer: [consumer]
// [ident stream][ident topic][u8 flag, u32 partition].
type GetOffsetRequest struct {
	Consumer  galgo.Consumer
	Stream    galgo.Identifier
	Topic     galgo.Identifier
	Partition codec.OptionalPartition
}

func (r GetOffsetRequest) Append(b []byte) []byte {
	return appendTarget(b, r.Consumer, r.Stream, r.Topic, r.Partition)
}

// DecodeGetOffsetRequest reads the body. Servers respond to a decoding error with an empty
// body.
func DecodeGetOffsetRequest(body []byte) (GetOffsetRequest, error) {
	c := codec.NewReader("get consumer offset", body)
	r := GetOffsetRequest{
		Consumer:  c.ConsumerUpTo(galgo.ConsumerExternal),
		Stream:    c.Identifier("stream"),
		Topic:     c.Identifier("topic"),
		Partition: c.OptionalPartition(),
	}
	if c.Err() != nil {
		return GetOffsetRequest{}, c.Err()
	}
	return r, nil
}

// StoreOffsetRequest stores the offset of a consumer: as GetOffsetRequest, then
// [u64 offset][u8 ack].
type StoreOffsetRequest struct {
	Consumer  galgo.Consumer
	Stream    galgo.Identifier
	Topic     galgo.Identifier
	Partition codec.OptionalPartition
	Offset    uint64
	Ack       galgo.Ack
}

func (r StoreOffsetRequest) Append(b []byte) []byte {
	b = appendTarget(b, r.Consumer, r.Stream, r.Topic, r.Partition)
	return append(le.AppendUint64(b, r.Offset), byte(r.Ack))
}

// DecodeStoreOffsetRequest reads the body. Servers respond to a decoding error with
// CodeResourceNotFound.
func DecodeStoreOffsetRequest(body []byte) (StoreOffsetRequest, error) {
	c := codec.NewReader("store consumer offset", body)
	r := StoreOffsetRequest{
		Consumer:  c.ConsumerUpTo(galgo.ConsumerExternal),
		Stream:    c.Identifier("stream"),
		Topic:     c.Identifier("topic"),
		Partition: c.OptionalPartition(),
		Offset:    c.Uint64("offset"),
		Ack:       c.Ack(),
	}
	if c.Err() != nil {
		return StoreOffsetRequest{}, c.Err()
	}
	return r, nil
}

// DeleteOffsetRequest deletes the offset of a consumer: as GetOffsetRequest, then [u8 ack].
type DeleteOffsetRequest struct {
	Consumer  galgo.Consumer
	Stream    galgo.Identifier
	Topic     galgo.Identifier
	Partition codec.OptionalPartition
	Ack       galgo.Ack
}

func (r DeleteOffsetRequest) Append(b []byte) []byte {
	return append(appendTarget(b, r.Consumer, r.Stream, r.Topic, r.Partition), byte(r.Ack))
}

// DecodeDeleteOffsetRequest reads the body. Servers respond to a decoding error with
// CodeResourceNotFound.
func DecodeDeleteOffsetRequest(body []byte) (DeleteOffsetRequest, error) {
	c := codec.NewReader("delete consumer offset", body)
	r := DeleteOffsetRequest{
		Consumer:  c.ConsumerUpTo(galgo.ConsumerExternal),
		Stream:    c.Identifier("stream"),
		Topic:     c.Identifier("topic"),
		Partition: c.OptionalPartition(),
		Ack:       c.Ack(),
	}
	if c.Err() != nil {
		return DeleteOffsetRequest{}, c.Err()
	}
	return r, nil
}
