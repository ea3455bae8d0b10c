package dispatch

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
)

// Copy is a dead letter on its way to the dead-letter topic. Each is a batch of its own, so that one which the topic refuses
// holds up no other, and a new primary repeats the same sends.
type Copy struct {
	// Producer identifies the source, and Number this death of the message.
	Producer galgo.ClientID
	Number   uint64
	Records  batch.Batch
	To       *metadata.Partition
	// Hidden means that the original may have had a key which its producer has not sent.
	Hidden bool
	// HashedFor is the fetch.HeaderHashedFor of a Hidden copy.
	HashedFor uint32
	// Follows is the previous copy that may have the same key, if any. This one must not be stored while that is yet to be sent again.
	Follows *Copy
	// Err says why the copy is not stored. If it is set already, there is nothing to send.
	Err error

	key            string
	offset, diedAt uint64
}

// copier makes the copies of the dead letters of a source.
type copier struct {
	source      Source
	topic       string
	epoch       uint64
	now         time.Time
	headersOnly bool
	mayHideKeys bool
	partitions  uint32

	decoder record.Decoder
	copies  []Copy
}

func newCopier(view *metadata.View, source Source, epoch uint64, now time.Time) *copier {
	t := view.TopicOfQueue(source.Queue)
	stream, _ := view.Stream(galgo.NumericID(t.Stream))
	return &copier{
		source: source, topic: topicname.Of(stream.Name, t.Name, topicname.NewID(t.CreatedAt, t.Stream, t.ID)), epoch: epoch, now: now,
		headersOnly: view.QueueSettings(source.Queue).DeadLetterHeadersOnly, mayHideKeys: t.Options.Configs.MayHideKeys(), partitions: t.Partitions,
	}
}

func (c *copier) addMessage(m galgo.Message, dead *queue.Run) {
	var r galgo.Record
	c.decoder.Decode(m, &r)
	for i, h := range r.Headers {
		if IsDeliverAt(h) && runOf(h.Value).State == queue.Dead { // The copy would die in the queues of its topic too.
			r.Headers[i].Name = "__dlq.errors.deliver.at"
		}
	}
	c.add(&r, dead, c.mayHideKeys && fetch.MayHideKey(r.Key, m.ID))
}

// add gives a record the headers of Kafka's dead letters.
func (c *copier) add(r *galgo.Record, dead *queue.Run, hidden bool) {
	header := func(name string, value any) {
		r.Headers = append(r.Headers, galgo.RecordHeader{Name: "__dlq.errors." + name, Value: fmt.Append(nil, value)})
	}
	cause := dead.Cause.String()
	if dead.Reason != "" {
		cause += ": " + dead.Reason
	}
	header("topic", c.topic)
	header("partition", c.source.Partition.ID)
	header("offset", c.source.Partition.EpochBase()+r.Offset)
	header("group", c.source.Queue.Name)
	header("delivery.count", dead.Attempts)
	header("message", cause)
	r.Time = c.now

	// The epoch is no part of a death, because dead letters outlast a seek.
	death := sha256.Sum256(fmt.Append(nil, c.source.Partition.Group, c.source.Partition.PurgeGeneration, r.Offset, dead.Time, cause))
	q := c.source.Queue
	source := sha256.Sum256(fmt.Append(nil, q.Stream, q.Topic, q.ID, q.CreatedAt, c.source.Partition.ID))
	copied := Copy{Producer: partition.NewProducer(partition.ExportProducer, source[:]).ID, Number: binary.LittleEndian.Uint64(death[:]), Hidden: hidden, key: string(r.Key), offset: r.Offset, diedAt: dead.Time}
	if hidden {
		copied.HashedFor = c.hashedFor(r)
		r.Headers = append(r.Headers, galgo.RecordHeader{Name: fetch.HeaderHashedFor, Value: fmt.Append(nil, copied.HashedFor)})
	}
	if r.ID == (galgo.MessageID{}) && !hidden { // It was a Kafka record, and must not pass for a message that hides its key.
		r.ID = record.OwnID(copied.Number, binary.LittleEndian.Uint64(death[8:]))
	}
	var m galgo.Message
	if m, _, copied.Err = record.Encode(nil, r); copied.Err == nil {
		copied.Records, copied.Err = batch.Append(nil, []galgo.Message{m})
	}
	c.copies = append(c.copies, copied)
}

// hashedFor returns the greatest number that divides the numbers of partitions of all topics through which a dead letter has come.
func (c *copier) hashedFor(r *galgo.Record) uint32 {
	count := c.partitions
	for _, h := range r.Headers {
		if h.Name != fetch.HeaderHashedFor {
			continue
		}
		for other := fetch.HashedFor(h.Value); other > 0; {
			count, other = other, count%other
		}
	}
	return count
}

// place gives each copy its partition. A retry finds the same one, and so is recognised, unless the target has changed.
func (c *copier) place(by Caller, view *metadata.View, target *metadata.Topic) {
	source, byKey, hash := view.TopicOfQueue(c.source.Queue), view.ExportsByKey(c.source.Queue, target), target.Options.KeyHash
	if byKey && source.Partitions > 1 && source.Options.KeyHash != galgo.KeyHashCustom {
		hash = by.fetcher.KeyHash(by.ctx, view, source) // The same producers are likely to send to both topics.
	}
	if byKey {
		hash = by.fetcher.KeyHashes(by.ctx, view, target).Choose(hash)
	}
	anyHidden, last := slices.ContainsFunc(c.copies, func(copied Copy) bool { return copied.Hidden }), map[string]*Copy{}
	for i := range c.copies {
		copied, id := &c.copies[i], c.source.Partition.ID%target.Partitions
		line := copied.key
		if anyHidden {
			line = ""
		}
		if copied.Hidden {
			copied.Err = cmp.Or(copied.Err, view.CheckHiddenCopies(copied.HashedFor, target))
		}
		if byKey && copied.key != "" {
			id = hash.Partition([]byte(copied.key), target.Partitions)
		}
		if byKey && (copied.key != "" || copied.Hidden) {
			copied.Follows, last[line] = last[line], copied
		}
		copied.To, _ = view.Partition(target, id)
	}
}
