package cli

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/message/record"
)

// These limit what a backlog sorts at a time.
const (
	backlogMessagesMax = 100_000
	backlogBytesMax    = 64 << 20
)

// backlog is the output for the messages that tail prints before the new ones. A reader has no order between partitions,
// so it holds them, and passes them on in the order of the server's time.
type backlog struct {
	next *reading
	cfg  client.ReaderConfig
	last int // keeps only this many of the newest, unless it is 0

	ends  map[uint32]uint64 // where the new messages begin in each partition
	times map[uint32]uint64 // the latest in each partition
	held  []heldMessage
	bytes int
}

type heldMessage struct {
	galgo.Message
	partition uint32
	order     uint64 // never falls within a partition, whatever its clocks have done
}

// printBefore prints the backlog up to the start of the reader of the new messages, so that none is missed or repeated.
func (b *backlog) printBefore(ctx context.Context, reader *client.Reader) error {
	starts, err := reader.Lag(ctx)
	if err != nil {
		return err
	}
	b.ends, b.times = map[uint32]uint64{}, map[uint32]uint64{}
	for _, p := range starts {
		b.ends[p.Partition] = p.Next
	}
	r := newReading(b.next.e, b.next.client, b.next.command, b)
	r.isEndless = true
	err = r.run(ctx, b.cfg)
	if err != nil || ctx.Err() != nil {
		return err
	}
	b.sort()
	return b.release(ctx)
}

func (b *backlog) print(ctx context.Context, m *readMessage) error {
	if m.Offset >= b.ends[m.Partition] {
		return nil
	}
	b.times[m.Partition] = max(b.times[m.Partition], m.stored.ServerTimestamp)
	held := heldMessage{m.stored, m.Partition, b.times[m.Partition]}
	held.Payload, held.UserHeaders = bytes.Clone(held.Payload), bytes.Clone(held.UserHeaders)
	b.held, b.bytes = append(b.held, held), b.bytes+sizeInBatch(held.Message)
	switch {
	case b.last > 0 && len(b.held) >= 2*b.last:
		b.sort()
	case b.last == 0 && (len(b.held) >= backlogMessagesMax || b.bytes >= backlogBytesMax):
		b.sort()
		return b.release(ctx)
	}
	return nil
}

func (b *backlog) flush() error { return b.next.out.flush() }

// sort also drops the messages that are not among the last.
func (b *backlog) sort() {
	slices.SortFunc(b.held, func(x, y heldMessage) int {
		return cmp.Or(cmp.Compare(x.order, y.order), cmp.Compare(x.partition, y.partition), cmp.Compare(x.Offset, y.Offset))
	})
	if b.last > 0 {
		b.held = slices.Delete(b.held, 0, max(len(b.held)-b.last, 0))
	}
}

func (b *backlog) release(ctx context.Context) error {
	var decoder record.Decoder
	r := galgo.Record{Topic: b.cfg.Topics[0]}
	for _, m := range b.held {
		r.Partition = m.partition
		decoder.Decode(m.Message, &r)
		err := b.next.printIfSelected(ctx, &r, m.Message)
		if err != nil {
			return err
		}
	}
	b.held, b.bytes = nil, 0
	return nil
}
