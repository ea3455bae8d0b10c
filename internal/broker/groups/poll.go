package groups

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Poll is a request for the messages of one partition.
type Poll struct {
	Consumer      galgo.Consumer
	Stream, Topic galgo.Identifier
	Partition     codec.OptionalPartition // absent means 0
	Strategy      galgo.PollingStrategy
	Count         uint32
	Bytes         int // limit on the size of the batches
	// Incarnation, unless it is 0, has the poll refused with galgo.CodeHistoryUnavailable in any other.
	Incarnation uint64
	// Commit stores the offset of the last message before the client receives it.
	Commit bool
	// Receiver, unless it is nil, lets the call set Late instead of committing.
	Receiver Receiver
	Late     LateCommit
	// Copied doubles the memory that is charged, for a protocol that copies the messages.
	Copied bool
}

// pollSource is the partition and the consumer that a poll names.
type pollSource struct {
	partition *metadata.Partition
	group     *metadata.ConsumerGroup // nil for a single consumer
	key       uint32                  // under which the offset is stored
}

func (s pollSource) nameOf(consumer galgo.Consumer) string {
	if s.group != nil {
		return s.group.Name
	}
	return consumer.ID.String()
}

// Poll reads messages. The caller must release the result unless it is nil, even if it holds no message.
//
// A member that does not own the partition gets CodeConsumerGroupPartitionNotOwned and must refresh its assignment.
// CodeInvalidOffset reports that messages after the stored offset were deleted; the next poll gets those that remain.
// CodeTooManyConsumerOffsets comes with messages: the partition has no capacity for the offset that was to be
// committed, and the protocol decides whether to deliver them.
func (c *Consumer) Poll(ctx context.Context, who Caller, p *Poll) (*fetch.Messages, galgo.Code) {
	p.Late = nil
	throttled := c.fetcher.IsThrottled(who.Actor)
	bytes, ok := c.fetcher.AwaitQuota(ctx, who.Actor, p.Bytes)
	if !ok {
		return nil, galgo.CodeTransientNotAccepted
	}
	view := c.fetcher.View()
	from, code := findSource(view, who.Actor, p)
	if code != galgo.CodeOK {
		return nil, c.notFound(code)
	}
	if p.Incarnation != 0 && p.Incarnation != from.partition.Incarnation() {
		return nil, c.notFound(galgo.CodeHistoryUnavailable)
	}
	if throttled && p.Commit { // The client may have left during the wait, and would lose the messages. Its next poll gets them.
		return c.fetcher.Empty(from.partition), galgo.CodeOK
	}
	if !c.awaitRevert(ctx, p.Consumer.Kind, from, p.Strategy) {
		return nil, galgo.CodeTransientNotAccepted
	}
	request := fetch.Request{PollRequest: backend.PollRequest{Kind: p.Consumer.Kind, Strategy: p.Strategy, Count: p.Count, Bytes: bytes}, Copied: p.Copied, Commits: p.Commit}
	m, code := c.read(ctx, &who, view, p.Consumer, from, &request)
	if m == nil || m.Count == 0 {
		return m, code
	}
	switch {
	case p.Incarnation != 0 && m.Span().Generation != from.partition.PurgeGeneration: // The partition can apply a purge before the local metadata does.
		m.Release()
		return nil, galgo.CodeTransientNotAccepted
	case !p.Commit:
	case ctx.Err() != nil: // Nobody is left to receive what would be committed.
		m.Release()
		return nil, galgo.CodeTransientNotAccepted
	case c.commitsLate(p.Receiver, &request.PollRequest, m):
		p.Late = c.lateCommit(who, p.Receiver, request.PollRequest, m, time.Time{}, refusalOfPoll)
	default:
		stored, reverted := (&autoCommit{who: who, wanted: ctx, to: p.Receiver}).runOne(c, &request.PollRequest, m)
		if code = refusalOfPoll(stored); reverted { // The write shows whether the client has only half-closed its connection.
			p.Late = c.lateCommit(who, p.Receiver, request.PollRequest, m, time.Time{}, refusalOfPoll)
		}
	}
	if code == galgo.CodeConsumerGroupPartitionNotOwned {
		m.Release()
		return nil, code
	}
	c.cfg.Delivered(int(m.Count), m.Bytes)
	c.fetcher.Charge(who.Actor, m.Bytes)
	return m, code
}

// read completes a request with the partition and the consumer, and returns the same results as fetch.Fetcher.Poll.
func (c *Consumer) read(ctx context.Context, who *Caller, view *metadata.View, consumer galgo.Consumer, from pollSource, r *fetch.Request) (m *fetch.Messages, code galgo.Code) {
	r.Group, r.Key, r.Resolver = from.partition.Group, from.key, c.offsets
	if from.group != nil {
		r.Member = who.Member
		r.OwnerEpoch, code = c.fence(ctx, who, view, from.group, from.partition)
	}
	if code == galgo.CodeOK {
		m, code = c.fetcher.Poll(ctx, from.partition, *r)
	}
	if code == galgo.CodeTransientNotAccepted && c.isStarting(from.partition) {
		return c.fetcher.Empty(from.partition), galgo.CodeOK
	}
	if code != galgo.CodeOK || m.Count == 0 || r.Strategy.Kind != galgo.PollNext {
		return m, code
	}
	code = c.reportLoss(ctx, view, who.Actor, consumer, from, m.Span())
	if code != galgo.CodeOK {
		m.Release()
		return nil, code
	}
	return m, code
}

// CanPoll makes the lookups and the permission check of Poll, and reads nothing.
func (c *Consumer) CanPoll(who schema.Actor, p *Poll) galgo.Code {
	if !c.cfg.Backend.Current() {
		return galgo.CodeTransientNotAccepted
	}
	_, code := findSource(c.fetcher.View(), who, p)
	return code
}

// findSource makes its checks in a different order for groups and for single consumers; clients depend on both orders.
func findSource(view *metadata.View, who schema.Actor, p *Poll) (pollSource, galgo.Code) {
	t, code := fetch.FindServedTopic(view, p.Stream, p.Topic)
	if code != galgo.CodeOK {
		return pollSource{}, code
	}
	found, exists := view.Partition(t, p.Partition.ID)
	key, g, code := offsetKey(view, t, p.Consumer)
	switch {
	case p.Consumer.Kind == galgo.ConsumerExternal:
		return pollSource{}, galgo.CodeFeatureUnavailable
	case !exists && p.Consumer.Kind != galgo.ConsumerGroup:
		return pollSource{}, galgo.CodePartitionNotFound
	case !view.Allows(who, metadata.RulePoll, t.Stream, t.ID):
		return pollSource{}, galgo.CodeUnauthorized
	case code != galgo.CodeOK:
		return pollSource{}, code
	case !mayConsume(view, who, t, p.Consumer, g, p.Commit):
		return pollSource{}, galgo.CodeUnauthorized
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
	code = c.write(ctx, who.writeHeader(p.Group), partition.Fence{Key: g.ID, OwnerEpoch: epoch})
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

// refusalOfPoll is refusalOf for Poll. After other failures its messages are delivered anyway, and will be delivered again.
func refusalOfPoll(code galgo.Code) galgo.Code {
	if code == galgo.CodeConsumerGroupPartitionNotOwned || code == galgo.CodeTooManyConsumerOffsets {
		return code
	}
	return galgo.CodeOK
}

// commitPolled stores the offset of the last message of a poll. It calls done as the backend does.
func (c *Consumer) commitPolled(who *Caller, poll *backend.PollRequest, m *fetch.Messages, done func(partition.OffsetReply)) {
	isMember, view := poll.Kind == galgo.ConsumerGroup, c.cfg.Backend.View()
	if isMember && (!who.Login.IsBound() || who.isSuperseded(view)) {
		// The client may have joined again over another connection.
		done(partition.OffsetReply{Code: galgo.CodeConsumerGroupPartitionNotOwned})
		return
	}
	store := partition.StoreOffset{Kind: poll.Kind, Monotone: true, Key: poll.Key, Offset: m.Last, OwnerEpoch: poll.OwnerEpoch}
	c.storeAs(who.Actor, polledHeader(who, poll, m), store, func(r partition.OffsetReply) {
		if isMember && r.Code == galgo.CodeResourceNotFound {
			r.Code = galgo.CodeConsumerGroupPartitionNotOwned
		}
		done(r)
	})
}

func polledHeader(who *Caller, poll *backend.PollRequest, m *fetch.Messages) partition.WriteHeader {
	request := who.writeHeader(poll.Group)
	request.Member = poll.Member
	fetch.GuardAgainstPurge(&request, m.Generation())
	return request
}
