package client

import (
	"cmp"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/protocol/iggy/wire"
)

// writerSendersMax limits the batches that a Writer has in flight. It leaves room for the other sends of the client.
const writerSendersMax = SendsInFlightMax / 2

// writerPartition holds the batches of a partition. The writer's mutex guards it.
type writerPartition struct {
	topic    *writerTopic
	id       uint32
	queue    []*writerBatch // not in flight yet, oldest first; only the last takes records
	lastDone chan struct{}  // of the newest batch
	lastSize int            // of the batch that was sent last
	failure  error          // not nil while the partition refuses records
}

// writerBatch is a request that is built in place, and those who wait for its result.
type writerBatch struct {
	batch.Builder
	size       int // what it counts towards BufferBytes, once it is out of the queue
	recipients []recipient
	fromSend   bool
	search     uint64        // the first search for misplaced keys that is new enough for its tombstones; 0 if it needs none
	done       chan struct{} // closed when the recipients have the result
}

// recipient gets the result of one record: a function of Send, or a call of Write.
type recipient struct {
	done  func(Stored, error)
	call  *writeCall
	slot  uint64 // of the record in the call, or the number of its Send
	index uint32 // of the record in the batch
}

func (b *writerBatch) add(m *galgo.Message, to recipient) {
	if to.index = b.Count(); to.done != nil || to.call != nil {
		b.recipients = append(b.recipients, to)
	}
	if to.call != nil {
		to.call.pending++
	} else {
		b.fromSend = true
	}
	b.Add(m)
}

// batchFor returns the batch of a partition that has room for a message.
func (w *Writer) batchFor(p *writerPartition, size int, timestamp uint64) *writerBatch {
	frames, t := &w.client.calls.frames, p.topic
	if n := len(p.queue); n > 0 {
		b := p.queue[n-1]
		if needed := len(b.Bytes) + size; needed <= w.cfg.BatchBytes && b.Accepts(timestamp) {
			if old := b.Bytes; needed > cap(old) {
				b.Bytes = append(frames.get(max(needed, 2*cap(old))), old...)
				frames.put(old)
			}
			return b
		}
		t.batchClosed(p.id)
	}
	expected := t.overhead + size
	if len(p.queue) == 0 { // A batch is usually as large as the last one, and growing it costs copies.
		expected = max(expected, min(p.lastSize, w.cfg.BufferBytes/int(t.count)))
	}
	b := &writerBatch{Builder: batch.NewBuilder(frames.get(expected)[:t.overhead-batch.HeaderSize]), done: make(chan struct{})}
	p.queue, p.lastDone = append(p.queue, b), b.done
	w.buffered += t.overhead
	if _, busy := w.busy[p]; !busy {
		w.busy[p] = struct{}{}
		w.ready = append(w.ready, p)
		if w.sending < writerSendersMax {
			w.sending++
			w.senders.Go(w.runSender)
		}
	}
	return b
}

// runSender sends batches, one at a time, until no partition waits.
func (w *Writer) runSender() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.ready) > 0 {
		p := w.ready[0]
		w.ready = w.ready[1:]
		b := p.take()
		w.mu.Unlock()
		base, err := w.send(p, b)
		w.mu.Lock()
		w.finish(p, b, base, err)
		if len(p.queue) > 0 {
			w.ready = append(w.ready, p)
		} else {
			delete(w.busy, p)
		}
	}
	w.sending--
}

func (p *writerPartition) take() *writerBatch {
	b := p.queue[0]
	p.queue[0], p.queue = nil, p.queue[1:]
	b.size, p.lastSize = len(b.Bytes), len(b.Bytes)
	if len(p.queue) == 0 {
		p.topic.batchClosed(p.id)
	}
	return b
}

// send returns the offset of the batch's first record.
func (w *Writer) send(p *writerPartition, b *writerBatch) (base uint64, err error) {
	frame, copied := b.Finish(), false
	if b.search > 0 {
		copied, err = w.sendCopies(p, frame[p.topic.overhead-batch.HeaderSize:], b.search)
	}
	if err == nil {
		base, err = w.sendFrame(p.topic, p.id, frame, b.Count())
		err = b.locateMismatch(err)
	}
	if e, ok := err.(*Error); ok && copied {
		err = &Error{Call: e.Call, Outcome: Unknown, Err: e.Err}
	}
	return base, err
}

func (w *Writer) sendFrame(t *writerTopic, partition uint32, frame []byte, messages uint32) (uint64, error) {
	frame = w.compress(frame, t.overhead-batch.HeaderSize)
	t.appendTarget(frame[:wire.HeaderSize], partition, messages)
	a, err := w.client.calls.do(w.ctx, w.client.calls.newFramedSend(t.key, partition, frame))
	placement, err := decodePlacement(t.key, partition, a, err)
	return placement.BaseOffset, err
}

// finish delivers the result of a batch. If it has failed, so do the batches behind it.
func (w *Writer) finish(p *writerPartition, b *writerBatch, base uint64, err error) {
	if err == nil {
		w.deliver(p, b, base, nil)
		return
	}
	if isGone(err) || refused(err, galgo.CodeKeyMisplaced) {
		p.topic.expires = time.Time{}
	}
	var behind []*writerBatch
	fromSend := b.fromSend
	for len(p.queue) > 0 {
		next := p.take()
		w.client.calls.frames.put(next.Bytes)
		behind, fromSend = append(behind, next), fromSend || next.fromSend
	}
	if fromSend {
		p.failure, w.firstErr, w.blocked = err, cmp.Or(w.firstErr, err), append(w.blocked, p)
	}
	for _, next := range behind { // Their calls must know before deliver releases the mutex.
		for _, to := range next.recipients {
			if to.call != nil {
				to.call.err = cmp.Or(to.call.err, p.refusal(err, ""))
			}
		}
	}
	w.deliver(p, b, 0, err)
	for _, next := range behind {
		w.deliver(p, next, 0, p.refusal(err, ""))
	}
}

// refusal is the error of a record that is not sent because an earlier one has failed.
func (p *writerPartition) refusal(cause error, advice string) error {
	return &Error{Call: describe("send to", p.topic.name, "/", p.id), Err: fmt.Errorf("an earlier record of the partition has failed (%w)%s", cause, advice)}
}

// deliver frees a batch and informs its recipients. It releases the mutex while it calls the program's functions.
func (w *Writer) deliver(p *writerPartition, b *writerBatch, base uint64, err error) {
	defer close(b.done)
	w.buffered -= b.size
	if w.freed != nil {
		close(w.freed)
		w.freed = nil
	}
	stored := func(to *recipient) Stored {
		if err != nil {
			return Stored{}
		}
		return Stored{p.topic.name, p.id, base + uint64(to.index)}
	}
	callbacks := false
	for i := range b.recipients {
		to := &b.recipients[i]
		if to.call == nil {
			callbacks = true
			continue
		}
		to.call.stored[to.slot], to.call.applied = stored(to), to.call.applied || err == nil
		to.call.complete(err)
	}
	if !callbacks {
		return
	}
	w.mu.Unlock()
	defer w.mu.Lock()
	w.callback.Lock()
	defer w.callback.Unlock()
	for i := range b.recipients {
		if to := &b.recipients[i]; to.done != nil {
			to.done(stored(to), err)
		}
	}
}
