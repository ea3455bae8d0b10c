package broker

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/broker/quota"
	"galgo/internal/broker/transactions"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/txn"
	"galgo/internal/partition"
)

// transformTimeout is how long readers wait if a node fails in the middle of a TransformRequest and its client is gone.
// transformTakeover is how long a request waits for such a transaction before it aborts it.
const (
	transformTimeout  = 30 * time.Second
	transformTakeover = 2 * time.Second
)

// transformQueued is the number of batches that a request sends to a partition at once, which has a short queue. Records
// whose times lie far apart take a batch each.
const transformQueued = 8

// transformation is one TransformRequest that is being served.
type transformation struct {
	*Query
	request *adminapi.TransformRequest
	source  *metadata.Partition
}

// Transform serves a request. Its error is a *galgo.Error. After a retriable one the client asks for the position again.
func (q *Query) Transform(r adminapi.TransformRequest) (adminapi.TransformResult, error) {
	t := transformation{Query: q, request: &r}
	if err := t.findSource(); err != nil {
		return adminapi.TransformResult{}, err
	}
	if r.Next > 0 {
		if err := t.commit(); err != nil {
			return adminapi.TransformResult{}, err
		}
	}
	return t.result()
}

func (t *transformation) findSource() error {
	r, ok := t.request, false
	if err := galgo.ValidateName(r.Group); err != nil {
		return galgo.Errorf(galgo.CodeInvalidConsumerGroupName, "the name of the group has %d bytes, want 1 to %d of UTF-8", len(r.Group), galgo.NameMax)
	}
	topic, code := fetch.FindServedTopic(t.view, galgo.NamedID(r.Stream), galgo.NamedID(r.Topic))
	if code != galgo.CodeOK {
		return &galgo.Error{Code: code}
	}
	switch t.source, ok = t.view.Partition(topic, r.Partition); {
	case !t.allows(metadata.RulePoll, topic.Stream, topic.ID):
		return galgo.Errorf(galgo.CodeUnauthorized, "the user may not poll the topic %q", r.Topic)
	case groups.IsForbiddenFromOutside(t.view, t.by.Actor, topic, r.Group):
		return galgo.Errorf(galgo.CodeUnauthorized, "the group %q belongs to another user; choose another name, or grant the role consumer with this group", r.Group)
	case groups.HasNativeMembers(t.view, topic, r.Group), groups.Stored(t.view, r.Group).Members > 0:
		return galgo.Errorf(metadata.GroupInUse, "the group %q has members, which would read the same messages; stop them, or choose another name", r.Group)
	case !ok:
		return &galgo.Error{Code: galgo.CodePartitionNotFound}
	case r.Next > math.MaxInt64 || r.Next > 0 && r.Next <= r.From.Offset:
		return galgo.Errorf(galgo.CodeInvalidOffset, "the next offset %d does not follow %d", r.Next, r.From.Offset)
	}
	return nil
}

// result reads the newest metadata of this node.
func (t *transformation) result() (r adminapi.TransformResult, _ error) {
	view := t.conn.View()
	p, ok := view.PartitionOf(t.source.Group)
	if !ok {
		return r, &galgo.Error{Code: galgo.CodeTransientNotAccepted}
	}
	o, _, code := t.conn.consumer.Committed(t.ctx, view, t.request.Group, p)
	stats := t.StatsOf(p)
	r.Incarnation, r.Offset, r.First = p.Incarnation(), uint64(max(o.Next, 0)), stats.IntactFrom(stats.AfterRemains())
	switch {
	case r.Offset > 0 || p.PurgeGeneration == 0:
	case stats.Generation != p.PurgeGeneration: // The partition has yet to say what the purge has deleted.
		code = galgo.CodeTransientNotAccepted
	default:
		r.Purged = t.conn.consumer.PurgedOf(view, t.request.Group, p)
	}
	return r, transformError(code)
}

func transformError(code galgo.Code) error {
	if code == galgo.CodeOK {
		return nil
	}
	return &galgo.Error{Code: code}
}

// refusedTransform returns nil for no refusal. If another request has taken the id, the client has to look at the position again.
func refusedTransform(r transactions.Refusal) error {
	switch r {
	case 0:
		return nil
	case transactions.Fenced, transactions.UnknownProducer, transactions.WrongState, transactions.Full:
		return galgo.Errorf(galgo.CodeTransientNotAccepted, "%v", r)
	}
	return galgo.Errorf(r.Code(), "%v", r)
}

// batches checks the batches of the request, and returns them with their consensus groups.
func (t *transformation) batches() (batches []Batch, partitions []uint64, _ error) {
	for _, b := range t.request.Batches {
		to := galgo.Partitioning{Kind: galgo.PartitioningPartition, PartitionID: b.Partition}
		destination, code := t.conn.Destination(t.by, galgo.NamedID(b.Stream), galgo.NamedID(b.Topic), to)
		if code == galgo.CodeTopicMirrored {
			return nil, nil, cmp.Or(MirrorRefusal(t.conn.View(), t.by, galgo.NamedID(b.Stream), galgo.NamedID(b.Topic)), ErrorOf(code))
		}
		var ref PartitionRef
		if code == galgo.CodeOK {
			ref, code = destination.Choose(to)
		}
		if code != galgo.CodeOK {
			return nil, nil, galgo.Errorf(code, "cannot send to partition %d of topic %.255q: %s", b.Partition, topicname.Join(b.Stream, b.Topic), code.Text())
		}
		if err := batch.Batch(b.Records).ValidateProduced(); err != nil {
			return nil, nil, galgo.Errorf(galgo.CodeInvalidFormat, "%v", err)
		}
		if n := batch.Batch(b.Records).MessageCount(); n > partition.SequenceCountMax {
			return nil, nil, galgo.Errorf(galgo.CodeInvalidMessagesCount, "a batch has %d messages, want at most %d", n, partition.SequenceCountMax)
		}
		batches, partitions = append(batches, Batch{To: ref, Records: b.Records, Idempotent: true}), append(partitions, ref.group)
	}
	return batches, partitions, nil
}

// commit runs the transaction. All requests for a group and a partition share one transactional id, so none commits between
// the check of the position and the end.
func (t *transformation) commit() error {
	b, group := t.conn.broker, t.request.Group
	batches, partitions, err := t.batches()
	if err != nil {
		return err
	}
	sum := sha256.Sum256([]byte(group))
	id := fmt.Sprintf("%s%.50s-%d-%x", transactions.ReservedPrefix, group, t.source.Group, sum[:8])
	open, busy := t.view.Unfinished(t.view.TransactionalID(id).OpenTransaction())
	if busy && b.clock.Now().Sub(time.UnixMicro(int64(open.BegunAt))).Abs() < transformTakeover || b.quotas.Wait(t.ctx, quota.Client{Actor: t.by.Actor}, policy.Produce) != nil {
		return &galgo.Error{Code: galgo.CodeTransientNotAccepted}
	}
	call := Transaction(t.ctx, t.conn, t.by, id).Reserved()
	producer, refusal := call.Init(txn.NoProducer, transformTimeout)
	if refusal != 0 {
		return refusedTransform(refusal)
	}
	if !b.backend.Current() { // The position must be at least as new as the init.
		return &galgo.Error{Code: galgo.CodeTransientNotAccepted}
	}
	at, err := t.result()
	if err != nil || at.TransformPosition != t.request.From.TransformPosition || at.Incarnation != t.source.Incarnation() {
		return err
	}
	if err := t.checkSchemas(batches); err != nil { // only now, because the retry of a committed request must succeed
		return err
	}
	proof, refusal := call.Add(producer, partitions)
	if refusal != 0 {
		return refusedTransform(refusal)
	}
	if err := t.write(producer, proof, batches); err != nil {
		call.End(producer, false, nil) // If this fails too, the next request or the timeout aborts the transaction.
		return err
	}
	_, refusal = call.End(producer, true, nil)
	return refusedTransform(refusal)
}

func (t *transformation) checkSchemas(batches []Batch) error {
	t.conn.checkTogether(t.ctx, t.by, batches)
	code := galgo.CodeOK
	for i, b := range batches {
		if code = b.Verdict.code; b.Verdict.Mismatch != nil {
			to := t.request.Batches[i]
			return galgo.Errorf(code, "cannot send to partition %d of topic %q: %v", to.Partition, topicname.Join(to.Stream, to.Topic), b.Verdict.Mismatch)
		}
	}
	return transformError(code)
}

// write stores the batches and the offset in the transaction.
func (t *transformation) write(producer txn.Producer, proof partition.TransactionProof, batches []Batch) error {
	var rounds [][]Batch
	sent, queued := map[uint64]int32{}, map[uint64]int{}
	for _, b := range batches {
		first, count := sent[b.To.group], int32(b.Records.MessageCount())
		b.Number, b.Follows, b.Transaction = uint64(partition.NewSequence(producer.Epoch, first, count)), first > 0, proof
		round := queued[b.To.group] / transformQueued
		if round == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[round] = append(rounds[round], b)
		sent[b.To.group] += count
		queued[b.To.group]++
	}
	as := &Session{Client: partition.NewTransactionalProducer(producer.ID).ID, Actor: t.by.Actor}
	for _, round := range rounds {
		for _, reply := range t.conn.Produce(t.ctx, as, new(int64), round...) {
			if reply.Code != galgo.CodeOK { // The next request finds out whether the cause lasts.
				return galgo.Errorf(galgo.CodeTransientNotAccepted, "a partition has not stored its batch: %s", reply.Code.Text())
			}
		}
	}
	commit := metadata.CommitIn(t.source, int64(t.request.Next), metadata.NoEpoch, "")
	commit.Transaction = proof.Begun
	return transformError(t.conn.consumer.CommitWithoutMembers(t.ctx, t.by.Actor, t.request.Group, commit))
}
