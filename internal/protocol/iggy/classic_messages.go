package iggy

import (
	"context"
	"crypto/rand"
	"encoding/binary"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// send stores messages. The target and the right to send there are checked first, then the messages.
func (c *classicConn) send(ctx context.Context, r *classicRequest, m *classic.SendRequest) galgo.Code {
	to, code := c.Destination(r.session, m.Stream, m.Topic, m.Partitioning)
	switch {
	case code == galgo.CodePartitionNotFound && m.Partitioning.Kind != galgo.PartitioningPartition:
		return galgo.CodeTopicIDNotFound // it has no partitions, which clients do not know how to choose from
	case code != galgo.CodeOK:
		return code
	}
	if r.place == nil {
		place, code := to.Choose(m.Partitioning)
		if code != galgo.CodeOK {
			return code
		}
		rand.Read(r.firstID[:]) // never fails: the runtime ends the process instead
		// A repetition goes to the same partition, which knows it, and has the same ids.
		r.place = &place
	}
	records, err := m.Messages.AppendBatch(nil, idsFrom(r.firstID))
	if err != nil {
		return codeOf(err, galgo.CodeInvalidCommand)
	}
	if wire.HeaderSize+wire.PollPrefixSize+len(records) > int(c.server.options.FrameMax) {
		return galgo.CodeTooBigMessagePayload // clients of the other dialect could not poll it
	}
	charge := r.charge
	reply, ok := broker.Ask(ctx, c.Conn, func(done func(partition.SendReply)) {
		c.Send(r.session, *r.place, broker.Batch{Records: records, Number: r.number, Once: true}, done)
	}, func(partition.SendReply) { c.Release(charge) })
	if !ok {
		r.charge = 0 // the node still has the messages
		return galgo.CodeTransientNotCommitted
	}
	return reply.Code
}

// idsFrom returns a function that counts up from a random id.
func idsFrom(id galgo.MessageID) func() galgo.MessageID {
	return func() galgo.MessageID {
		binary.LittleEndian.PutUint64(id[:], binary.LittleEndian.Uint64(id[:])+1)
		return id
	}
}

// flush has nothing to do: what was acknowledged is as durable as its topic asks. It tells what does not exist.
func (c *classicConn) flush(_ context.Context, r *classicRequest, m *classic.FlushRequest) galgo.Code {
	_, code := c.Destination(r.session, m.Stream, m.Topic, galgo.ToPartition(m.PartitionID))
	return code
}

func (c *classicConn) poll(ctx context.Context, r *classicRequest, m *classic.PollRequest) galgo.Code {
	p := broker.Poll{
		Consumer: m.Consumer, Stream: m.Stream, Topic: m.Topic, Partition: m.Partition, Strategy: m.Strategy, Count: m.Count,
		Bytes: c.pollBytes(), Commit: m.AutoCommit, Copied: true,
	}
	if c.isInDoubt() {
		p.Count, p.Commit = 0, false
	}
	if m.Consumer.Kind == galgo.ConsumerGroup {
		return c.pollAsMember(ctx, r, &p)
	}
	return c.pollPartition(ctx, r, &p)
}

// pollBytes is how many bytes of batches fit into an answer: a message grows by 16 bytes, by a third at most. The broker
// commits what it returns, so all of that has to get into the answer.
func (c *classicConn) pollBytes() int {
	return (c.answerMax - classic.ReplyHeaderSize - wire.PollPrefixSize) / 4 * 3
}

func (c *classicConn) pollPartition(ctx context.Context, r *classicRequest, p *broker.Poll) galgo.Code {
	messages, code := c.Poll(ctx, r.session.Caller(r.number), p)
	if code == galgo.CodeTooManyConsumerOffsets {
		code = galgo.CodeOK // clients do not know that code, and get the messages again
	}
	if code != galgo.CodeOK {
		return code
	}
	r.release = messages.Release
	r.answer, _, _ = classic.AppendPoll(c.answer[:0], r.generation, &classic.Polled{
		PartitionID: messages.Partition, CurrentOffset: messages.Current, Batches: messages.Chunks,
	}, c.answerMax)
	return galgo.CodeOK
}
