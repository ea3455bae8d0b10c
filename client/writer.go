package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
)

const (
	batchBytesDefault  = 1 << 20
	bufferBytesDefault = 32 << 20
)

// ErrWriterClosed means that the writer was closed before it accepted the record.
var ErrWriterClosed = errors.New("client: writer closed")

// WriterConfig configures a [Writer]. The zero value is for records that name their topics.
type WriterConfig struct {
	// Topic is the topic of records that name none, such as "shop.orders".
	Topic string
	// ManualPartitions sends each record to its Partition. Otherwise the key chooses the partition, by the topic's
	// [galgo.KeyHash], and records without a key go to the partitions in turn, a batch to each.
	ManualPartitions bool
	// BatchBytes limits a batch; 0 means 1 MiB. A larger record is sent alone.
	BatchBytes int
	// BufferBytes limits the batches that are not acknowledged yet; 0 means 32 MiB. Send and Write wait at the limit.
	BufferBytes int
	// Compression compresses each batch, such as compress.Zstd of galgo/client/compress; nil does not. The server stores
	// it so, unless the topic has a compression.type of its own. The limits above count the
	// bytes before compression.
	Compression Compressor
}

// Stored is where a record was stored.
type Stored struct {
	Topic     string
	Partition uint32
	Offset    uint64
}

// Writer sends records to any topics. It is safe for concurrent use, and needs only the permission to send.
//
// Each partition has one batch in flight, and collects the next one meanwhile. So a record never waits while the server
// is idle, batches grow while it is busy, and a partition stores its records in the order in which the writer accepted
// them. A batch is retried for the time of [WithRetryBudget], also at other nodes, and is stored once.
//
// If a batch still fails, the records behind it in its partition fail too. If any of them came from [Writer.Send], the
// writer refuses more records for that partition until [Writer.Flush] has returned the error. A record is therefore
// never stored after an earlier one of its key has failed unnoticed.
//
// The writer notices added partitions within 5 s. Most keys then move to another partition.
//
// Without ManualPartitions, a tombstone follows its key as in [Admin.DeleteKeys]: it covers every record of the key that was
// acknowledged before the writer accepted it, or its batch fails. So a batch with tombstones waits for a check of the
// topic, and for a read of what is new in the partitions with misplaced keys. The writer keeps those keys in memory.
type Writer struct {
	client      *Client
	cfg         WriterConfig
	mayCompress atomic.Bool // the server has said so

	ctx      context.Context // of the batches in flight
	cancel   context.CancelFunc
	senders  sync.WaitGroup
	callback sync.Mutex // is held while the functions passed to Send run

	mu       sync.Mutex
	topics   map[string]*writerTopic
	busy     map[*writerPartition]struct{} // the partitions with batches
	ready    []*writerPartition            // those of them that wait for a sender, oldest first
	blocked  []*writerPartition            // the partitions that refuse records until the next Flush
	sending  int                           // running senders
	buffered int                           // bytes
	freed    chan struct{}                 // closed when buffered drops; nil while nobody waits
	headers  []byte                        // for encoding one record
	firstErr error                         // since the last Flush
	sent     uint64                        // calls of Send
	closed   bool
}

// NewWriter returns a writer. It sends no request before the first record. Call [Writer.Close] when you are done.
func NewWriter(c *Client, cfg WriterConfig) *Writer {
	cfg.BatchBytes = min(cmp.Or(max(cfg.BatchBytes, 0), batchBytesDefault), int(c.calls.frameMax))
	cfg.BufferBytes = cmp.Or(max(cfg.BufferBytes, 0), bufferBytesDefault)
	w := &Writer{client: c, cfg: cfg, topics: map[string]*writerTopic{}, busy: map[*writerPartition]struct{}{}}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	return w
}

// Send copies a record into a batch, and returns without waiting for the server. A record without a Time or an ID gets
// the current time and a random id. ctx ends only the wait for a topic that is new or has changed, or for space in the buffer.
//
// If Send returns nil, it calls done, which may be nil, when the record is stored or has failed. These functions run one
// at a time, in the order of each partition. They must not block or call the writer.
func (w *Writer) Send(ctx context.Context, r galgo.Record, done func(Stored, error)) error {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sent++
	return w.add(ctx, &r, now, recipient{done: done, slot: w.sent})
}

// Write sends records like [Writer.Send], waits until all are stored, and sets their Topic, Partition and Offset.
//
// Records of different partitions may fail independently. After an error, [OutcomeOf] is [NotApplied] only if none was
// stored. If ctx ends, the records that were accepted are still sent.
func (w *Writer) Write(ctx context.Context, records ...galgo.Record) error {
	now, call := time.Now(), &writeCall{stored: make([]Stored, len(records)), pending: 1, done: make(chan struct{})}
	w.mu.Lock()
	var err error
	for i := 0; i < len(records) && err == nil; i++ {
		err = w.add(ctx, &records[i], now, recipient{call: call, slot: uint64(i)})
	}
	call.complete(err)
	w.mu.Unlock()
	select {
	case <-call.done:
	case <-ctx.Done():
		w.mu.Lock()
		pending := call.pending
		w.mu.Unlock()
		if pending > 0 {
			return &Error{Call: "write", Outcome: Unknown, Err: w.client.calls.withConnErr(context.Cause(ctx))}
		}
	}
	for i, s := range call.stored {
		if s.Topic != "" {
			records[i].Topic, records[i].Partition, records[i].Offset = s.Topic, s.Partition, s.Offset
		}
	}
	return call.result()
}

// writeCall is one call of Write. The writer's mutex guards it until done is closed.
type writeCall struct {
	stored  []Stored // for each record
	pending int      // records, and one more while they are being added
	applied bool
	err     error
	done    chan struct{}
}

func (c *writeCall) complete(err error) {
	c.err = cmp.Or(c.err, err)
	c.applied = c.applied || err != nil && OutcomeOf(err) != NotApplied
	if c.pending--; c.pending == 0 {
		close(c.done)
	}
}

func (c *writeCall) result() error {
	if e, ok := c.err.(*Error); ok && c.applied {
		return &Error{Call: e.Call, Outcome: Unknown, Err: e.Err}
	}
	return c.err
}

// add puts a record into a batch. The caller holds the mutex, which add releases while it waits.
func (w *Writer) add(ctx context.Context, r *galgo.Record, now time.Time, to recipient) error {
	t, err := w.admit(ctx, r, now)
	if err == nil && to.call != nil {
		err = to.call.err // An earlier record of the same Write has failed during a wait.
	}
	if err == nil {
		err = w.addTo(t, r, now, to)
	}
	if _, named := err.(*Error); err == nil || named {
		return err
	}
	return &Error{Call: fmt.Sprintf("send to %q", cmp.Or(r.Topic, w.cfg.Topic)), Err: err}
}

// admit waits until the topic of a record is known, the record can keep its order, and the buffer has space.
func (w *Writer) admit(ctx context.Context, r *galgo.Record, now time.Time) (*writerTopic, error) {
	if w.closed {
		return nil, ErrWriterClosed
	}
	t, err := w.topic(ctx, r, now)
	for err == nil && !w.closed {
		t.hasTombstones = t.hasTombstones || w.followsKey(r)
		if earlier := t.overtaken(); earlier != nil {
			err = w.await(ctx, earlier, "the keys have moved to other partitions, and earlier records are not stored yet")
			continue
		}
		if w.buffered < w.cfg.BufferBytes {
			break
		}
		if w.freed == nil {
			w.freed = make(chan struct{})
		}
		err = w.await(ctx, w.freed, fmt.Sprintf("the buffer of %d bytes (BufferBytes) is full", w.cfg.BufferBytes))
	}
	if err == nil && w.closed {
		err = ErrWriterClosed
	}
	return t, err
}

// await releases the mutex until done is closed.
func (w *Writer) await(ctx context.Context, done <-chan struct{}, why string) error {
	w.mu.Unlock()
	defer w.mu.Lock()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", why, w.client.calls.withConnErr(context.Cause(ctx)))
	}
}

// completeMessage gives the message of a record the time and the id that the record leaves out.
func completeMessage(m *galgo.Message, r *galgo.Record, now time.Time) {
	if r.Time.IsZero() {
		m.Timestamp = uint64(now.UnixMicro())
	}
	if m.ID == (galgo.MessageID{}) {
		m.ID = newMessageID(false)
	}
}

func (w *Writer) addTo(t *writerTopic, r *galgo.Record, now time.Time, to recipient) error {
	p, err := t.route(r, w.cfg.ManualPartitions)
	if err != nil {
		return err
	}
	if p.failure != nil {
		return p.refusal(p.failure, "; call Flush before sending more")
	}
	m, headers, err := record.Encode(w.headers[:0], r)
	if err != nil {
		return err
	}
	w.headers = headers
	completeMessage(&m, r, now)
	size := batch.FrameHeaderSize + len(m.Payload) + len(m.UserHeaders)
	if most := int(w.client.calls.frameMax) - t.overhead; size > most {
		return galgo.Errorf(galgo.CodeTooBigMessagePayload, "the record has %d bytes, and WithFrameMax leaves it %d", size, most)
	}
	b := w.batchFor(p, size, m.Timestamp)
	if b.add(&m, to); w.followsKey(r) {
		b.search = t.strays.next()
	}
	w.buffered += size
	return nil
}

// Flush waits until every record that was accepted before the call is stored or has failed. It returns the first failure
// of a record from [Writer.Send] since the last Flush.
func (w *Writer) Flush(ctx context.Context) error {
	w.mu.Lock()
	var last []chan struct{}
	for p := range w.busy {
		last = append(last, p.lastDone)
	}
	w.mu.Unlock()
	for _, done := range last {
		select {
		case <-done:
		case <-ctx.Done():
			return &Error{Call: "flush", Outcome: Unknown, Err: w.client.calls.withConnErr(context.Cause(ctx))}
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.blocked {
		p.failure = nil
	}
	err := w.firstErr
	w.blocked, w.firstErr = nil, nil
	return err
}

// Close flushes and ends the writer. If ctx ends first, the records that are not acknowledged fail, and some of them may
// still be stored. The client stays open.
func (w *Writer) Close(ctx context.Context) error {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	err := w.Flush(ctx)
	w.cancel()
	w.senders.Wait()
	return err
}
