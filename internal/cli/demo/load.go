package demo

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/client"
)

// partitionLoad has the counts of the producer and the consumer of one partition.
type partitionLoad struct {
	id      uint32
	padding string        // follows the number in each message
	pace    time.Duration // between two batches
	acked   atomic.Int64  // messages acknowledged
	read    atomic.Int64  // messages read, each checked
	pause   atomic.Int64  // longest time between two acknowledgements, in ns
}

const batchSize = 10

func (p *partitionLoad) payload(number int64) string {
	return fmt.Sprintf("partition %d, message %d%s", p.id, number, p.padding)
}

// produce sends numbered messages, one batch at a time, until ctx is done. It waits for the
// acknowledgement of the last batch.
func (p *partitionLoad) produce(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
	last := time.Now()
	for next := 0; ctx.Err() == nil; next += batchSize {
		batch := make([]galgo.Message, batchSize)
		for i := range batch {
			batch[i].Payload = []byte(p.payload(int64(next + i)))
		}
		if _, err := c.SendMessages(context.WithoutCancel(ctx), stream, topic, galgo.ToPartition(p.id), batch); err != nil {
			return fmt.Errorf("message %d of partition %d: %w", next, p.id, err)
		}
		if took := time.Since(last); int64(took) > p.pause.Load() {
			p.pause.Store(int64(took))
		}
		p.acked.Add(batchSize)
		time.Sleep(p.pace)
		last = time.Now()
	}
	return nil
}

// consume reads the partition from its beginning and compares each message with the one that was sent.
// It ends when ctx has ended and all acknowledged messages were read.
func (p *partitionLoad) consume(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
	for next := int64(0); ; {
		if ctx.Err() != nil && next >= p.acked.Load() {
			return nil
		}
		n, err := p.poll(context.WithoutCancel(ctx), c, stream, topic, next)
		if err != nil {
			return err
		}
		next += n
		p.read.Store(next)
		if n == 0 {
			time.Sleep(5*time.Millisecond + 2*p.pace)
		}
	}
}

// poll reads and checks the messages from an offset on, and returns how many there were.
func (p *partitionLoad) poll(ctx context.Context, c *client.Client, stream, topic galgo.Identifier, next int64) (n int64, err error) {
	b, err := c.Poll(ctx, client.PollRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: stream, Topic: topic,
		Partition: p.id, Strategy: galgo.FromOffset(uint64(next)), Count: 1000,
	})
	if err != nil {
		return 0, fmt.Errorf("poll of partition %d: %w", p.id, err)
	}
	for m := range b.Messages() {
		want := p.payload(next + n)
		if m.Offset != uint64(next+n) || string(m.Payload) != want {
			return 0, fmt.Errorf("lost, duplicated or reordered: offset %d of partition %d holds %.40q, where %.40q was sent", m.Offset, p.id, m.Payload, want)
		}
		n++
	}
	return n, nil
}

// readAll reads and checks all acknowledged messages at one node.
func (p *partitionLoad) readAll(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
	for next := int64(0); next < p.acked.Load(); {
		n, err := p.poll(ctx, c, stream, topic, next)
		if err != nil {
			return err
		}
		next += n
		if n == 0 {
			select {
			case <-ctx.Done():
				return fmt.Errorf("partition %d has %d messages, but %d were acknowledged", p.id, next, p.acked.Load())
			case <-time.After(5 * time.Millisecond):
			}
		}
	}
	return nil
}
