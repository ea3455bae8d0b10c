package broker

import (
	"galgo"
	"galgo/internal/batch"
	"galgo/internal/codec"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// Place is a partition, by its numbers.
type Place struct {
	Stream, Topic, Partition uint32
	group                    uint64
}

// Destination is a topic to which a session may send.
type Destination struct {
	broker *Broker
	view   *metadata.View
	topic  *metadata.Topic
}

// Destination finds the topic of a send, and checks the right to send to it. The code is CodeStreamIDNotFound,
// CodeTopicIDNotFound or CodePartitionNotFound for what does not exist. If the view of this node may be outdated,
// so may the rights in it: the send is refused then.
func (c *Conn) Destination(s *Session, stream, topic galgo.Identifier, p galgo.Partitioning) (Destination, galgo.Code) {
	b := c.broker
	if !b.backend.Current() {
		return Destination{}, galgo.CodeTransientNotAccepted
	}
	view := b.backend.View()
	t, err := view.Topic(stream, topic)
	switch {
	case err != nil:
		return Destination{}, codeOf(err, galgo.CodeTopicIDNotFound)
	case t.Partitions == 0, p.Kind == galgo.PartitioningPartition && p.PartitionID >= t.Partitions:
		return Destination{}, galgo.CodePartitionNotFound
	case !view.Allows(s.Actor, metadata.RuleSend, t.Stream, t.ID):
		return Destination{}, galgo.CodeUnauthorized
	}
	return Destination{b, view, t}, galgo.CodeOK
}

// Partitions is how many the topic has.
func (d *Destination) Partitions() uint32 { return d.topic.Partitions }

// Choose picks the partition for a batch. Balanced ones take turns.
func (d *Destination) Choose(p galgo.Partitioning) (Place, galgo.Code) {
	var id uint32
	switch p.Kind {
	case galgo.PartitioningPartition:
		id = p.PartitionID
	case galgo.PartitioningKey:
		id = galgo.KeyPartition(p.Key, d.topic.Partitions)
	default:
		id = d.broker.turns.take(d.topic)
	}
	found, ok := d.view.Partition(d.topic, id)
	if !ok {
		return Place{}, galgo.CodePartitionNotFound
	}
	return Place{d.topic.Stream, d.topic.ID, id, found.Group}, galgo.CodeOK
}

// Batch is a batch to be stored.
type Batch struct {
	// Records is the batch as producers make it: it was checked by batch.Batch.ValidateProduced, and belongs to
	// the node from now on.
	Records batch.Batch
	// Number of the request. If Once is set, a batch that comes again under the same number is not stored again.
	Number  uint64
	Once    bool
	Follows bool // see partition.SendRequest
}

// Send hands a batch to the node. done is called once, on a goroutine of the node, and must not block.
func (c *Conn) Send(s *Session, to Place, b Batch, done func(partition.SendReply)) {
	c.broker.counters.received(b.Records)
	c.broker.backend.Send(partition.SendRequest{
		Group: to.group, Batch: b.Records, Client: s.Client, Request: b.Number, Idempotent: b.Once,
		User: s.Actor.User, Born: s.Actor.Born, Follows: b.Follows,
	}, done)
}

// codeOf is the code of an error about what does not exist.
func codeOf(err error, otherwise galgo.Code) galgo.Code {
	if code, ok := galgo.CodeOf(err); ok {
		return code
	}
	return otherwise
}

// Chosen is a partition that a client names, or leaves to the server.
type Chosen = codec.OptionalPartition
