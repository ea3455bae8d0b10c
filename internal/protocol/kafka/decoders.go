package kafka

import (
	"errors"
	"math/rand/v2"

	"galgo/internal/message/compression"
	"galgo/internal/protocol/kafka/records"
	"galgo/internal/sys/buffer"
)

var errNoCapacity = errors.New("timed out waiting for memory or for the partition's queue; the batch is not stored")

// errLeftWindow means that a batch has lost its place in the window, and must be submitted again.
var errLeftWindow = errors.New("the batch has left its window")

// convert validates a batch, and builds the one to store. It reserves charge bytes of the broker's memory budget.
func (p *parsedBatch) convert() error {
	limit := p.of.server.broker.BatchMax()
	if p.produced.Codec == compression.None && p.produced.StoredCodec == compression.None {
		return p.convertWith(new(records.Decoder), limit)
	}
	if limit > compression.SmallMax { // Only the decompression shows whether a batch is small.
		err := p.convertInSlot(compression.SmallMax)
		if !errors.Is(err, records.ErrTooLarge) {
			return err
		}
	}
	return p.convertInSlot(limit)
}

func (p *parsedBatch) convertInSlot(limit int) error {
	d, err := p.acquireDecoder(limit)
	if err != nil {
		return err
	}
	defer p.of.server.data.decoders.Release(d, limit)
	defer d.Reset()
	if limit > compression.SmallMax {
		buffer.MakeRoom(limit)
	}
	return p.convertWith(d, limit)
}

// acquireDecoder waits outside the window, which the other producers of the partition need. A batch that has lost its place
// in that way keeps the next one, because it might never find both free at once.
func (p *parsedBatch) acquireDecoder(limit int) (*records.Decoder, error) {
	slots := p.of.server.data.decoders
	if d := slots.TryAcquire(limit); d != nil {
		return d, nil
	}
	if !p.keepsWindow {
		p.leaveWindow()
	}
	p.of.quotas.waits.Start()
	d := slots.Acquire(p.of.beginWait(), limit)
	p.of.quotas.waits.Stop()
	if !p.keepsWindow && !p.enterWindow(0) {
		if d != nil {
			slots.Release(d, limit)
		}
		p.keepsWindow = true
		return nil, errLeftWindow
	}
	if d == nil {
		return nil, errNoCapacity
	}
	return d, nil
}

func (p *parsedBatch) convertWith(d *records.Decoder, limit int) error {
	size, err := d.Measure(&p.produced, limit)
	if err != nil {
		return err
	}
	p.produced.HasUnknown = d.HasUnknown()
	memory := p.of.server.broker.Memory()
	p.charge = min(int64(size), memory.Size())
	if !memory.TryAcquire(p.charge) {
		_, ok := p.of.conn.Acquire(p.of.beginWait(), p.charge)
		if !ok {
			return errNoCapacity
		}
	}
	space := p.of.lend(size)
	p.memory = nil
	if space == nil && buffer.Reuses(size) {
		space, p.memory = buffer.Take(size)
	} else {
		buffer.MakeRoom(size)
	}
	p.batch.Borrowed, p.batch.Memory = space != nil, p.memory
	p.batch.Records = d.Build(space[:0], rand.Uint64(), p.of.begun.UnixMilli())
	return nil
}
