package classic

import (
	"galgo"
	"galgo/internal/message/codec"
)

// ConsumerTarget is the prefix of polls and offset requests: [consumer][ident stream][ident
// topic][u8 flag, u32 partition].
type ConsumerTarget struct {
	Consumer  galgo.Consumer
	Stream    galgo.Identifier
	Topic     galgo.Identifier
	Partition codec.OptionalPartition
}

func (r *reader) consumerTarget() ConsumerTarget {
	return ConsumerTarget{
		Consumer:  r.consumer(),
		Stream:    r.identifier("stream"),
		Topic:     r.identifier("topic"),
		Partition: r.partition(),
	}
}

// PollRequest asks for messages: [target][u8 kind, u64 value][u32 count][u8 auto commit].
type PollRequest struct {
	ConsumerTarget
	Strategy   galgo.PollingStrategy
	Count      uint32
	AutoCommit bool
}

func DecodePollRequest(g Generation, body []byte) (PollRequest, error) {
	r := read(g, "poll messages", body)
	return result(&r, PollRequest{
		ConsumerTarget: r.consumerTarget(),
		Strategy:       r.Strategy(),
		Count:          r.Uint32("count"),
		AutoCommit:     r.Bool("auto commit"),
	})
}

// OffsetRequest asks for the stored offset of a consumer, or deletes it: [target].
type OffsetRequest struct{ ConsumerTarget }

func DecodeOffsetRequest(g Generation, body []byte) (OffsetRequest, error) {
	r := read(g, "consumer offset", body)
	return result(&r, OffsetRequest{r.consumerTarget()})
}

// StoreOffsetRequest stores the offset of a consumer: [target][u64 offset].
type StoreOffsetRequest struct {
	ConsumerTarget
	Offset uint64
}

func DecodeStoreOffsetRequest(g Generation, body []byte) (StoreOffsetRequest, error) {
	r := read(g, "store consumer offset", body)
	return result(&r, StoreOffsetRequest{ConsumerTarget: r.consumerTarget(), Offset: r.Uint64("offset")})
}

// FlushRequest asks for the messages of a partition to be written: [ident stream]
// [ident topic][u32 partition][u8 fsync].
type FlushRequest struct {
	Stream      galgo.Identifier
	Topic       galgo.Identifier
	PartitionID uint32
	Fsync       bool
}

func DecodeFlushRequest(g Generation, body []byte) (FlushRequest, error) {
	r := read(g, "flush", body)
	return result(&r, FlushRequest{
		Stream:      r.identifier("stream"),
		Topic:       r.identifier("topic"),
		PartitionID: r.id("partition"),
		Fsync:       r.Bool("fsync"),
	})
}
