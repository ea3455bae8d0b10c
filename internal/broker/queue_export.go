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

// sendCopies implements dispatch.Config.SendCopies. The copies pass the quotas, the schema validation and the compression of any send.
func (b *Broker) sendCopies(ctx context.Context, who schema.Actor, p *metadata.Partition, copies []dispatch.Copy) {
	c, to, view := b.NewRequestConn(TransportTCP, ""), RefOf(p), b.backend.View()
	if t, ok := view.TopicOf(p); ok {
		to.codec = StoredCodec(t, compression.None)
	}
	var throttled error
	if c.AwaitSendQuota(ctx, &Session{Actor: who}, "") != nil {
		throttled = galgo.Errorf(galgo.CodeTransientNotAccepted, "the user who has set the dead-letter topic is over its produce quota")
	}
	codes, replied := make([]galgo.Code, len(copies)), make([]clock.Signal, len(copies))
	for i := range copies {
		copied := &copies[i]
		s, batch := &Session{Client: copied.Producer, Actor: who}, Batch{To: to, Records: copied.Records, Number: copied.Number, Idempotent: true, Keys: KeysUnchecked}
		if copied.Err = cmp.Or(copied.Err, throttled); copied.Err == nil {
			copied.Err = checkCopy(ctx, c, s, &batch)
		}
		if copied.Err == nil {
			replied[i] = clock.NewSignal()
			c.Send(s, batch, func(reply partition.SendReply) {
				codes[i] = reply.Code
				replied[i].Notify()
			})
		}
	}
	deadline := b.clock.Now().Add(b.options.ReplyTimeout)
	for i := range copies {
		switch {
		case copies[i].Err != nil:
		case !b.clock.Wait(ctx, replied[i], deadline):
			copies[i].Err = galgo.Errorf(galgo.CodeTransientNotCommitted, "partition %d of the dead-letter topic does not respond", p.ID)
		case codes[i] != galgo.CodeOK:
			copies[i].Err = galgo.Errorf(codes[i], "partition %d of the dead-letter topic refuses it, perhaps for lack of a majority or of space", p.ID)
		}
	}
}

func checkCopy(ctx context.Context, c *Conn, s *Session, b *Batch) error {
	if len(b.Records) > PollBatchesMax(int(c.broker.options.ResponseMax)) {
		return fmt.Errorf("with its headers it has %d bytes, which is too much for message_bus.max_message_size", len(b.Records))
	}
	if c.CheckSchemas(ctx, s, b); b.Verdict.Mismatch != nil { // The details may quote the message, which a problem must not.
		return galgo.Errorf(galgo.CodeSchemaMismatch, "it fails the schema validation of the dead-letter topic")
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
