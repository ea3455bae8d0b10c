package iggy

import (
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata/policy"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
)

// poll serves messages. For a consumer group it polls as who.Member.
func (c *conn) poll(ctx context.Context, r *request, who groups.Caller) {
	m, err := wire.DecodePollMessagesRequest(r.body)
	isMember := m.Consumer.Kind == galgo.ConsumerGroup
	if err != nil || !c.knows(m.Consumer) || isMember && !m.Partition.Present {
		c.respondEmptyPoll(r, 0, 0)
		return
	}
	p := c.pollOf(&m)
	p.Incarnation = c.incarnationIn(r)
	announceThrottle(c, r, policy.Consume)
	messages, code := c.Consumer().Poll(ctx, who, &p)
	c.suggestRoute(r, m.Consumer, m.Stream, m.Topic, m.Partition.ID)
	code = refusedAutoCommit(code, p.Strategy, c.stable)
	switch {
	case code != galgo.CodeOK:
		if messages != nil {
			messages.Release()
		}
		c.refusePoll(r, isMember, code)
	case messages.Count == 0:
		c.respondEmptyPoll(r, messages.Partition, messages.Current)
		messages.Release()
	default:
		var prefix [wire.PollPrefixSize]byte
		wire.PollPrefix{PartitionID: messages.Partition, CurrentOffset: messages.Current, Count: messages.Count}.Put(prefix[:])
		c.respondLong(r, prefix[:], messages.Chunks, messages.Release, lateCommit{c.commitGate(ctx, p.Late, p.Strategy, c.stable), messages})
	}
}

// lateCommit is the groups.LateCommit of a response. There is none if the gate is nil.
type lateCommit struct {
	gate     transport.Gate
	messages *fetch.Messages // all that the response has
}

// commitGate returns nil if commit is nil. The last arguments are those of refusedAutoCommit.
func (l *baseConn) commitGate(ctx context.Context, commit groups.LateCommit, from galgo.PollingStrategy, stable bool) transport.Gate {
	if commit == nil {
		return nil
	}
	return func() error {
		code := commit(ctx)
		if refusedAutoCommit(code, from, stable) == galgo.CodeOK {
			return nil
		}
		err := galgo.Errorf(code, "the offset was not stored")
		l.Warn("connection closed within the response to a poll, whose auto-commit was refused; the client must poll again", slog.Any("error", err))
		return err
	}
}

func (c *conn) pollOf(m *wire.PollMessagesRequest) groups.Poll {
	return groups.Poll{
		Consumer: m.Consumer, Stream: m.Stream, Topic: m.Topic, Partition: m.Partition, Strategy: m.Strategy, Count: m.Count,
		Bytes: broker.PollBatchesMax(c.responseMax), Commit: m.AutoCommit, Receiver: c.out,
	}
}

// refusePoll responds to a failed poll. A group member is told to refresh its assignment if it does
// not own the partition or if a resource is missing.
func (c *conn) refusePoll(r *request, isMember bool, code galgo.Code) {
	if isMember && isAssignmentStale(code) {
		r.code = code
		c.respondEmptyPoll(r, wire.PollPartitionResync, 0)
		return
	}
	c.refuse(r, code)
}

func isAssignmentStale(code galgo.Code) bool {
	return code == galgo.CodeConsumerGroupPartitionNotOwned || isTargetMissing(code) || isGroupMissing(code)
}

func (c *conn) respondEmptyPoll(r *request, id uint32, current uint64) {
	var prefix [wire.PollPrefixSize]byte
	wire.PollPrefix{PartitionID: id, CurrentOffset: current}.Put(prefix[:])
	c.respond(r, prefix[:])
}
