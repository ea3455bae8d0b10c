package kafka

import (
	"cmp"
	"regexp"
	"regexp/syntax"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/transactions"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/txn"
	"galgo/internal/protocol/kafka/coordinator"
)

// transactionStates has the states that Kafka's tools know. galgo never has the last two.
var transactionStates = []string{"Empty", "Ongoing", "CompleteCommit", "CompleteAbort", "PrepareCommit", "PrepareAbort", "Dead", "PrepareEpochFence"}

// stateOf returns Kafka's name for the state of an id, and its transaction if that is unfinished.
func stateOf(view *metadata.View, id *txn.TransactionalID) (string, *txn.Transaction) {
	switch t, unfinished := view.Unfinished(id.Begun); {
	case !unfinished || t.Decided == 0:
		return transactionStates[id.State], t
	case t.Committed:
		return "PrepareCommit", t
	default:
		return "PrepareAbort", t
	}
}

// idPattern returns nil for an expression that is wrong, or so large that matching all ids with it would take minutes.
func idPattern(expression string) *regexp.Regexp {
	const instructionsMax = 1 << 10
	if len(expression) > instructionsMax {
		return nil
	}
	expression = "^(?:" + cmp.Or(expression, "(?s).*") + ")$"
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil
	}
	if program, err := syntax.Compile(parsed.Simplify()); err != nil || len(program.Inst) > instructionsMax {
		return nil
	}
	return regexp.MustCompile(expression)
}

// listTransactions lists the ids only on the primary of the metadata, because clients join the lists of all nodes.
func listTransactions(r *request, q *kmsg.ListTransactionsRequest) kmsg.Response {
	s, response := r.readGroups(), new(kmsg.ListTransactionsResponse)
	pattern := idPattern(*cmp.Or(q.TransactionalIDPattern, new("")))
	switch {
	case pattern == nil:
		response.ErrorCode = kerr.InvalidRegularExpression.Code
	case !r.refresh():
		response.ErrorCode = kerr.CoordinatorLoadInProgress.Code
	}
	response.UnknownStateFilters = slices.DeleteFunc(slices.Clone(q.StateFilters), func(state string) bool { return slices.Contains(transactionStates, state) })
	if response.ErrorCode != 0 || !s.here {
		return response
	}
	states, producers := slices.Sorted(slices.Values(q.StateFilters)), slices.Sorted(slices.Values(q.ProducerIDFilters))
	for id := range s.view.TransactionalIDs() {
		if r.ctx.Err() != nil {
			return nil
		}
		state, t := stateOf(s.view, id)
		young := q.Version >= 1 && q.DurationFilterMillis >= 0 && (t == nil || time.Now().UnixMilli()-int64(t.BegunAt/1000) <= q.DurationFilterMillis)
		if !young && passes(states, state) && passes(producers, id.Producer.ID) && s.view.MayDescribeTransactionalID(r.session.Actor, id.Name) && pattern.MatchString(id.Name) {
			response.TransactionStates = append(response.TransactionStates, kmsg.ListTransactionsResponseTransactionState{TransactionalID: id.Name, ProducerID: id.Producer.ID, TransactionState: state})
		}
	}
	return response
}

// passes reports whether a sorted filter is empty or has a value.
func passes[T cmp.Ordered](filter []T, value T) bool {
	_, found := slices.BinarySearch(filter, value)
	return found || len(filter) == 0
}

func describeTransactions(r *request, q *kmsg.DescribeTransactionsRequest) kmsg.Response {
	s := r.readGroups()
	return &kmsg.DescribeTransactionsResponse{TransactionStates: mapped(q.TransactionalIDs, func(name string) kmsg.DescribeTransactionsResponseTransactionState {
		a := kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: name, StartTimestamp: -1}
		switch id := s.view.TransactionalID(name); {
		case !r.refresh():
			a.ErrorCode = kerr.NotCoordinator.Code
		case s.spent > groupResponseMax:
			a.ErrorCode = kerr.InvalidRequest.Code
		case !s.view.MayDescribeTransactionalID(r.session.Actor, name):
			a.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
		case id == nil:
			a.ErrorCode = kerr.TransactionalIDNotFound.Code
		default:
			state, t := stateOf(s.view, id)
			a.State, a.TimeoutMillis, a.ProducerID, a.ProducerEpoch = state, int32(id.Timeout), id.Producer.ID, id.Producer.Epoch
			if t != nil {
				s.spend(groupEntrySize * len(t.Partitions))
				a.StartTimestamp = int64(t.BegunAt / 1000)
				a.Topics = mapped(broker.TopicsOfTransaction(s.view, r.session.Actor, t), func(t broker.TransactionTopic) kmsg.DescribeTransactionsResponseTransactionStateTopic {
					return kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: t.FullName(), Partitions: mapped(t.Partitions, func(p *metadata.Partition) int32 { return int32(p.ID) })}
				})
			}
		}
		return a
	})}
}

// describeProducers knows the first offset of only the oldest open transaction, which holds back the readers.
func describeProducers(r *request, q *kmsg.DescribeProducersRequest) kmsg.Response {
	s, response := r.readGroups(), new(kmsg.DescribeProducersResponse)
	all := slices.Collect(s.view.AllUnfinished())
	for _, t := range q.Topics {
		partitions := mapped(t.Partitions, func(p int32) kmsg.DescribeProducersResponseTopicPartition {
			if isOffsetsTopic(r, t.Topic, [16]byte{}) { // The search for hanging transactions asks for internal topics too.
				return kmsg.DescribeProducersResponseTopicPartition{Partition: p, ErrorCode: checkOffsetsTopic(r, p)}
			}
			l, code := r.openLog(partitionName{topic: t.Topic, index: p}, metadata.RulePoll)
			a := kmsg.DescribeProducersResponseTopicPartition{Partition: p, ErrorCode: code}
			var open []*txn.Transaction
			if code == 0 && s.spend(len(all)) { // The search costs too.
				open = slices.DeleteFunc(slices.Clone(all), func(t *txn.Transaction) bool { return !t.Includes(l.Group()) })
			}
			if code == 0 && s.spend(groupEntrySize*len(open)) {
				stats, _ := r.conn.Fetcher().Stats(r.ctx, l.Group())
				a.ActiveProducers = mapped(open, func(t *txn.Transaction) kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
					producer := kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
						ProducerID: t.Producer.ID, ProducerEpoch: int32(t.Producer.Epoch), LastSequence: -1, LastTimestamp: int64(t.BegunAt / 1000), CurrentTxnStartOffset: -1,
					}
					if t.Begun == stats.OldestOpen {
						producer.CurrentTxnStartOffset = int64(l.Base() + stats.StableOffset())
					}
					return producer
				})
				a.ErrorCode = addSequences(s, &l, &a)
			} else if code == 0 {
				a.ErrorCode = kerr.InvalidRequest.Code
			}
			return a
		})
		response.Topics = append(response.Topics, kmsg.DescribeProducersResponseTopic{Topic: t.Topic, Partitions: partitions})
	}
	return response
}

// addSequences adds the last sequence numbers, and the producers without an open transaction. Whoever knows the id of a
// producer can send in its name, so a user who may send learns the ids only if it may also manage the topic.
func addSequences(s *groupReader, l *partitionLog, a *kmsg.DescribeProducersResponseTopicPartition) (errorCode int16) {
	may := func(rule metadata.Rule) bool { return s.view.Allows(s.session.Actor, rule, l.topic.Stream, l.topic.ID) }
	if l.Stats.Remote || may(metadata.RuleSend) && !may(metadata.RuleDeleteTopic) {
		return 0
	}
	producers, code := broker.Producers(s.ctx, s.conn, l.Group())
	if !s.spend(groupEntrySize * len(producers)) {
		return kerr.InvalidRequest.Code
	}
	open := map[int64]int{}
	for i, p := range a.ActiveProducers {
		open[p.ProducerID] = i
	}
	for _, p := range producers {
		if i, ok := open[p.ID]; ok {
			a.ActiveProducers[i].LastSequence = p.LastSequence
			continue
		}
		a.ActiveProducers = append(a.ActiveProducers, kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
			ProducerID: p.ID, ProducerEpoch: p.Epoch, LastSequence: p.LastSequence, LastTimestamp: -1, CoordinatorEpoch: -1, CurrentTxnStartOffset: -1,
		})
	}
	return s.code(code)
}

// writeTxnMarkers serves kafka-transactions.sh abort. It aborts the whole transaction of the producer, and not only its part
// in the named partitions, which would tear it.
func writeTxnMarkers(r *request, q *kmsg.WriteTxnMarkersRequest) kmsg.Response {
	allowed := r.conn.View().MayAbortAnyTransaction(r.session.Actor) || !refuses(r, policy.ACLAlter.OnCluster())
	open := map[txn.Producer]*txn.Transaction{}
	for t := range r.readGroups().view.AllUnfinished() {
		if t.Decided == 0 {
			open[t.Producer] = t
		}
	}
	return &kmsg.WriteTxnMarkersResponse{Markers: mapped(q.Markers, func(m kmsg.WriteTxnMarkersRequestMarker) kmsg.WriteTxnMarkersResponseMarker {
		p, err := txn.Producer{ID: m.ProducerID, Epoch: m.ProducerEpoch}, kerr.InvalidProducerEpoch
		if t := open[p]; m.Committed || !allowed {
			r.outcome, err = galgo.CodeUnauthorized, kerr.ClusterAuthorizationFailed
		} else if t != nil {
			delete(open, p)
			refusal := broker.AbortTransaction(r.ctx, r.conn, r.session, t.Name, t.Begun)
			if err = transactionError(r, t.Name, refusal, false); refusal == transactions.Unauthorized {
				err = kerr.ClusterAuthorizationFailed
			} else if err == nil && !r.conn.View().MayAbortAnyTransaction(r.session.Actor) {
				noteUse(r, policy.ACLAlter.OnCluster())
			}
		}
		return kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID, Topics: mapped(m.Topics, func(t kmsg.WriteTxnMarkersRequestMarkerTopic) kmsg.WriteTxnMarkersResponseMarkerTopic {
			return kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic, Partitions: mapped(t.Partitions, func(p int32) kmsg.WriteTxnMarkersResponseMarkerTopicPartition {
				return kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p, ErrorCode: coordinator.Code(err)}
			})}
		})}
	})}
}
