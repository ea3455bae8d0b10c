package kafka

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker"
	"galgo/internal/metadata/policy"
)

// unsupportedAPIs are about features that galgo does not have: their lists are empty, and their changes are refused. They
// are listed because tools guess the version of a broker from the first API that it lacks, and hide what came later.
// No response depends on stored data, so none needs a permission.
func unsupportedAPIs() []api {
	noTokens := kerr.DelegationTokenAuthDisabled.Code
	return []api{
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

// mapped returns the result of f for each item.
func mapped[T, R any](items []T, f func(T) R) []R {
	results := make([]R, len(items))
	for i, item := range items {
		results[i] = f(item)
	}
	return results
}

func alterReplicaLogDirs(r *request, q *kmsg.AlterReplicaLogDirsRequest) kmsg.Response {
	code := cmp.Or(checkCluster(r, policy.ACLAlter).code, kerr.PolicyViolation.Code)
	response := new(kmsg.AlterReplicaLogDirsResponse)
	for _, dir := range q.Dirs {
		for _, t := range dir.Topics {
			partitions := mapped(t.Partitions, func(p int32) kmsg.AlterReplicaLogDirsResponseTopicPartition {
				return kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: p, ErrorCode: code}
			})
			response.Topics = append(response.Topics, kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic, Partitions: partitions})
		}
	}
	return response
}
