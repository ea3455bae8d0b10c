package client

import (
	"context"
	"errors"
	"sync"

	"galgo"
	"galgo/internal/message/batch"
)

// Defaults and bounds of a Producer.
const (
	batchMessagesDefault = 1000
	batchBytesDefault    = 1 << 20
	batchesInFlight      = 1
)

// ErrProducerClosed means that the producer was closed before it accepted the message.
var ErrProducerClosed = errors.New("client: producer closed")

// Producer sends messages to one topic in batches. It sends the next batch, with all messages that
// have accumulated, as soon as the previous one is acknowledged. So there is no linger time while
// the server is idle, and batches grow while it is busy.
//
// With one batch in flight, the default, the messages of a partition are stored in the order of
// Send. With more, a batch can overtake an earlier one that is retried (code 58), or that has
// gone to another node.
type Producer struct {
	client *Client
	key    topicKey
	to     galgo.Partitioning

	messagesMax int
	bytesMax    int
	inFlight    chan struct{} // a token per batch in flight
	wake        chan struct{} // capacity 1: there is an open batch to send
	cancel      context.CancelFunc
	ended       chan struct{} // loop has returned

	mu         sync.Mutex
	open       *producerBatch // the batch that Send adds to; nil if no message is waiting
	drained    chan struct{}  // closed when the open batch is sent
	unfinished map[*producerBatch]struct{}
	firstErr   error // since the last Flush
	closed     bool
}

// producerBatch is a batch and, once done is closed, its result.
type producerBatch struct {
	messages  []galgo.Message
	bytes     int
	done      chan struct{} // closed when placement or err is set
	placement Placement
	err       error
}

// ProducerOption changes how a Producer works.
type ProducerOption func(*Producer)

// WithBatchMessages sets the maximum number of messages per batch; the default is 1000.
func WithBatchMessages(n int) ProducerOption { return func(p *Producer) { p.messagesMax = max(n, 1) } }

// WithBatchBytes sets the maximum size of a batch, headers included; the default is 1 MiB. A larger
// message is sent in its own batch.
func WithBatchBytes(n int) ProducerOption { return func(p *Producer) { p.bytesMax = max(n, 1) } }

// WithBatchesInFlight sets the maximum number of batches in flight, 1..SendsInFlightMax; the
// default is 1. They also count towards WithMaxInFlight.
func WithBatchesInFlight(n int) ProducerOption {
	return func(p *Producer) { p.inFlight = make(chan struct{}, min(max(n, 1), SendsInFlightMax)) }
}

// NewProducer starts a producer for a topic. With [galgo.Balanced] each batch goes to the
// next partition. Call [Producer.Close] when you are done.
func (c *Client) NewProducer(stream, topic galgo.Identifier, to galgo.Partitioning, opts ...ProducerOption) (*Producer, error) {
	if err := checkSend(stream, topic, to); err != nil {
		return nil, err
	}
	p := &Producer{
		client: c, key: topicKey{stream, topic}, to: to,
		messagesMax: batchMessagesDefault, bytesMax: batchBytesDefault,
		inFlight:   make(chan struct{}, batchesInFlight),
		wake:       make(chan struct{}, 1),
		ended:      make(chan struct{}),
		unfinished: make(map[*producerBatch]struct{}),
	}
	for _, opt := range opts {
		opt(p)
	}
	ctx, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	go func() {
		defer close(p.ended)
		p.loop(ctx)
	}()
	return p, nil
}

// Receipt is the future result of a message that was passed to Send.
type Receipt struct {
	batch *producerBatch
	index int
}

// Done returns a channel that is closed when the message is stored or has failed permanently.
func (r Receipt) Done() <-chan struct{} { return r.batch.done }

// Wait waits until the message is stored, and returns its partition and, in BaseOffset, its offset.
func (r Receipt) Wait(ctx context.Context) (Placement, error) {
	select {
	case <-r.batch.done:
	case <-ctx.Done():
		return Placement{}, context.Cause(ctx)
	}
	placement := r.batch.placement
	placement.BaseOffset += uint64(r.index)
	return placement, r.batch.err
}

// Send adds a message to the batch that is being filled. If that batch is full, Send blocks until
// it is sent. Do not modify the message's payload or headers until the channel of [Receipt.Done] is
// closed.
func (p *Producer) Send(ctx context.Context, m galgo.Message) (Receipt, error) {
	for {
		r, drained, err := p.add(m)
		if drained == nil {
			return r, err
		}
		select {
		case <-drained:
		case <-ctx.Done():
			return Receipt{}, context.Cause(ctx)
		}
	}
}

// add adds the message to the open batch. If the batch is full, it returns a channel that is closed
// when the batch is sent.
func (p *Producer) add(m galgo.Message) (Receipt, <-chan struct{}, error) {
	size := batch.FrameHeaderSize + len(m.Payload) + len(m.UserHeaders)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return Receipt{}, nil, ErrProducerClosed
	}
	b := p.open
	if b == nil {
		b = &producerBatch{done: make(chan struct{})}
		p.open, p.drained = b, make(chan struct{})
		p.unfinished[b] = struct{}{}
		select {
		case p.wake <- struct{}{}:
		default:
		}
	} else if len(b.messages) >= p.messagesMax || b.bytes+size > p.bytesMax {
		return Receipt{}, p.drained, nil
	}
	b.messages = append(b.messages, m)
	b.bytes += size
	return Receipt{b, len(b.messages) - 1}, nil, nil
}

// loop sends batches in the order in which they were opened.
func (p *Producer) loop(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for range p.wake {
		p.inFlight <- struct{}{}
		b := p.take()
		k, partition, err := p.submit(ctx, b)
		if err != nil {
			p.end(b, Placement{}, err)
			continue
		}
		wg.Go(func() {
			a, err := p.client.calls.finish(ctx, k)
			placement, err := decodePlacement(p.key, partition, a, err)
			p.end(b, placement, err)
		})
	}
}

func (p *Producer) take() *producerBatch {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := p.open
	p.open = nil
	close(p.drained)
	return b
}

// submit starts to send a batch. Once it returns, the batch is queued ahead of any later one.
func (p *Producer) submit(ctx context.Context, b *producerBatch) (*call, uint32, error) {
	partition, err := p.client.resolve(ctx, p.key, p.to)
	if err != nil {
		return nil, 0, err
	}
	stored, hidesKey, err := p.client.topics.withKey(p.key, p.to, b.messages)
	if err != nil {
		return nil, 0, err
	}
	fill(stored, now(), hidesKey)
	k, err := p.client.calls.newSend(p.key, partition, stored)
	if err == nil {
		err = p.client.calls.begin(ctx, k)
	}
	if err != nil {
		return nil, 0, sendError(p.key, partition, err)
	}
	return k, partition, nil
}

func (p *Producer) end(b *producerBatch, placement Placement, err error) {
	<-p.inFlight
	if refused(err, galgo.CodeResourceNotFound) {
		p.client.topics.invalidate(p.key)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	b.placement, b.err, b.messages = placement, err, nil
	if p.firstErr == nil {
		p.firstErr = err
	}
	delete(p.unfinished, b)
	close(b.done)
}

// Flush waits until every message that Send has accepted is stored or has failed. It
// returns the first failure since the last Flush.
func (p *Producer) Flush(ctx context.Context) error {
	p.mu.Lock()
	waiting := make([]*producerBatch, 0, len(p.unfinished))
	for b := range p.unfinished {
		waiting = append(waiting, b)
	}
	p.mu.Unlock()
	for _, b := range waiting {
		select {
		case <-b.done:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.firstErr
	p.firstErr = nil
	return err
}

// Close flushes and ends the producer. If ctx ends first, the messages that are not stored
// yet fail; whether they will be stored may be unknown.
func (p *Producer) Close(ctx context.Context) error {
	p.mu.Lock()
	if !p.closed {
		p.closed = true
		close(p.wake) // a last batch that woke the loop is still received
	}
	p.mu.Unlock()
	err := p.Flush(ctx)
	p.cancel()
	<-p.ended
	return err
}
