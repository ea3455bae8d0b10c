package broker

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/sys/buffer"
)

// Expand decompresses a batch that its producer has compressed, and adds its size to charge. It returns any other batch as
// it is. The caller validates the result.
func (d *Destination) Expand(c *Conn, sent batch.Batch, charge *int64) (batch.Batch, galgo.Code) {
	if !compression.IsProducedFrames(sent) {
		return sent, galgo.CodeOK
	}
	if c.CheckBatchSize(sent.PolledSize()) != nil {
		return nil, galgo.CodeTooBigMessagePayload
	}
	more := min(int64(sent.PolledSize()), d.broker.options.ByteBudget-*charge)
	if !d.broker.acquireMore(more) {
		return nil, galgo.CodeTransientNotAccepted
	}
	*charge += more
	buffer.MakeRoom(sent.PolledSize())
	plain := d.broker.compression.ExpandProduced(sent)
	if plain == nil {
		return nil, galgo.CodeInvalidFormat
	}
	return plain, galgo.CodeOK
}

// acquireMore gives up soon, because requests that wait for memory while they hold some can block each other.
func (b *Broker) acquireMore(n int64) bool {
	if b.budget.TryAcquire(n) {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return b.budget.Acquire(ctx, n) == nil
}

// KeepCompressed has a batch that Expand has returned stored as it was sent, unless the topic asks for another codec.
func (d *Destination) KeepCompressed(b Batch, sent batch.Batch) Batch {
	if sent.IsCompressed() {
		c, _ := sent.Compressed()
		if codec := compression.Codec(c.Codec); StoredCodec(d.topic, codec) == codec {
			d.broker.noteNewestTime(sent, b.Records)
			b.Records, b.To.codec = sent, compression.None
		}
	}
	return b
}
