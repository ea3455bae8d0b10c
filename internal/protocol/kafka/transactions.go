package kafka

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/transactions"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/txn"
	"galgo/internal/protocol/kafka/coordinator"
)

// transactionFeature announces version 2 of Kafka's transactions (KIP-890), in which the first write adds a partition and
// every end raises the epoch. These are the API versions that have it.
const (
	transactionFeature = "transaction.version"

	produceAddsFrom = 12
	commitAddsFrom  = 5
	endRaisesFrom   = 5
)

func transactionAPIs() []api {
	return []api{
		handle(0, 5, broker.KindChange, addPartitionsToTxn), // Tools guess the release of a broker from the last two versions.
		handle(0, 4, broker.KindChange, addOffsetsToTxn),
		handle(0, 5, broker.KindOffset, txnOffsetCommit),
		handle(0, 5, broker.KindChange, endTxn),
		handle(0, 2, broker.KindRead, listTransactions),
		handle(0, 0, broker.KindRead, describeTransactions),
		handle(0, 0, broker.KindRead, describeProducers),
		handle(1, 1, broker.KindChange, writeTxnMarkers),
	}
}

// transactionErrors has no code for an unknown outcome but those after which all clients retry. After a timeout, for
// example, librdkafka aborts, and would send the records of a committed transaction again.
var transactionErrors = map[transactions.Refusal]*kerr.Error{
	transactions.Unavailable:       kerr.NotCoordinator,
	transactions.Busy:              kerr.ConcurrentTransactions,
	transactions.Reconnect:         kerr.NotCoordinator,
	transactions.Unauthorized:      kerr.TransactionalIDAuthorizationFailed,
	transactions.InvalidID:         kerr.InvalidRequest,
	transactions.InvalidTimeout:    kerr.InvalidTransactionTimeout,
	transactions.UnknownProducer:   kerr.InvalidProducerIDMapping,
	transactions.Fenced:            kerr.ProducerFenced,
	transactions.WrongState:        kerr.InvalidTxnState,
	transactions.TooManyPartitions: kerr.PolicyViolation,
	transactions.Full:              kerr.CoordinatorNotAvailable,
}

// transactionError converts a refusal, and logs it, because the responses carry no text. Older versions of the APIs do not
// know PRODUCER_FENCED.
func transactionError(r *request, id string, refusal transactions.Refusal, knowsFenced bool) *kerr.Error {
	switch refusal {
	case 0:
		return nil
	case transactions.Unavailable, transactions.Busy, transactions.Reconnect:
		r.outcome = galgo.CodeTransientNotCommitted
		return transactionErrors[refusal]
	case transactions.Unauthorized:
		r.outcome = galgo.CodeUnauthorized
	default:
		r.outcome = galgo.CodeInvalidCommand
	}
	r.conn.Warn("a request of a transactional Kafka producer is refused", slog.String("transactional_id", id[:min(len(id), galgo.NameMax)]), slog.String("reason", refusal.String()))
	if refusal == transactions.Fenced && !knowsFenced {
		return kerr.InvalidProducerEpoch
	}
	return transactionErrors[refusal]
}

func transactionOf(r *request, id string) transactions.Call {
	return broker.Transaction(r.ctx, r.conn, r.session, id)
}

// refusesTransactionalID is for requests that name other resources too, whose errors come second in Kafka.
func refusesTransactionalID(r *request, id string) bool {
	return transactionOf(r, id).Authorize() == transactions.Unauthorized && transactionError(r, id, transactions.Unauthorized, false) != nil
}

func initTransactions(r *request, q *kmsg.InitProducerIDRequest) kmsg.Response {
	resumed := txn.NoProducer
	if q.Version >= 3 && q.ProducerID >= 0 {
		resumed = txn.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}
	}
	p, refusal := transactionOf(r, *q.TransactionalID).Init(resumed, time.Duration(q.TransactionTimeoutMillis)*time.Millisecond)
	code := coordinator.Code(transactionError(r, *q.TransactionalID, refusal, q.Version >= 4))
	return &kmsg.InitProducerIDResponse{ErrorCode: code, ProducerID: p.ID, ProducerEpoch: p.Epoch}
}

// addToTransaction serves the requests with which producers of version 1 begin a transaction.
func addToTransaction(r *request, id string, p txn.Producer, partitions []uint64) *kerr.Error {
	proof, refusal := transactionOf(r, id).Add(p, partitions)
	if refusal == 0 {
		r.link.transactions.Added(proof.Begun)
	}
	return transactionError(r, id, refusal, r.version >= 2)
}

// addPartitionsToTxn adds all partitions or none.
func addPartitionsToTxn(r *request, q *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	if q.Version >= 4 { // Only Kafka's brokers send these versions.
		return &kmsg.AddPartitionsToTxnResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}
	}
	response, err := new(kmsg.AddPartitionsToTxnResponse), (*kerr.Error)(nil)
	var groups []uint64
	refused := refusesTransactionalID(r, q.TransactionalID)
	for _, t := range q.Topics {
		partitions := mapped(t.Partitions, func(p int32) kmsg.AddPartitionsToTxnResponseTopicPartition {
			to, code := openToSend(r, partitionName{topic: t.Topic, index: p})
			if refused {
				code = kerr.TransactionalIDAuthorizationFailed.Code
			}
			switch code {
			case 0:
				groups = append(groups, to.Group)
			case kerr.NotLeaderForPartition.Code: // Clients do not expect this code here, and would abort.
				code, err = kerr.CoordinatorLoadInProgress.Code, cmp.Or(err, kerr.CoordinatorLoadInProgress)
			default:
				err = kerr.OperationNotAttempted
			}
			return kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p, ErrorCode: code}
		})
		response.Topics = append(response.Topics, kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic, Partitions: partitions})
	}
	if err == nil {
		err = addToTransaction(r, q.TransactionalID, txn.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}, groups)
	}
	for _, t := range response.Topics {
		for i, p := range t.Partitions {
			if p.ErrorCode == 0 {
				t.Partitions[i].ErrorCode = coordinator.Code(err)
			}
		}
	}
	return response
}

// addOffsetsToTxn only begins the transaction. TxnOffsetCommit checks who owns the group.
func addOffsetsToTxn(r *request, q *kmsg.AddOffsetsToTxnRequest) kmsg.Response {
	if err := checkIDAndGroup(r, q.TransactionalID, q.Group); err != nil {
		return &kmsg.AddOffsetsToTxnResponse{ErrorCode: err.Code}
	}
	err := addToTransaction(r, q.TransactionalID, txn.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}, nil)
	if err == nil {
		r.link.awaitOffsets(q.TransactionalID)
	}
	return &kmsg.AddOffsetsToTxnResponse{ErrorCode: coordinator.Code(err)}
}

// checkIDAndGroup keeps a request that ACLs refuse from beginning a transaction.
func checkIDAndGroup(r *request, id, group string) *kerr.Error {
	switch {
	case refusesTransactionalID(r, id):
		return kerr.TransactionalIDAuthorizationFailed
	case refuses(r, needsOf(r).group.On(policy.ACLOnGroup, group)):
		return kerr.GroupAuthorizationFailed
	}
	return nil
}

func txnOffsetCommit(r *request, q *kmsg.TxnOffsetCommitRequest) kmsg.Response {
	view := r.conn.View()
	var list []commit
	for _, requested := range q.Topics {
		t, code := r.offsetTopic(view, requested.Topic, [16]byte{})
		for _, p := range requested.Partitions {
			list = append(list, commitIn(view, t, code, kmsg.OffsetCommitRequestTopicPartition{Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata}))
		}
	}
	err := commitInTransaction(r, q, list)
	response := new(kmsg.TxnOffsetCommitResponse)
	for _, t := range q.Topics {
		partitions := mapped(t.Partitions, func(p kmsg.TxnOffsetCommitRequestTopicPartition) kmsg.TxnOffsetCommitResponseTopicPartition {
			code := coordinator.Code(err)
			if err == nil {
				code, list = list[0].code, list[1:]
			}
			return kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code}
		})
		response.Topics = append(response.Topics, kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, Partitions: partitions})
	}
	return response
}

// commitInTransaction is request.commit for the offsets of a transaction.
func commitInTransaction(r *request, q *kmsg.TxnOffsetCommitRequest, list []commit) *kerr.Error {
	if err := checkIDAndGroup(r, q.TransactionalID, q.Group); err != nil {
		return err
	}
	proof, refusal := transactionOf(r, q.TransactionalID).Join(txn.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}, nil, q.Version >= commitAddsFrom)
	if refusal == transactions.Busy { // The Java client before 4 does not expect CONCURRENT_TRANSACTIONS here.
		return kerr.CoordinatorLoadInProgress
	}
	if refusal != 0 {
		return transactionError(r, q.TransactionalID, refusal, false)
	}
	for i := range list {
		list[i].Transaction = proof.Begun
	}
	call := commitCall{list: list, fromOutside: isFromOutside(q.Generation, q.MemberID), check: func(h *groupHost) *kerr.Error { return h.Group().MayCommitInTransaction(q) }}
	return call.run(r, q.Group)
}

func endTxn(r *request, q *kmsg.EndTxnRequest) kmsg.Response {
	r.link.forgetOffsets()
	on := &r.link.transactions
	if q.Version >= endRaisesFrom {
		on = nil
	}
	p, refusal := transactionOf(r, q.TransactionalID).End(txn.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}, q.Commit, on)
	if refusal == transactions.Reconnect {
		r.link.Close()
		return nil
	}
	code := coordinator.Code(transactionError(r, q.TransactionalID, refusal, q.Version >= 2))
	return &kmsg.EndTxnResponse{ErrorCode: code, ProducerID: p.ID, ProducerEpoch: p.Epoch}
}
