package broker

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/quota"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/sys/buffer"
)

// PartitionRef identifies a partition.
type PartitionRef struct {
	Stream, Topic, Partition uint32
	group                    uint64
	incarnation, purges      uint64
	codec                    compression.Codec // with which Conn.Send compresses
}

// RefOf returns the reference to a partition.
func RefOf(p *metadata.Partition) PartitionRef {
	return PartitionRef{Stream: p.Stream, Topic: p.Topic, Partition: p.ID, group: p.Group, incarnation: p.Incarnation(), purges: p.PurgeGeneration}
}

// Group returns the consensus group of the partition.
func (p PartitionRef) Group() uint64 { return p.group }

// Incarnation returns metadata.Partition.Incarnation.
func (p PartitionRef) Incarnation() uint64 { return p.incarnation }

// Destination is a topic to which a session may send.
type Destination struct {
	broker *Broker
	view   *metadata.View
	topic  *metadata.Topic
	hash   galgo.KeyHash // see FollowKeys
}

// Destination finds the topic that a produce request names and checks the permission. If the metadata of this node may
// be out of date, so may the permissions, and the request is refused with a retriable code.
func (c *Conn) Destination(s *Session, stream, topic galgo.Identifier, p galgo.Partitioning) (Destination, galgo.Code) {
	to, code := c.findDestination(s, stream, topic, p)
	switch {
	case code != galgo.CodeTopicMirrored:
		return to, code
	case !c.Refresh(context.Background()): // The refusal is final, and another node may just have promoted the topic.
		return to, galgo.CodeTransientNotAccepted
	}
	return c.findDestination(s, stream, topic, p)
}

func (c *Conn) findDestination(s *Session, stream, topic galgo.Identifier, p galgo.Partitioning) (Destination, galgo.Code) {
	b := c.broker
	if !b.backend.Current() {
		return Destination{}, galgo.CodeTransientNotAccepted
	}
	view := c.View()
	t, code := fetch.FindServedTopic(view, stream, topic)
	switch {
	case code != galgo.CodeOK:
		return Destination{}, code
	case t.Partitions == 0, p.Kind == galgo.PartitioningPartition && p.PartitionID >= t.Partitions:
		return Destination{}, galgo.CodePartitionNotFound
	case !view.Allows(s.Actor, metadata.RuleSend, t.Stream, t.ID):
		return Destination{}, galgo.CodeUnauthorized
	}
	if _, mirrored := view.MirrorOf(t); mirrored {
		return Destination{}, galgo.CodeTopicMirrored
	}
	return Destination{b, view, t, t.Options.KeyHash}, galgo.CodeOK
}

// Partitioner maps keys to the partitions that a topic had at one time.
type Partitioner struct {
	Partitions uint32
	KeyHash    galgo.KeyHash
}

// Of returns the partition of a key.
func (p Partitioner) Of(key []byte) uint32 { return p.KeyHash.Partition(key, p.Partitions) }

// Partitioner returns the topic's partitioner.
func (d *Destination) Partitioner() Partitioner {
	return Partitioner{d.topic.Partitions, d.hash}
}

// Choose picks the partition for a batch. Balanced batches are distributed round-robin.
func (d *Destination) Choose(p galgo.Partitioning) (PartitionRef, galgo.Code) {
	var id uint32
	switch p.Kind {
	case galgo.PartitioningPartition:
		id = p.PartitionID
	case galgo.PartitioningKey:
		id = d.Partitioner().Of(p.Key)
	default:
		id = d.broker.roundRobin.take(d.topic)
	}
	found, ok := d.view.Partition(d.topic, id)
	if !ok {
		return PartitionRef{}, galgo.CodePartitionNotFound
	}
	to := RefOf(found)
	to.codec = StoredCodec(d.topic, compression.None)
	return to, galgo.CodeOK
}

// Batch is a batch of messages to be stored in one partition.
type Batch struct {
	To PartitionRef
	// Records must have passed batch.Batch.ValidateProduced, or be compressed. The backend takes ownership of it,
	// unless it is Borrowed; see partition.SendRequest.
	Records  batch.Batch
	Borrowed bool
	Memory   *buffer.Buffer
	// Number is the request number. If Idempotent is set, a retry with the same number is not
	// stored again.
	Number     uint64
	Idempotent bool
	Follows    bool // see partition.SendRequest

	Transaction partition.TransactionProof
	ClientID    string // see quota.Client
	Verdict     Verdict
	Keys        KeyOrigin
	// HashedFor is set on copies of messages that may hide their keys. It is the number of partitions for which they are placed.
	HashedFor uint32
}

// AsProducer returns the session and the number under which to send a batch of an idempotent producer that names
// its own id. The ids of different users are unrelated, so nobody can fence the producer of another user.
func (s *Session) AsProducer(p batch.Producer, messages uint32) (_ *Session, number uint64, _ galgo.Code) {
	if messages > partition.SequenceCountMax {
		return nil, 0, galgo.CodeInvalidMessagesCount
	}
	var name [16]byte
	binary.LittleEndian.PutUint64(name[:], s.Actor.Born)
	binary.LittleEndian.PutUint64(name[8:], uint64(p.ID))
	unique := sha256.Sum256(name[:])
	as := &Session{Client: partition.NewProducer(partition.StrictProducer, unique[:]).ID, Actor: s.Actor}
	return as, uint64(partition.NewSequence(p.Epoch, p.Sequence, int32(messages))), galgo.CodeOK
}

// Send passes a batch to the backend without waiting for the reply, for protocols that pipeline. done is called
// once, on a goroutine of the node, and must not block. A batch without a Verdict goes through CheckSchemas.
func (c *Conn) Send(s *Session, b Batch, done func(partition.SendReply)) {
	out := outboxes.Get().(*Outbox)
	c.Add(out, s, &b, done)
	c.Flush(out)
	outboxes.Put(out)
}

// Outbox holds the batches of a request until Conn.Flush, so that each shard is woken once for them. The zero value is empty.
type Outbox struct{ sends []partition.Send }

var outboxes = sync.Pool{New: func() any { return new(Outbox) }}

// Flush passes the batches of an outbox to the backend. It must precede any wait for something that their replies would free.
func (c *Conn) Flush(out *Outbox) {
	if len(out.sends) > 0 {
		c.broker.backend.SendAll(out.sends)
		clear(out.sends)
		out.sends = out.sends[:0]
	}
}

// Add is Send, but leaves the batch in an outbox.
func (c *Conn) Add(out *Outbox, s *Session, b *Batch, done func(partition.SendReply)) {
	if c.broker.refusesForSpace(b.To) {
		done(partition.SendReply{Code: galgo.CodeTransientNotAccepted})
		return
	}
	client := s.producer
	if client.IsZero() {
		client = s.Client
	}
	generation := uint32(min(b.To.purges, math.MaxUint32))
	c.broker.quotas.Charge(quota.Client{Actor: s.Actor, ID: b.ClientID}, policy.Produce, float64(len(b.Records)))
	c.CheckSchemas(context.Background(), s, b)
	switch code := b.Verdict.code; {
	case code == galgo.CodeKeyMisplaced && b.Idempotent:
		done = probeOfMisplaced(done)
		fallthrough
	case code == galgo.CodeSchemaMismatch && b.Idempotent: // It may be the retry of a batch that was stored under other rules.
		b.Records, b.Transaction = nil, partition.TransactionProof{}
	case code != galgo.CodeOK:
		done(partition.SendReply{Code: code})
		return
	default:
		c.broker.counters.received(b.Records)
		c.broker.compress(b)
	}
	out.sends = append(out.sends, partition.Send{})
	to := &out.sends[len(out.sends)-1] // A literal would be copied twice.
	to.Group, to.Batch, to.Borrowed, to.Memory, to.Generation = b.To.group, b.Records, b.Borrowed, b.Memory, generation
	to.Client, to.Request, to.Idempotent, to.Follows, to.Transaction = client, b.Number, b.Idempotent, b.Follows, b.Transaction
	to.User, to.Born, to.Placement, to.Done = s.Actor.User, s.Actor.Born, b.Verdict.placement, done
}

// Produce sends batches concurrently, skipping those without records, and waits for their replies. After a timeout all
// replies have CodeTransientNotCommitted. Retry the call with the same partitions and numbers. It sets the Verdict of
// each batch, and stores none if one fails the schema validation of its topic.
//
// charge is the memory that the request holds. After a timeout the node still holds the batches, so Produce takes the
// charge over, sets it to 0, and releases the memory when the last reply has arrived.
func (c *Conn) Produce(ctx context.Context, s *Session, charge *int64, batches ...Batch) []partition.SendReply {
	c.checkTogether(ctx, s, batches)
	held := *charge
	replies, ok := Await(ctx, c, func(done func([]partition.SendReply)) {
		replies := make([]partition.SendReply, len(batches))
		var completed atomic.Int64
		var out Outbox
		defer c.Flush(&out)
		for i, b := range batches {
			complete := func(reply partition.SendReply) {
				replies[i] = reply
				if completed.Add(1) == int64(len(replies)) {
					done(replies)
				}
			}
			if b.Records == nil {
				complete(partition.SendReply{})
			} else {
				c.Add(&out, s, &b, complete)
			}
		}
	}, func([]partition.SendReply) { c.Release(held) })
	if !ok {
		*charge = 0
		return slices.Repeat([]partition.SendReply{{Code: galgo.CodeTransientNotCommitted}}, len(batches))
	}
	for i := range replies {
		batches[i].Verdict.Mismatch = batches[i].Verdict.MismatchOf(replies[i].Code)
	}
	return replies
}

// RequiresSync reports whether the topic requires its batches to be synced to disk, whatever the server's default is.
func (p PartitionRef) RequiresSync(view *metadata.View) bool {
	t, err := view.Topic(galgo.NumericID(p.Stream), galgo.NumericID(p.Topic))
	return err == nil && t.Options.Durability() == schema.DurabilityFsync
}

// Recheck repeats the checks of Destination for a retry, which must go to the same partition.
func (c *Conn) Recheck(s *Session, to PartitionRef) galgo.Code {
	if !c.broker.backend.Current() {
		return galgo.CodeTransientNotAccepted
	}
	view := c.View()
	switch _, exists := view.PartitionOf(to.group); {
	case !exists:
		return galgo.CodePartitionNotFound
	case !view.Allows(s.Actor, metadata.RuleSend, to.Stream, to.Topic):
		return galgo.CodeUnauthorized
	}
	return galgo.CodeOK
}

// Chosen is a partition that a client names, or leaves to the server.
type Chosen = codec.OptionalPartition
