package broker

import (
	"context"
	"fmt"
	"log/slog"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/validation"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/sys/buffer"
)

// An ordered queue knows a key only within a partition. So in its topic all keys must agree with one hash, which the first of
// them settle; see metadata.KeySettlement.

// KeyOrigin says what else a protocol knows about the keys of a batch.
type KeyOrigin uint8

const (
	// KeysOfGalgo may include tombstones that follow their keys to the other partitions of a compacted topic.
	KeysOfGalgo KeyOrigin = iota
	// KeysOfPartitioner have all been placed by the partitioner of a client library.
	KeysOfPartitioner
	// KeysMayBeHidden come from an SDK of Iggy that hashes a key itself, and sends only the partition.
	KeysMayBeHidden
	// KeysUnchecked are those of the simulator, whose producers have one partition each, whatever their keys are.
	KeysUnchecked
)

// hiding returns how the records without a key may hide one.
func (b *Batch) hiding() schema.Hiding {
	switch {
	case b.HashedFor != 0:
		return schema.HiddenInCopies
	case b.Keys == KeysMayBeHidden:
		return schema.HiddenBySDK
	}
	return schema.NoHiding
}

// KeyHash is fetch.Fetcher.KeyHash for a topic that the query has found.
func (q *Query) KeyHash(t *metadata.Topic) galgo.KeyHash {
	return q.conn.fetcher.KeyHash(q.ctx, q.view, t)
}

// FollowKeys has Partitioner and Choose use the hash that the keys of the topic have. A send with keys calls it first.
func (d *Destination) FollowKeys(ctx context.Context, c *Conn) {
	d.hash = c.fetcher.KeyHash(ctx, d.view, d.topic)
}

// TakeKey prepares Choose for a batch of one of Iggy's protocols. It returns the key to store in its messages, or nil.
func (d *Destination) TakeKey(ctx context.Context, c *Conn, p galgo.Partitioning) ([]byte, error) {
	if p.Kind != galgo.PartitioningKey || !d.view.StoresKeys(d.topic) {
		return nil, nil
	}
	d.FollowKeys(ctx, c)
	return p.Key, d.hash.CheckPlaces(d.topic.Partitions)
}

// AddKey is record.WithKey for a valid batch that is not compressed. It raises charge to the memory for both.
func (c *Conn) AddKey(b batch.Batch, key []byte, charge *int64) (batch.Batch, galgo.Code) {
	size := len(b) + int(b.MessageCount())*record.KeySize(key)
	if c.CheckBatchSize(size) != nil {
		return nil, galgo.CodeTooBigMessagePayload
	}
	more := max(min(int64(len(b)+size), c.broker.options.ByteBudget)-*charge, 0)
	if !c.broker.acquireMore(more) {
		return nil, galgo.CodeTransientNotAccepted
	}
	*charge += more
	keyed, err := batch.Append(buffer.Make(size)[:0], record.WithKey(batch.AppendMessages(nil, b), key))
	code, _ := galgo.CodeOf(err)
	return keyed, code
}

// keyRule is what a partition demands of keys. Its topic is nil if that is nothing.
type keyRule struct {
	topic     *metadata.Topic
	partition uint32
	hashes    schema.KeyHashes
	settled   bool
	moving    bool   // see schema.MoveStep
	placement uint32 // see partition.SendRequest
}

func keyRuleOf(view *metadata.View, to PartitionRef) (rule keyRule) {
	if !view.GuardsAnyKeys() {
		return rule
	}
	t, err := view.Topic(galgo.NumericID(to.Stream), galgo.NumericID(to.Topic))
	if err == nil && view.GuardsKeys(t) && to.Partition < t.Partitions {
		rule.topic, rule.partition = t, to.Partition
		rule.hashes, rule.settled = t.Options.SettledHashes()
		moves := t.Options.KeyMoves()
		rule.moving, rule.placement = moves.Step != schema.NotMoving, moves.Placement()
	}
	return rule
}

// knows reports whether a record with a key can be stored without a change of the metadata.
func (r *keyRule) knows(key []byte) bool { return !r.moving && r.fitting(r.hashes, key) == r.hashes }

func (r *keyRule) fitting(s schema.KeyHashes, key []byte) schema.KeyHashes {
	return s.Fitting(key, r.partition, r.topic.Partitions)
}

// keyFit is the result of comparing a batch with a keyRule.
type keyFit struct {
	hashes schema.KeyHashes // that are left
	last   int              // the record that has left none
	hiding schema.Hiding    // of the batch, if a record has no key
	stray  bool             // see fetch.IsStrayCopy
}

func (f *keyFit) hides() bool { return f.hiding != schema.NoHiding }

func (r *keyRule) fit(b *Batch) (keyFit, error) {
	f := keyFit{hashes: r.hashes}
	anyTombstones := b.Keys == KeysOfGalgo && r.topic.Options.Configs.Compacted()
	err := validation.EachKey(b.Records, func(index int, k validation.Keyed) bool {
		if k.Key == nil {
			f.hiding = b.hiding()
		}
		if b.HashedFor != 0 && k.Message != nil && fetch.MayHideKey(k.Key, k.ID) && fetch.IsStrayCopy(k.Message, r.topic.Partitions) {
			f.hashes, f.last, f.stray = 0, index, true
			return false
		}
		if k.IsTombstone && anyTombstones {
			return true
		}
		if f.hashes = r.fitting(f.hashes, k.Key); f.hashes.IsEmpty() {
			f.last = index
		}
		return !f.hashes.IsEmpty()
	})
	if f.hides() {
		f.hashes = f.hashes.FittingHidden()
	}
	return f, err
}

// settleTries allows for the end of a move, and for a settlement that another change of the topic has overtaken.
const settleTries = 4

// findMisplaced returns the first record of a batch that would give its key a second partition. If the batch rules out some of
// the hashes that its topic may have, it has that recorded first.
func (c *Conn) findMisplaced(ctx context.Context, s *Session, b *Batch) (*validation.Mismatch, galgo.Code) {
	refreshed := false
	for range settleTries {
		view := c.broker.backend.View()
		m := b.checkHashedFor(view)
		switch {
		case m == nil:
		case refreshed:
			return m, galgo.CodeKeyMisplaced
		case !c.Refresh(ctx):
			return nil, galgo.CodeTransientNotAccepted
		default:
			refreshed = true
			continue
		}
		rule := keyRuleOf(view, b.To)
		if rule.topic == nil || b.Keys == KeysUnchecked {
			return nil, c.noteHiddenKeys(ctx, view, b)
		}
		fit, err := rule.fit(b)
		switch {
		case err != nil:
			return nil, galgo.CodeInvalidFormat
		case rule.moving:
			if !c.awaitKeyMove(ctx, rule.topic) {
				return nil, galgo.CodeTransientNotAccepted
			}
		case fit.hashes == rule.hashes && !isUnnoted(rule.topic, fit.hiding):
			b.Verdict.placement = rule.placement
			return nil, galgo.CodeOK
		case !fit.hashes.IsEmpty():
			if !c.settleKeys(ctx, s.Actor, view, rule, fit) {
				return nil, galgo.CodeTransientNotAccepted
			}
		case refreshed:
			e, _ := entryOf(view, b.To.Stream, b.To.Topic)
			m := &validation.Mismatch{Record: fit.last, Reason: rule.explain(e.FullName(), &fit, b.Keys)}
			c.Warn("a batch is refused, because an ordered queue would lose the order of a key", slog.String("reason", m.Reason))
			return m, galgo.CodeKeyMisplaced
		case !c.Refresh(ctx): // The refusal is final, and another node may just have changed the topic.
			return nil, galgo.CodeTransientNotAccepted
		default:
			refreshed = true
		}
	}
	return nil, galgo.CodeTransientNotAccepted
}

// settleKeys proposes what a batch says about the hashes of its topic, and waits until this node has applied that. The keys that
// the topic has already go first, unless they agree with no hash: then they are a problem in the status.
//
// It takes no Session, because a Query would keep that, and the one of each idempotent batch would then be allocated.
func (c *Conn) settleKeys(ctx context.Context, by schema.Actor, view *metadata.View, rule keyRule, fit keyFit) bool {
	t, own := rule.topic, c.Fork(c.Protocol) // Another goroutine of the connection may be reading.
	k := metadata.KeySettlement{Stream: t.Stream, Topic: t.ID, CreatedAt: t.CreatedAt, Partitions: t.Partitions, Found: rule.hashes, Fitting: fit.hashes, Hiding: fit.hiding}
	c.waiter.Flush()
	if !rule.settled {
		if len(own.QueryNode(ctx, &Session{Actor: by}).awaitBarriers(t, nil)) > 0 {
			return false
		}
		switch sample := own.fetcher.SampleKeys(ctx, view, t); {
		case !sample.Complete:
			return false
		case !sample.Fitting.IsEmpty():
			k.Found = sample.Fitting
		}
	}
	if fit.hides() && k.Found.Has(galgo.KeyHashIggy) {
		e, _ := entryOf(view, t.Stream, t.ID)
		c.Warn("ordered queues run each job without a key alone in its partition, because Iggy's SDK does not send the key that it hashes; give each message the header galgo.key",
			slog.String("topic", e.FullName()))
	}
	return own.proposeSettlement(ctx, k)
}

// lacksHiddenNote reports whether a batch could be the first of its topic that hides a key in its way.
func lacksHiddenNote(view *metadata.View, t *metadata.Topic, b *Batch) bool {
	return isUnnoted(t, b.hiding()) && view.Level().Has(schema.SettledKeys)
}

// isUnnoted runs for each send of Iggy's SDKs, so it searches the configs once at most.
func isUnnoted(t *metadata.Topic, h schema.Hiding) bool {
	if h == schema.HiddenInCopies {
		return t.Options.Configs.Hiding() != h
	}
	return h == schema.HiddenBySDK && !t.Options.Configs.MayHideKeys()
}

// noteHiddenKeys is for a topic that checks no keys. An ordered queue may take on its messages later, and they do not say who has
// sent them.
func (c *Conn) noteHiddenKeys(ctx context.Context, view *metadata.View, b *Batch) galgo.Code {
	if b.hiding() == schema.NoHiding {
		return galgo.CodeOK
	}
	t, err := view.Topic(galgo.NumericID(b.To.Stream), galgo.NumericID(b.To.Topic))
	if err != nil {
		return galgo.CodeOK
	}
	if b.HashedFor != 0 && view.Level().Has(schema.SettledKeys) { // With its note, the topic is fenced for each resize.
		b.Verdict.placement = t.Options.KeyMoves().Placement()
	}
	if !lacksHiddenNote(view, t, b) {
		return galgo.CodeOK
	}
	hidden := false
	err = validation.EachKey(b.Records, func(_ int, k validation.Keyed) bool {
		hidden = k.Key == nil
		return !hidden
	})
	switch {
	case err != nil:
		return galgo.CodeInvalidFormat
	case hidden && !c.NoteHiddenKeys(ctx, t, b.hiding()):
		return galgo.CodeTransientNotAccepted
	}
	return galgo.CodeOK
}

// NoteHiddenKeys reports whether a topic has got the note of a kind of hiding, and still has its partitions. It checks no permission.
func (c *Conn) NoteHiddenKeys(ctx context.Context, t *metadata.Topic, h schema.Hiding) bool {
	all := schema.AllKeyHashes
	k := metadata.KeySettlement{Stream: t.Stream, Topic: t.ID, CreatedAt: t.CreatedAt, Partitions: t.Partitions, Found: all, Fitting: all.FittingHidden(), Hiding: h}
	c.waiter.Flush()
	proposed := c.Fork(c.Protocol).proposeSettlement(ctx, k) // Another goroutine of the connection may be reading.
	now, exists := c.present(t)
	return proposed && exists && now.Partitions == t.Partitions && !isUnnoted(now, h)
}

// checkHashedFor refuses a batch whose hidden keys are placed for another number of partitions than its topic has.
func (b *Batch) checkHashedFor(view *metadata.View) *validation.Mismatch {
	if b.HashedFor == 0 {
		return nil
	}
	e, exists := entryOf(view, b.To.Stream, b.To.Topic)
	if !exists || e.Topic.Partitions == b.HashedFor {
		return nil
	}
	return &validation.Mismatch{Reason: fmt.Sprintf("the hidden keys are placed for %d partitions, and topic %q has %d now; use a topic that has as many", b.HashedFor, e.FullName(), e.Topic.Partitions)}
}

func (c *Conn) proposeSettlement(ctx context.Context, k metadata.KeySettlement) bool {
	reply, ok := c.propose(ctx, metadata.Request{Operation: schema.OperationSettleKeys, Body: k.Encode()}, nil)
	return ok && reply.Outcome == metadata.OutcomeReply && c.Reach(ctx, reply.Op)
}

// producerSettings says how a producer gets the hash with each name.
var producerSettings = map[string]string{
	"kafka": "in librdkafka and confluent-kafka set partitioner=murmur2_random, in KafkaJS Partitioners.DefaultPartitioner, and in Java no partitioner.class",
	"librdkafka": "in librdkafka and confluent-kafka leave partitioner at consistent_random; in KafkaJS (createPartitioner) and Java (partitioner.class) " +
		"choose the partition CRC32(key) % partitions; or give the producers with librdkafka partitioner=murmur2_random, and the topic --key-hash kafka",
	"iggy": "in KafkaJS (createPartitioner), Java (partitioner.class) and librdkafka (partitioner_cb) choose the partition XXH32(key) % partitions",
}

// explain leaves out the key, because the log gets the text too.
func (r *keyRule) explain(topic string, fit *keyFit, origin KeyOrigin) string {
	hash, count := r.topic.Options.KeyHash, r.topic.Partitions
	switch {
	case fit.stray:
		return fmt.Sprintf("topic %q has an ordered queue, and this dead letter may hide a key that was hashed for another number of partitions than %d", topic, count)
	case fit.hides() && origin == KeysOfGalgo && hash != galgo.KeyHashIggy:
		return fmt.Sprintf("topic %q has an ordered queue and keys with the hash %v, and hidden keys have the hash iggy; let that queue finish, and run galgo topic update %[1]s --key-hash iggy", topic, hash)
	case fit.hides() && origin != KeysOfGalgo:
		return fmt.Sprintf("topic %q has an ordered queue and keys with the hash %v, and this SDK has its own hash, and sends no key; use its HTTP transport, "+
			"or name the partition by the topic's hash and give each message the header galgo.key", topic, hash)
	}
	remedy := producerSettings[hash.String()]
	switch {
	case !r.settled:
		return fmt.Sprintf("topic %q has an ordered queue, and no hash that galgo knows puts the keys of the batch into partition %d of %d; leave the partition "+
			"to the client's default, or declare a partitioner of your own: galgo topic update %[1]s --key-hash custom", topic, r.partition, count)
	case origin != KeysOfPartitioner:
		remedy = "name no partition, or the one that this hash gives"
	}
	if hash == galgo.KeyHashIggy && r.topic.Options.Configs.MayHideKeys() {
		remedy += "; the topic has that hash because messages without a key may be from Iggy's SDKs, so once those have stopped and the queue has finished them, you may set --key-hash kafka"
	}
	return fmt.Sprintf("topic %q has an ordered queue and keys with the hash %v, by which this key is not in partition %d of %d; %s. Restart a producer that "+
		"has not noticed new partitions. Declare a partitioner of your own with galgo topic update %[1]s --key-hash custom", topic, hash, r.partition, count, remedy)
}

var overtakenByMove = &validation.Mismatch{Reason: "the partitions or the hash of the topic were being changed, or an ordered queue was being created, while the batch was on its way; send it again"}

// MismatchOf returns what explains the reply to a batch, if anything does.
func (v *Verdict) MismatchOf(reply galgo.Code) *validation.Mismatch {
	if reply == partition.CodeKeysMoved && v.code == galgo.CodeOK {
		return overtakenByMove
	}
	return v.Mismatch
}

// probeOfMisplaced gives the reply to a probe the code of the batch that it stands for.
func probeOfMisplaced(done func(partition.SendReply)) func(partition.SendReply) {
	return func(reply partition.SendReply) {
		if reply.Code == galgo.CodeSchemaMismatch {
			reply.Code = galgo.CodeKeyMisplaced
		}
		done(reply)
	}
}
