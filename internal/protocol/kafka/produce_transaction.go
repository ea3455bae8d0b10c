package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker/transactions"
	"galgo/internal/metadata/txn"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
)

// producedTransaction is the transaction of the batches in a Produce request, or the reason why they are refused.
type producedTransaction struct {
	producer txn.Producer
	proof    partition.TransactionProof
	groups   map[uint64]bool // for which the proof holds
	refusal  *kerr.Error
	why      string
}

// joinTransaction checks or adds all partitions of a request in one step. It runs in the order of the connection, so no later
// batch overtakes one that waits here. It returns nil if the request has no transactional id.
func joinTransaction(r *request, q *kmsg.ProduceRequest) *producedTransaction {
	if q.TransactionID == nil || *q.TransactionID == "" {
		return nil
	}
	x := &producedTransaction{groups: map[uint64]bool{}}
	if refusesTransactionalID(r, *q.TransactionID) {
		x.refusal, x.why = kerr.TransactionalIDAuthorizationFailed, transactions.Unauthorized.String()
		return x
	}
	var groups []uint64
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			id, epoch, ok := records.TransactionalProducer(p.Records)
			if to, code := openToSend(r, partitionName{t.Topic, t.TopicID, p.Partition}); ok && code == 0 {
				x.producer, groups, x.groups[to.Group] = txn.Producer{ID: id, Epoch: epoch}, append(groups, to.Group), true
			}
		}
	}
	if q.Acks == 0 {
		x.refusal, x.why = kerr.InvalidRequiredAcks, "a transaction needs acks of all or 1"
	}
	if len(groups) == 0 || x.refusal != nil {
		return x
	}
	var refusal transactions.Refusal
	x.proof, refusal = transactionOf(r, *q.TransactionID).Join(x.producer, groups, q.Version >= produceAddsFrom)
	if x.refusal, x.why = transactionError(r, *q.TransactionID, refusal, false), refusal.String(); refusal != 0 && (x.refusal.Retriable || refusal == transactions.Busy) {
		x.refusal = retryBatch
	}
	return x
}

// retryBatch is the error after which all clients send the batch of a transaction again, and take it for not stored.
var retryBatch = kerr.NotEnoughReplicas

// check returns the error for a transactional batch to a partition, or nil.
func (x *producedTransaction) check(p *records.Produced, group uint64) (_ *kerr.Error, why string) {
	switch {
	case x == nil:
		return kerr.TransactionalIDAuthorizationFailed, "the batch is transactional, but its request has no transactional id"
	case x.refusal != nil:
		return x.refusal, x.why
	case !x.groups[group]:
		return retryBatch, "the partition has just changed; retry"
	case x.producer != txn.Producer{ID: p.Producer, Epoch: p.Epoch}:
		return kerr.InvalidRecord, "the batches of one request must have the same producer id and epoch"
	}
	return nil, ""
}
