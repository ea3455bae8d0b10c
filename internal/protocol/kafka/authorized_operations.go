package kafka

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/metadata"
)

// operationsNotRequested is the value of a field of authorized operations that the client has not asked for.
const operationsNotRequested = math.MinInt32

// topicOperations returns Kafka's operations that the user's permissions allow on a topic that the user can see.
func (r *request) topicOperations(requested bool, t *metadata.Topic) int32 {
	if !requested {
		return operationsNotRequested
	}
	operations := int32(1 << kmsg.ACLOperationDescribe)
	if s, ok := r.conn.View().Stream(galgo.NumericID(t.Stream)); ok && r.conn.View().MayCreateTopic(r.session.Actor, s.Name, t.Name) {
		operations |= 1 << kmsg.ACLOperationCreate
	}
	return operations |
		r.ifAllowed(metadata.RulePoll, t, 1<<kmsg.ACLOperationRead) |
		r.ifAllowed(metadata.RuleSend, t, 1<<kmsg.ACLOperationWrite) |
		r.ifAllowed(metadata.RuleDescribeConfigs, t, 1<<kmsg.ACLOperationDescribeConfigs) |
		r.ifAllowed(metadata.RuleDeleteTopic, t, 1<<kmsg.ACLOperationDelete) |
		r.ifAllowed(metadata.RuleAddPartitions, t, 1<<kmsg.ACLOperationAlter) |
		r.ifAllowed(metadata.RuleConfigureTopic, t, 1<<kmsg.ACLOperationAlterConfigs)
}

// clusterOperations is topicOperations for the cluster, whose settings no client can change.
func (r *request) clusterOperations(requested bool) int32 {
	if !requested {
		return operationsNotRequested
	}
	noTopic := new(metadata.Topic)
	return 1<<kmsg.ACLOperationDescribe | 1<<kmsg.ACLOperationIdempotentWrite |
		r.ifAllowed(metadata.RuleServerInfo, noTopic, 1<<kmsg.ACLOperationDescribeConfigs) |
		r.ifAllowed(metadata.RuleManageUsers, noTopic, 1<<kmsg.ACLOperationAlter) |
		r.ifAllowed(metadata.RuleCreateStream, noTopic, 1<<kmsg.ACLOperationCreate)
}

func (r *request) ifAllowed(rule metadata.Rule, t *metadata.Topic, operations int32) int32 {
	if r.conn.View().Allows(r.session.Actor, rule, t.Stream, t.ID) {
		return operations
	}
	return 0
}
