package iggy

import (
	"context"
	"crypto/rand"
	"encoding/binary"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// send stores messages. It checks the target and the permission first, then the messages.
func (c *classicConn) send(ctx context.Context, r *classicRequest, m *classic.SendRequest) galgo.Code {
	to, code := c.Destination(r.session, m.Stream, m.Topic, m.Partitioning)
	switch {
	case code == galgo.CodePartitionNotFound && m.Partitioning.Kind != galgo.PartitioningPartition:
		return galgo.CodeTopicIDNotFound // the topic has no partitions, for which classic clients have no code
	case code != galgo.CodeOK:
		return code
	}
	key, err := to.TakeKey(ctx, c.Conn, m.Partitioning)
	if err != nil {
		return codeOf(err, galgo.CodeInvalidCommand)
	}
	if r.target == nil {
		place, code := to.Choose(m.Partitioning)
		if code != galgo.CodeOK {
			return code
		}
		rand.Read(r.firstID[:]) // never fails: the runtime ends the process instead
		// A retry uses the same message ids and the same partition, which detects the duplicate.
		r.target = &place
	}
	records, err := m.Messages.AppendBatch(nil, idsFrom(r.firstID))
	if err != nil {
		return codeOf(err, galgo.CodeInvalidCommand)
	}
	if key != nil {
		records, code = c.AddKey(records, key, &r.charge)
		if code != galgo.CodeOK {
			return code
		}
	}
	if c.CheckBatchSize(len(records)) != nil {
		return galgo.CodeTooBigMessagePayload
	}
	return c.Produce(ctx, r.session, &r.charge, broker.Batch{To: *r.target, Records: records, Number: r.number, Idempotent: true})[0].Code
}

// idsFrom returns a function that counts up from a random id.
func idsFrom(id galgo.MessageID) func() galgo.MessageID {
	return func() galgo.MessageID {
		binary.LittleEndian.PutUint64(id[:], binary.LittleEndian.Uint64(id[:])+1)
		return id
	}
}

// flush only checks that the partition exists: acknowledged messages are already as durable as
// their topic requires.
func (c *classicConn) flush(_ context.Context, r *classicRequest, m *classic.FlushRequest) galgo.Code {
	_, code := c.Destination(r.session, m.Stream, m.Topic, galgo.ToPartition(m.PartitionID))
	return code
}

func (c *classicConn) poll(ctx context.Context, r *classicRequest, m *classic.PollRequest) galgo.Code {
	p := groups.Poll{
		Consumer: m.Consumer, Stream: m.Stream, Topic: m.Topic, Partition: m.Partition, Strategy: m.Strategy, Count: m.Count,
		Bytes: c.pollBytes(), Commit: m.AutoCommit, Receiver: c.out, Copied: true,
	}
	if c.isAmbiguous() {
		p.Count, p.Commit = 0, false
	}
	if m.Consumer.Kind == galgo.ConsumerGroup {
		return c.pollAsMember(ctx, r, &p)
	}
	return c.pollPartition(ctx, r, &p)
}

// pollBytes returns how many stored bytes fit into a response. The classic layout adds up to 16 bytes to a message,
// which is at most a third of its stored size. The broker auto-commits all that it returns, so all of it must fit.
func (c *classicConn) pollBytes() int {
	return (c.responseMax - classic.ReplyHeaderSize - wire.PollPrefixSize) / 4 * 3
}

func (c *classicConn) pollPartition(ctx context.Context, r *classicRequest, p *groups.Poll) galgo.Code {
	messages, code := c.Consumer().Poll(ctx, r.session.Caller(r.number), p)
	if code = refusedAutoCommit(code, p.Strategy, false); code != galgo.CodeOK {
		if messages != nil {
			messages.Release()
		}
		return code
	}
	r.release, r.messages, r.gate = messages.Release, messages, c.commitGate(ctx, p.Late, p.Strategy, false)
	r.response, _, _ = classic.AppendPoll(c.response[:0], r.generation, &classic.Polled{
		PartitionID: messages.Partition, CurrentOffset: messages.Current, Batches: messages.Chunks,
	}, c.responseMax)
	return galgo.CodeOK
}
