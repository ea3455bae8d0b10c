package broker

import (
	"cmp"
	"context"
	"fmt"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/dispatch"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/observe/problem"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// sendCopies implements dispatch.Config.SendCopies. The copies pass the quotas, the checks and the compression of any send.
func (b *Broker) sendCopies(ctx context.Context, who schema.Actor, t *metadata.Topic, copies []dispatch.Copy) {
	c := b.NewRequestConn(TransportTCP, "")
	var throttled error
	if c.AwaitSendQuota(ctx, &Session{Actor: who}, "") != nil {
		throttled = galgo.Errorf(galgo.CodeTransientNotAccepted, "the user who has set the dead-letter topic is over its produce quota")
	}
	inFlight := map[*dispatch.Copy]func() error{}
	finish := func(copied *dispatch.Copy) {
		await := inFlight[copied]
		if await != nil {
			copied.Err = await()
			delete(inFlight, copied)
		}
	}
	for i := range copies {
		copied := &copies[i]
		finish(copied.Follows)
		copied.Err = cmp.Or(copied.Err, throttled, retriableOf(copied.Follows))
		if copied.Err == nil {
			inFlight[copied] = c.sendCopy(ctx, who, t, copied)
		}
	}
	for i := range copies {
		finish(&copies[i])
	}
}

// retriableOf returns the error of a copy, or of an earlier one of its key, that is about to be sent again. One that the topic will
// never take holds up no other.
func retriableOf(copied *dispatch.Copy) error {
	for ; copied != nil && copied.Err != nil; copied = copied.Follows {
		code, _ := galgo.CodeOf(copied.Err)
		if code.Retriable() {
			return copied.Err
		}
	}
	return nil
}

// sendCopy returns a function that waits for the outcome.
func (c *Conn) sendCopy(ctx context.Context, who schema.Actor, t *metadata.Topic, copied *dispatch.Copy) (await func() error) {
	s := &Session{Client: copied.Producer, Actor: who}
	b := Batch{To: RefOf(copied.To), Records: copied.Records, Number: copied.Number, Idempotent: true}
	b.To.codec = StoredCodec(t, compression.None)
	if copied.Hidden {
		b.Keys = KeysMayBeHidden
	}
	err := checkCopy(ctx, c, s, &b)
	if err == nil && copied.Hidden { // The check of the batch may have waited for a new ordered queue.
		err = c.broker.backend.View().CheckHiddenCopies(copied.HashedFor, t)
	}
	if err != nil {
		return func() error { return err }
	}
	var code galgo.Code
	replied, deadline := clock.NewSignal(), c.broker.clock.Now().Add(c.broker.options.ReplyTimeout)
	c.Send(s, b, func(reply partition.SendReply) {
		code = reply.Code
		replied.Notify()
	})
	return func() error {
		switch {
		case !c.broker.clock.Wait(ctx, replied, deadline):
			return galgo.Errorf(galgo.CodeTransientNotCommitted, "partition %d of the dead-letter topic does not respond", copied.To.ID)
		case code == galgo.CodeKeyMisplaced: // The next attempt places it again.
			return galgo.Errorf(galgo.CodeTransientNotAccepted, "the partitions or the hash of the dead-letter topic have just changed")
		case code != galgo.CodeOK:
			return galgo.Errorf(code, "partition %d of the dead-letter topic refuses it, perhaps for lack of a majority or of space", copied.To.ID)
		}
		return nil
	}
}

func checkCopy(ctx context.Context, c *Conn, s *Session, b *Batch) error {
	if len(b.Records) > PollBatchesMax(int(c.broker.options.ResponseMax)) {
		return fmt.Errorf("with its headers it has %d bytes, which is too much for message_bus.max_message_size", len(b.Records))
	}
	c.CheckSchemas(ctx, s, b)
	if b.Verdict.code == galgo.CodeSchemaMismatch { // The details may quote the message, which a problem must not.
		return galgo.Errorf(galgo.CodeSchemaMismatch, "it fails the schema validation of the dead-letter topic")
	}
	if b.Verdict.code == galgo.CodeKeyMisplaced && b.Keys == KeysMayBeHidden {
		return galgo.Errorf(galgo.CodeKeyMisplaced, "it is from one of Iggy's SDKs, which do not send their keys, and the dead-letter topic has an ordered queue and another hash; "+
			"set another dead-letter topic, or let that queue finish and run galgo topic update DEAD_LETTER_TOPIC --key-hash iggy")
	}
	return nil
}

// failedExportsMax limits a node's problems about the export of dead letters.
const failedExportsMax = 10

// CheckExports reports the queues whose dead letters this node cannot move to their dead-letter topics.
func (b *Broker) CheckExports(l *problem.List) {
	var last dispatch.Source
	view, left := b.backend.View(), failedExportsMax
	for source, err := range b.dispatch.FailedExports {
		if in, ok := entryOf(view, source.Queue.Stream, source.Queue.Topic); ok && source.Queue != last.Queue && left > 0 {
			p := l.Add(problem.ExportFailed, "", "queue %q of topic %q cannot export the dead letters of partition %d: %v",
				source.Queue.Name, in.FullName(), source.Partition.ID, cmp.Or(checkTargetName(view, source.Queue), err))
			p.Examples, p.Group, p.Private = []uint64{source.Partition.Group}, source.Queue.Name, true
			last, left = source, left-1
		}
	}
}

// checkTargetName returns an error if the dead-letter topic was renamed. It leaves out the new name, which the user may not see.
func checkTargetName(view *metadata.View, q *queues.Queue) error {
	name := view.QueueSettings(q).DeadLetterTopic
	stream, topic, named := topicname.Split(name)
	e, exists := entryOf(view, q.Target.Stream, q.Target.Topic)
	if !named || !exists || name != q.Own.DeadLetterTopic || metadata.TargetID(e.Topic) != q.Target || e.Stream.Name == stream && e.Topic.Name == topic {
		return nil
	}
	return fmt.Errorf("the dead-letter topic %q was renamed; run galgo queue update TOPIC QUEUE --dead-letter-topic NEW_NAME", name)
}

// entryOf checks no permission.
func entryOf(view *metadata.View, stream, topic uint32) (Entry, bool) {
	owner, _ := view.Stream(galgo.NumericID(stream))
	t, err := view.Topic(galgo.NumericID(stream), galgo.NumericID(topic))
	return Entry{Stream: owner, Topic: t}, err == nil
}
