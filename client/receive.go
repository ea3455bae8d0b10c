package client

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"math"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/message/record"
	"galgo/internal/protocol/iggy/wire"
)

const (
	// receiveBytes limits a response, unless its first message is larger.
	receiveBytes = 2 << 20
	// receivePause is the time between receives that cannot wait at the server.
	receivePause = 200 * time.Millisecond
)

// Delivery is a message that a worker has leased. It stays valid, but shares memory with the others of its response;
// [galgo.Record.Clone] keeps a record without them.
type Delivery struct {
	galgo.Record
	Attempt uint32        // 1 for the first delivery
	Lease   time.Duration // from the receive, and from each renewal

	// Acknowledgements use these, so that a program may change the record.
	lease  *lease
	offset uint64
}

// lease is what the messages of one response share.
type lease struct {
	wire.Lease
	duration time.Duration
	// It has begun between these times.
	requested, received time.Time
	bytes               int
}

// ReceiveOptions says what [Queue.Receive] asks for.
type ReceiveOptions struct {
	Max   int           // the most messages; 0 means 1
	Wait  time.Duration // how long to wait if there are none
	Lease time.Duration // 0 means the setting of the queue
	// Acks are applied first, as by [Queue.Acknowledge], but in the same request and commit. Only their Err tells of a failure.
	// Once messages are received, the acknowledgements are retried for at most a tenth of their lease.
	Acks []Ack
}

// Receive leases messages of one partition, or returns none after the wait. The caller acknowledges each before its lease
// ends. Without Acks, it creates the queue if there is none. [Queue.Work] does all that for a handler.
func (q Queue) Receive(ctx context.Context, o ReceiveOptions) ([]Delivery, error) {
	r, err := q.newReceive(o.Lease)
	if err == nil && (o.Max < 0 || o.Wait < 0) {
		err = badOption("Max is %d and Wait is %v, want 0 or more", o.Max, o.Wait)
	}
	if err = cmp.Or(err, checkAcks(o.Acks)); err != nil {
		return nil, failAcks(o.Acks, err)
	}
	r.Max, r.Create = uint32(min(max(o.Max, 1), wire.AckedMax)), len(o.Acks) == 0
	end := time.Now().Add(o.Wait)
	if len(o.Acks) > 0 {
		got, err := q.exchange(ctx, r, o.Acks)
		if len(got) > 0 { // Their leases are running.
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, got[0].Lease/10)
			defer cancel()
		}
		if q.repeatAcks(ctx, o.Acks); len(got) > 0 || o.Wait == 0 || err != nil && !isRetriable(err) {
			return got, err
		}
	}
	for ; ; r.Create = false {
		if got, err := q.pollOrGiveBack(ctx, r, time.Until(end)); len(got) > 0 || err != nil || !time.Now().Before(end) {
			return got, err
		}
	}
}

func (q Queue) newReceive(lease time.Duration) (wire.ReceiveRequest, error) {
	r := wire.ReceiveRequest{Topic: q.named.Topic, Queue: q.named.Name, MaxBytes: min(receiveBytes, q.c.calls.frameMax/2), LeaseMillis: millisOf(lease)}
	if lease < 0 {
		return r, badOption("the lease is %v, want 0 or more", lease)
	}
	return r, cmp.Or(checkName("name the topic of a queue", r.Topic), checkName("name a queue", r.Queue))
}

// millisOf rounds up.
func millisOf(d time.Duration) uint32 {
	return uint32((min(max(d, 0), math.MaxUint32*time.Millisecond) + time.Millisecond - 1) / time.Millisecond)
}

// pollOrGiveBack returns when ctx ends, but the server goes on waiting. What it sends then must not lose an attempt.
func (q Queue) pollOrGiveBack(ctx context.Context, r wire.ReceiveRequest, wait time.Duration) ([]Delivery, error) {
	var got []Delivery
	if result := make(chan error); ctx.Err() == nil {
		go func() {
			var err error
			got, err = q.poll(context.WithoutCancel(ctx), r, wait)
			select {
			case result <- err:
			case <-ctx.Done():
				_ = q.Acknowledge(context.WithoutCancel(ctx), AckAll(got, AckGiveBack)) // Otherwise the leases run out.
			}
		}()
		select {
		case err := <-result:
			return got, err
		case <-ctx.Done():
		}
	}
	return nil, &Error{Call: verbReceive + r.Queue, Err: context.Cause(ctx)}
}

// poll waits for a part of the given time: at the server if it may, and otherwise here.
func (q Queue) poll(ctx context.Context, r wire.ReceiveRequest, wait time.Duration) ([]Delivery, error) {
	r.WaitMillis = millisOf(min(wait, waitOf(q.c)))
	got, err := q.exchange(ctx, r, nil)
	if refused(err, galgo.CodeDeferredPollCapacityExceeded) {
		r.WaitMillis = 0
		got, err = q.exchange(ctx, r, nil)
	}
	if len(got) == 0 && err == nil && r.WaitMillis == 0 && wait > 0 {
		err = sleep(ctx, min(wait, jitter(receivePause)))
	}
	return got, err
}

const verbReceive, verbAcknowledge = "receive from queue ", "acknowledge in queue "

// exchange makes one call, and sets the Err of all acknowledgements. Those that do not fit get errAckUnsent.
func (q Queue) exchange(ctx context.Context, r wire.ReceiveRequest, acks []Ack) ([]Delivery, error) {
	name, packed := verbReceive, packAcks(acks)
	if r.Acks = packed.ranges; r.Max == 0 {
		name = verbAcknowledge
	}
	if q.topicByID != nil {
		r.Topic = *cmp.Or(q.topicByID.Load(), &r.Topic)
	}
	k, requested := q.c.calls.newCall(name+r.Queue, wire.CommandReceive, r), time.Now()
	k.waits = r.WaitMillis > 0
	a, err := q.c.calls.do(ctx, k)
	if isUnsupported(err) {
		err = &Error{Call: k.name, Err: galgo.Errorf(galgo.CodeFeatureUnavailable, lacksCall)}
	} else if e, ok := errors.AsType[*Error](err); ok && len(acks) > 0 {
		e.Outcome = Unknown
	}
	if err != nil {
		return nil, failAcks(acks, err)
	}
	var messages Batch
	reply, batches, err := wire.DecodeReceiveReply(a.payload)
	if err == nil {
		err = cmp.Or(messages.fill(wire.PollPrefix{Count: reply.Messages}, batches, nil), packed.noteFailures(r.Queue, &reply))
	}
	switch {
	case err != nil:
		return nil, failAcks(acks, undecodable(k.name, wire.CommandReceive, err))
	case reply.Code != galgo.CodeOK:
		return nil, &Error{Call: k.name, Err: &galgo.Error{Code: reply.Code, Detail: reply.Text}}
	}
	if q.topicByID != nil && q.topicByID.Load() == nil && reply.TopicID != (topicname.ID{}) {
		q.topicByID.Store(new(topicname.EscapedMark + hex.EncodeToString(reply.TopicID[:])))
	}
	l := &lease{reply.Lease, time.Duration(reply.LeaseMillis) * time.Millisecond, requested, time.Now(), len(batches)}
	return l.deliveries(q.named.Topic, reply.Ranges, &messages), nil
}

// deliveries decodes the messages that lie in the ranges. They refer to the response, which is never reused.
func (l *lease) deliveries(topic string, ranges []wire.LeasedRange, messages *Batch) []Delivery {
	all, decoder := slices.Grow([]Delivery(nil), messages.Len()), record.Decoder{Keep: true}
	r := galgo.Record{Topic: topic, Partition: l.Partition}
	var headers []galgo.RecordHeader
	for m := range messages.Messages() {
		for len(ranges) > 0 && ranges[0].End() <= m.Offset {
			ranges = ranges[1:]
		}
		if len(ranges) > 0 && ranges[0].First <= m.Offset {
			decoder.Decode(m, &r)
			all = append(all, Delivery{r, ranges[0].Attempt, l.duration, l, m.Offset})
			all[len(all)-1].Headers = carve(&headers, r.Headers)
		}
	}
	return all
}
