package kafka

import (
	"context"
	"errors"

	"galgo/internal/compression"
	"galgo/internal/protocol/kafka/records"
)

// measure validates a batch and returns its stored size, at most limit. On success the caller
// builds the batch with the decoder and then calls done.
func (r *request) measure(ctx context.Context, p records.Produced, limit int) (d *records.Decoder, size int, done func(), err error) {
	if p.Codec == compression.None && p.StoredCodec == compression.None {
		d = new(records.Decoder)
		size, err = d.Measure(p, limit)
		return d, size, func() {}, err
	}
	if limit > compression.SmallMax { // Only the decompression shows whether a batch is small.
		d, size, done, err = r.measureInSlot(ctx, p, compression.SmallMax)
		if !errors.Is(err, records.ErrTooLarge) {
			return d, size, done, err
		}
	}
	return r.measureInSlot(ctx, p, limit)
}

func (r *request) measureInSlot(ctx context.Context, p records.Produced, limit int) (d *records.Decoder, size int, done func(), err error) {
	slots := r.server.data.decoders
	r.quotas.waits.Start()
	d = slots.Acquire(ctx, limit)
	r.quotas.waits.Stop()
	if d == nil {
		return nil, 0, nil, errNoCapacity
	}
	done = func() {
		d.Reset()
		slots.Release(d, limit)
	}
	size, err = d.Measure(p, limit)
	if err != nil {
		done()
	}
	return d, size, done, err
}
