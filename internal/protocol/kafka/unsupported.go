package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker"
)

// unsupportedAPIs are about features that galgo does not have: their lists are empty, and their changes are refused. They
// are listed because tools guess the version of a broker from the first API that it lacks, and hide what came later.
// No response depends on stored data, so none needs a permission.
func unsupportedAPIs() []api {
	noTokens := kerr.DelegationTokenAuthDisabled.Code
	return []api{
		handle(0, 5, broker.KindRead, addPartitionsToTxn),
		always[*kmsg.AddOffsetsToTxnRequest](4, kmsg.AddOffsetsToTxnResponse{ErrorCode: noTransactions}),
		always[*kmsg.EndTxnRequest](4, kmsg.EndTxnResponse{ErrorCode: noTransactions}),
		handle(0, 4, broker.KindRead, txnOffsetCommit),
		handle(0, 0, broker.KindRead, describeTransactions),
		always[*kmsg.ListTransactionsRequest](1, kmsg.ListTransactionsResponse{}),
		handle(0, 0, broker.KindRead, describeProducers),
		always[*kmsg.CreateDelegationTokenRequest](3, kmsg.CreateDelegationTokenResponse{ErrorCode: noTokens}),
		always[*kmsg.RenewDelegationTokenRequest](2, kmsg.RenewDelegationTokenResponse{ErrorCode: noTokens}),
		always[*kmsg.ExpireDelegationTokenRequest](2, kmsg.ExpireDelegationTokenResponse{ErrorCode: noTokens}),
		always[*kmsg.DescribeDelegationTokenRequest](3, kmsg.DescribeDelegationTokenResponse{ErrorCode: noTokens}),
		handle(0, 2, broker.KindRead, alterReplicaLogDirs),
	}
}

// always defines an API whose response does not depend on the request.
func always[Q kmsg.Request, A any, P interface {
	*A
	kmsg.Response
}](newest int16, response A) api {
	return handle(0, newest, broker.KindRead, func(*request, Q) kmsg.Response { return P(new(response)) })
}

var (
	noTransactions = kerr.TransactionalIDAuthorizationFailed.Code // as from FindCoordinator
	noProducers    = newAPIError(kerr.UnsupportedVersion, "galgo does not list producers")
)

// mapped returns the result of f for each item.
func mapped[T, R any](items []T, f func(T) R) []R {
	results := make([]R, len(items))
	for i, item := range items {
		results[i] = f(item)
	}
	return results
}

func addPartitionsToTxn(_ *request, q *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	response := &kmsg.AddPartitionsToTxnResponse{ErrorCode: noTransactions}
	for _, t := range q.Topics {
		partitions := mapped(t.Partitions, func(p int32) kmsg.AddPartitionsToTxnResponseTopicPartition {
			return kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p, ErrorCode: noTransactions}
		})
		response.Topics = append(response.Topics, kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic, Partitions: partitions})
	}
	return response
}

func txnOffsetCommit(_ *request, q *kmsg.TxnOffsetCommitRequest) kmsg.Response {
	response := new(kmsg.TxnOffsetCommitResponse)
	for _, t := range q.Topics {
		partitions := mapped(t.Partitions, func(p kmsg.TxnOffsetCommitRequestTopicPartition) kmsg.TxnOffsetCommitResponseTopicPartition {
			return kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: noTransactions}
		})
		response.Topics = append(response.Topics, kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, Partitions: partitions})
	}
	return response
}

func describeTransactions(_ *request, q *kmsg.DescribeTransactionsRequest) kmsg.Response {
	return &kmsg.DescribeTransactionsResponse{TransactionStates: mapped(q.TransactionalIDs, func(id string) kmsg.DescribeTransactionsResponseTransactionState {
		return kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: id, ErrorCode: kerr.TransactionalIDNotFound.Code}
	})}
}

// describeProducers refuses, because an empty list would hide the idempotent producers. Clients handle its error like
// an API that is not listed.
func describeProducers(_ *request, q *kmsg.DescribeProducersRequest) kmsg.Response {
	response := new(kmsg.DescribeProducersResponse)
	for _, t := range q.Topics {
		partitions := mapped(t.Partitions, func(p int32) kmsg.DescribeProducersResponseTopicPartition {
			return kmsg.DescribeProducersResponseTopicPartition{Partition: p, ErrorCode: noProducers.code, ErrorMessage: noProducers.text}
		})
		response.Topics = append(response.Topics, kmsg.DescribeProducersResponseTopic{Topic: t.Topic, Partitions: partitions})
	}
	return response
}

func alterReplicaLogDirs(_ *request, q *kmsg.AlterReplicaLogDirsRequest) kmsg.Response {
	response := new(kmsg.AlterReplicaLogDirsResponse)
	for _, dir := range q.Dirs {
		for _, t := range dir.Topics {
			partitions := mapped(t.Partitions, func(p int32) kmsg.AlterReplicaLogDirsResponseTopicPartition {
				return kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: p, ErrorCode: kerr.PolicyViolation.Code}
			})
			response.Topics = append(response.Topics, kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic, Partitions: partitions})
		}
	}
	return response
}
