package client

import (
	"context"
	"sync"
	"sync/atomic"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
)

// writerStrays shares the searches for the misplaced keys of a topic among the senders of a Writer.
type writerStrays struct {
	begun atomic.Uint64 // the number of the last search

	mu    sync.Mutex // is held during a search
	index strayKeys
	err   error // of the last search
}

// next returns the number of the first search that will see all that is acknowledged by now.
func (s *writerStrays) next() uint64 { return s.begun.Load() + 1 }

// copiesOf returns the tombstones of a batch by the partitions that need them, according to a search with at least
// that number.
func (s *writerStrays) copiesOf(ctx context.Context, b batch.Batch, own uint32, search uint64) (map[uint32][]batch.Frame, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begun.Load() < search {
		s.begun.Add(1)
		s.err = s.index.update(ctx)
	}
	if s.err != nil || !s.index.Compacted {
		return nil, s.err
	}
	var r record.Record
	var ids []uint32
	copies, frames := map[uint32][]batch.Frame{}, b.Frames()
	for frames.Next() {
		f := frames.Frame()
		if r.Read(f.UserHeaders()); !r.Null || r.Key == nil {
			continue
		}
		ids = s.index.partitionsOf(ids, r.Key)
		for _, id := range ids {
			if id != own {
				copies[id] = append(copies[id], f)
			}
		}
	}
	return copies, nil
}

// followsKey reports whether a record is a tombstone that must reach every partition with its key.
func (w *Writer) followsKey(r *galgo.Record) bool {
	return r.Tombstone && r.Key != nil && !w.cfg.ManualPartitions
}

// sendCopies stores the tombstones of a batch in the other partitions that have their keys. It runs before the batch is
// sent, so the batch fails with it, and later values of the keys wait.
func (w *Writer) sendCopies(p *writerPartition, b batch.Batch, search uint64) (anyStored bool, _ error) {
	t := p.topic
	copies, err := t.strays.copiesOf(w.ctx, b, p.id, search)
	for id, tombstones := range copies {
		c := batch.NewBuilder(w.client.calls.frames.get(t.overhead)[:t.overhead-batch.HeaderSize])
		for _, f := range tombstones {
			c.Add(&galgo.Message{ID: f.ID(), Timestamp: b.OriginTimestamp() + uint64(f.TimestampDelta()), Payload: f.Payload(), UserHeaders: f.UserHeaders()})
		}
		if _, err := w.sendFrame(t, id, c.Finish(), uint32(len(tombstones))); err != nil {
			return anyStored, err
		}
		anyStored = true
	}
	return anyStored, err
}

// overtaken returns the end of a batch that a new record must wait for, or nil. After keys have moved, a tombstone
// would miss a value that is still on its way to the old partition, or follow its key and delete a later one.
func (t *writerTopic) overtaken() chan struct{} {
	for ; t.hasTombstones && len(t.beforeMove) > 0; t.beforeMove = t.beforeMove[1:] {
		select {
		case <-t.beforeMove[0]:
		default:
			return t.beforeMove[0]
		}
	}
	return nil
}
