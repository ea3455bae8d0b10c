package groups

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/fetch"
	"galgo/internal/codec"
	"galgo/internal/metadata"
)

// Poll is a request for the messages of one partition.
type Poll struct {
	Consumer      galgo.Consumer
	Stream, Topic galgo.Identifier
	Partition     codec.OptionalPartition // absent means 0
	Strategy      galgo.PollingStrategy
	Count         uint32
	Bytes         int // limit on the size of the batches
	// Commit stores the offset of the last message before the client receives it.
	Commit bool
	// Copied doubles the memory that is charged, for a protocol that copies the messages.
	Copied bool
	Wait   Wait
}

// Wait makes a poll a long poll.
type Wait struct {
	For   time.Duration // the longest wait; 0 disables waiting
	Bytes int           // ends the wait; with 0, any message does
}

// pollSource is the partition and the consumer that a poll names.
type pollSource struct {
	partition *metadata.Partition
	group     *metadata.ConsumerGroup // nil for a single consumer
	key       uint32                  // under which the offset is stored
}

// Poll reads messages. The caller must release the result unless it is nil, even if it holds no message.
//
// A member that does not own the partition gets CodeConsumerGroupPartitionNotOwned and must refresh its assignment.
// CodeTooManyConsumerOffsets comes with messages: the partition has no capacity for the offset that was to be
// committed, and the protocol decides whether to deliver them.
func (c *Consumer) Poll(ctx context.Context, who Caller, p *Poll) (*fetch.Messages, galgo.Code) {
	var deadline time.Time
	longPoll := p.Wait.For > 0
	if longPoll {
		deadline = c.cfg.Clock.Now().Add(p.Wait.For)
	}
	for {
		m, next, code := c.pollOnce(ctx, &who, p, longPoll)
		if m != nil || code != galgo.CodeOK {
			return m, code
		}
		longPoll = c.fetcher.Await(ctx, next, deadline) // After the deadline, the poll returns what is available.
		if !who.Login.Revalidate() {
			return nil, galgo.CodeUnauthenticated
		}
	}
}

// pollOnce returns the same results as fetch.Fetcher.Poll.
func (c *Consumer) pollOnce(ctx context.Context, who *Caller, p *Poll, longPoll bool) (m *fetch.Messages, next fetch.Arrival, code galgo.Code) {
	view := c.cfg.Backend.View()
	from, code := findSource(view, who.Actor, p)
	if code != galgo.CodeOK {
		return nil, next, c.notFound(code)
	}
	request := backend.PollRequest{Group: from.partition.Group, Kind: p.Consumer.Kind, Key: from.key, Strategy: p.Strategy, Count: p.Count, Bytes: p.Bytes}
	if from.group != nil {
		request.Member = who.Member
		request.OwnerEpoch, code = c.fence(ctx, who, view, from.group, from.partition)
	}
	if code == galgo.CodeOK {
		r := fetch.Request{PollRequest: request, Resolver: c.offsets, Copied: p.Copied, LongPoll: longPoll, MinBytes: p.Wait.Bytes}
		m, next, code = c.fetcher.Poll(ctx, from.partition, r)
	}
	switch {
	case code == galgo.CodeTransientNotAccepted && c.isStarting(from.partition):
		return c.fetcher.Empty(from.partition), next, galgo.CodeOK
	case m == nil || m.Count == 0:
		return m, next, code
	case p.Commit:
		code = c.autoCommit(ctx, who, &request, m)
	}
	if code == galgo.CodeConsumerGroupPartitionNotOwned {
		m.Release()
		return nil, next, code
	}
	c.cfg.Delivered(int(m.Count), m.Bytes)
	return m, next, code
}

// CanPoll makes the lookups and the permission check of Poll, and reads nothing.
func (c *Consumer) CanPoll(who metadata.Actor, p *Poll) galgo.Code {
	if !c.cfg.Backend.Current() {
		return galgo.CodeTransientNotAccepted
	}
	_, code := findSource(c.cfg.Backend.View(), who, p)
	return code
}

// findSource makes its checks in a different order for groups and for single consumers; clients depend on both orders.
func findSource(view *metadata.View, who metadata.Actor, p *Poll) (pollSource, galgo.Code) {
	t, code := fetch.FindTopic(view, p.Stream, p.Topic)
	if code != galgo.CodeOK {
		return pollSource{}, code
	}
	found, exists := view.Partition(t, p.Partition.ID)
	key, g, code := offsetKey(view, t, p.Consumer)
	switch {
	case !exists && p.Consumer.Kind != galgo.ConsumerGroup:
		return pollSource{}, galgo.CodePartitionNotFound
	case !view.Allows(who, metadata.RulePoll, t.Stream, t.ID):
		return pollSource{}, galgo.CodeUnauthorized
	case code != galgo.CodeOK:
		return pollSource{}, code
	case !exists:
		return pollSource{}, galgo.CodePartitionNotFound
	}
	return pollSource{found, g, key}, galgo.CodeOK
}

// fence fences the previous owner of a partition before the member's first poll, and returns the member's owner epoch.
//
// If this metadata view does not let the member poll, the poll is refused here and not passed on. The backend may
// already see a newer assignment, and would then return messages of a partition that was never fenced.
func (c *Consumer) fence(ctx context.Context, who *Caller, view *metadata.View, g *metadata.ConsumerGroup, p *metadata.Partition) (epoch uint64, code galgo.Code) {
	if !g.MayPoll(who.Member, p.ID) || who.isSuperseded(view) {
		return 0, galgo.CodeConsumerGroupPartitionNotOwned
	}
	epoch, needed := who.Fences.Needed(g, who.Member, p)
	if !needed {
		return epoch, galgo.CodeOK
	}
	request := who.offsetRequest(p.Group, galgo.ConsumerGroup, g.ID)
	request.Member, request.OwnerEpoch = who.Member, epoch
	code = c.write(ctx, backend.Fence, request)
	switch code {
	case galgo.CodeTransientNotCommitted:
		return 0, galgo.CodeTransientNotAccepted // A fence is idempotent, so the client may retry.
	case galgo.CodeResourceNotFound:
		return 0, galgo.CodeConsumerGroupPartitionNotOwned
	case galgo.CodeOK:
		who.Fences.Record(view, g, who.Member, p, epoch)
	}
	return epoch, code
}

// autoCommit stores the offset of the last message before the client receives it. If the write fails, the messages are
// delivered anyway, and will be delivered again. They are withheld only if another member now owns the partition.
func (c *Consumer) autoCommit(ctx context.Context, who *Caller, poll *backend.PollRequest, m *fetch.Messages) galgo.Code {
	isMember, view := poll.Kind == galgo.ConsumerGroup, c.cfg.Backend.View()
	if isMember && (!who.Login.IsBound() || who.isSuperseded(view)) {
		// The client may have joined again over another connection.
		return galgo.CodeConsumerGroupPartitionNotOwned
	}
	request := who.offsetRequest(poll.Group, poll.Kind, poll.Key)
	request.Offset, request.Monotone = m.Last, true
	request.Member, request.OwnerEpoch = poll.Member, poll.OwnerEpoch
	fetch.GuardAgainstPurge(&request, view, m.Generation())
	code := c.write(ctx, backend.StoreOffset, request)
	switch {
	case isMember && code == galgo.CodeResourceNotFound:
		return galgo.CodeConsumerGroupPartitionNotOwned
	case code == galgo.CodeTooManyConsumerOffsets:
		c.reportOffsetLimit(poll.Group)
		return code
	}
	return galgo.CodeOK
}
