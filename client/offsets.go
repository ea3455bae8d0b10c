package client

import (
	"context"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
)

// Offset is the position of a consumer in a partition.
type Offset struct {
	PartitionID uint32
	Current     uint64 // of the last message of the partition
	Stored      uint64 // of the last message that the consumer has processed
}

// Offset reads the offset of a consumer; found is false if none is stored.
func (c *Client) Offset(ctx context.Context, consumer galgo.Consumer, stream, topic galgo.Identifier, partition uint32) (offset Offset, found bool, err error) {
	call := describe("get offset of", consumer, " in ", stream, "/", topic, "/", partition)
	if err := checkTarget(call, consumer.ID, stream, topic); err != nil {
		return Offset{}, false, err
	}
	body := wire.GetOffsetRequest{Consumer: consumer, Stream: stream, Topic: topic, Partition: codec.Partition(partition)}
	offset, err = query(ctx, c, call, wire.CommandGetConsumerOffset, body, func(payload []byte) (Offset, error) {
		found = len(payload) > 0
		if !found {
			return Offset{}, nil
		}
		o, err := wire.DecodeConsumerOffset(payload)
		return Offset{PartitionID: o.PartitionID, Current: o.CurrentOffset, Stored: o.StoredOffset}, err
	})
	return offset, found && err == nil, err
}

// StoreOffset commits that a consumer has processed all messages up to and including offset, which
// may be lower than the stored one. If the partition has not reached the offset, the error has
// CodeInvalidOffset.
func (c *Client) StoreOffset(ctx context.Context, consumer galgo.Consumer, stream, topic galgo.Identifier, partition uint32, offset uint64) error {
	call := describe("store offset of", consumer, " in ", stream, "/", topic, "/", partition)
	if err := checkTarget(call, consumer.ID, stream, topic); err != nil {
		return err
	}
	k := c.calls.newCall(call, wire.CommandStoreConsumerOffset, wire.StoreOffsetRequest{
		Consumer: consumer, Stream: stream, Topic: topic, Partition: codec.Partition(partition), Offset: offset, Ack: galgo.AckQuorum,
	})
	_, err := c.do(ctx, k)
	return err
}

// DeleteOffset deletes the stored offset of a consumer. If none is stored the error has
// CodeConsumerOffsetNotFound.
func (c *Client) DeleteOffset(ctx context.Context, consumer galgo.Consumer, stream, topic galgo.Identifier, partition uint32) error {
	call := describe("delete offset of", consumer, " in ", stream, "/", topic, "/", partition)
	if err := checkTarget(call, consumer.ID, stream, topic); err != nil {
		return err
	}
	k := c.calls.newCall(call, wire.CommandDeleteConsumerOffset, wire.DeleteOffsetRequest{
		Consumer: consumer, Stream: stream, Topic: topic, Partition: codec.Partition(partition), Ack: galgo.AckQuorum,
	})
	_, err := c.do(ctx, k)
	if refused(err, galgo.CodeConsumerOffsetNotFound) && k.maybeApplied {
		return nil // an earlier attempt of this call has deleted it
	}
	return err
}
