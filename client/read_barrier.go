package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

var errBarrier = galgo.Errorf(galgo.CodeTransientNotAccepted, "the leader of the partition does not respond, so a read could lack this client's own writes")

// readBarrier makes the node of the main connection learn what the client has written and read on side connections. So
// the client reads its writes, and its reads never go back.
type readBarrier struct {
	mu sync.Mutex
	// unseen has the partitions that were used on side connections since the last barrier that has passed.
	unseen map[topicKey]map[uint32]unseenUse
	uses   uint64
}

type unseenUse struct {
	number uint64 // the value of readBarrier.uses
	failed bool   // The primary has not responded to a barrier, so only the polls of the partition wait for another.
}

// note forgets nothing that a client with up to topicsCachedMax topics has used.
func (b *readBarrier) note(used route) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.unseen[used.topic] == nil {
		if b.unseen == nil || len(b.unseen) >= topicsCachedMax {
			b.unseen = map[topicKey]map[uint32]unseenUse{}
		}
		b.unseen[used.topic] = map[uint32]unseenUse{}
	}
	b.uses++
	for _, id := range used.partitions {
		b.unseen[used.topic][id] = unseenUse{number: b.uses}
	}
}

// mayPoll reports whether a read is a poll that may be of the topic. An id and a name may mean the same.
func mayPoll(read route, topic topicKey) bool {
	maySame := func(a, b galgo.Identifier) bool { return a == b || a.Kind != b.Kind }
	return read.partitions != nil && maySame(read.topic.stream, topic.stream) && maySame(read.topic.topic, topic.topic)
}

// due returns the partitions that a read may concern, and the number of the last use.
func (b *readBarrier) due(read route) (due []route, uses uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for topic, partitions := range b.unseen {
		var ids []uint32
		if read.partitions == nil {
			for id, use := range partitions {
				if !use.failed {
					ids = append(ids, id)
				}
			}
		}
		for _, id := range read.partitions {
			if use, ok := partitions[id]; ok && (!use.failed || mayPoll(read, topic)) {
				ids = append(ids, id)
			}
		}
		for part := range slices.Chunk(ids, wire.BarrierPartitionsMax) {
			due = append(due, route{topic, part})
		}
	}
	return due, b.uses
}

// settle records the result of a barrier, except for the partitions that were used again after it was sent.
func (b *readBarrier) settle(r route, uses uint64, passed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	partitions := b.unseen[r.topic]
	for _, id := range r.partitions {
		switch use, ok := partitions[id]; {
		case !ok || use.number > uses:
		case passed:
			delete(partitions, id)
		default:
			partitions[id] = unseenUse{use.number, true}
		}
	}
	if len(partitions) == 0 {
		delete(b.unseen, r.topic)
	}
}

// pass sends the barriers that a read needs. It returns false if that of the polled partition has failed. Other reads go
// on, so that one partition without a primary does not stop them.
func (b *readBarrier) pass(ctx context.Context, read route, send func(route) (ok bool)) bool {
	due, uses := b.due(read)
	passed := true
	for _, r := range due {
		ok := send(r)
		if ctx.Err() != nil {
			return false
		}
		b.settle(r, uses, ok)
		passed = passed && (ok || !mayPoll(read, r.topic))
	}
	return passed
}

// awaitBarrier precedes a call on the main connection. A fetch needs no barrier, because it names its offsets and is repeated.
func (d *dispatcher) awaitBarrier(ctx context.Context, k *call) error {
	if command := k.header.Command; !d.routes.active.Load() || k.waits || k.header.Operation != wire.OperationNonReplicated || command == wire.CommandPing || command == wire.CommandFetch {
		return nil
	}
	send := func(r route) bool {
		barrier := d.newCall("barrier", wire.CommandBarrier, wire.BarrierRequest{Stream: r.topic.stream, Topic: r.topic.topic, Partitions: r.partitions})
		barrier.waits = true // The caller may hold the last slot.
		a, err := d.do(ctx, barrier)
		if code, ok := galgo.CodeOf(err); err != nil {
			return ok && !code.Retriable() // The topic is gone, or the client may no longer use it.
		}
		return len(a.payload) == 0
	}
	return d.repeatBarrier(ctx, errBarrier, func() (bool, error) { return d.routes.barrier.pass(ctx, k.route, send), nil })
}

// repeatBarrier calls try until it passes or fails, and returns timeout when the retry budget is used up.
func (d *dispatcher) repeatBarrier(ctx context.Context, timeout error, try func() (passed bool, _ error)) error {
	for began := time.Now(); ; {
		passed, err := try()
		switch {
		case passed || err != nil:
			return err
		case time.Since(began) >= d.retryBudget:
			return timeout
		}
		err = d.backOff(ctx, jitter(retryDelayMax), nil)
		if err != nil {
			return err
		}
	}
}

// AwaitSends returns when this client's polls see every batch that the partitions of a topic have received, from any client.
// It needs the permission to send.
func (c *Client) AwaitSends(ctx context.Context, stream, topic galgo.Identifier) error {
	call := describe("wait for the sends to", stream, "/", topic)
	timeout := &Error{Call: call, Err: galgo.Errorf(galgo.CodeTransientNotAccepted, "the leader of a partition does not respond; see galgo cluster status")}
	t, err := c.FindTopicIn(ctx, stream, topic)
	for id := uint32(0); err == nil && id < t.Partitions; id += wire.BarrierPartitionsMax {
		r := wire.BarrierRequest{Stream: stream, Topic: topic, AfterQueued: true}
		for i := range min(t.Partitions-id, wire.BarrierPartitionsMax) {
			r.Partitions = append(r.Partitions, id+i)
		}
		err = c.calls.repeatBarrier(ctx, timeout, func() (bool, error) {
			a, err := c.do(ctx, c.calls.newCall(call, wire.CommandBarrier, r))
			return len(a.payload) == 0, err
		})
	}
	if isUnsupported(err) {
		return &Error{Call: call, Err: galgo.Errorf(galgo.CodeFeatureUnavailable, "the server cannot wait for the batches that it holds back; upgrade it first")}
	}
	return err
}
