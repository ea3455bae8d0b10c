package kafka

import (
	"errors"
	"math/rand/v2"

	"galgo/internal/broker"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/protocol/kafka/records"
)

var errNoCapacity = errors.New("timed out waiting for memory or for the partition's queue; the batch is not stored")

// convert validates a batch, and builds the one to store. It reserves charge bytes of the broker's memory budget.
func (p *production) convert(produced *records.Produced) (_ batch.Batch, charge int64, _ error) {
	limit := broker.PollBatchesMax(int(p.server.cfg.MessageBus.MaxMessageSize))
	if produced.Codec == compression.None && produced.StoredCodec == compression.None {
		return p.convertWith(new(records.Decoder), produced, limit)
	}
	if limit > compression.SmallMax { // Only the decompression shows whether a batch is small.
		if b, charge, err := p.convertInSlot(produced, compression.SmallMax); !errors.Is(err, records.ErrTooLarge) {
			return b, charge, err
		}
	}
	return p.convertInSlot(produced, limit)
}

func (p *production) convertInSlot(produced *records.Produced, limit int) (_ batch.Batch, charge int64, _ error) {
	slots := p.server.data.decoders
	p.quotas.waits.Start()
	d := slots.Acquire(p.untilDeadline(), limit)
	p.quotas.waits.Stop()
	if d == nil {
		return nil, 0, errNoCapacity
	}
	defer slots.Release(d, limit)
	defer d.Reset()
	return p.convertWith(d, produced, limit)
}

func (p *production) convertWith(d *records.Decoder, produced *records.Produced, limit int) (_ batch.Batch, charge int64, _ error) {
	size, err := d.Measure(*produced, limit)
	if err != nil {
		return nil, 0, err
	}
	produced.HasUnknown = d.HasUnknown()
	memory := p.server.broker.Memory()
	if charge = min(int64(size), memory.Size()); !memory.TryAcquire(charge) {
		if _, ok := p.conn.Acquire(p.untilDeadline(), charge); !ok {
			return nil, 0, errNoCapacity
		}
	}
	return d.Build(rand.Uint64(), p.begun.UnixMilli()), charge, nil
}
