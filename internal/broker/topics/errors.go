package topics

import (
	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Refusal explains a code about the topic with a full name. It returns nil for CodeOK.
func Refusal(code galgo.Code, name string) error {
	switch code {
	case galgo.CodeOK:
		return nil
	case galgo.CodeTransientNotAccepted:
		return galgo.Errorf(code, "nothing was changed: this node is busy or has no quorum; try again")
	case galgo.CodeTransientNotCommitted:
		return galgo.Errorf(code, "the change of topic %.249q has an unknown outcome: check the topic before you retry", name)
	case galgo.CodeTopicNameAlreadyExists:
		return galgo.Errorf(code, "Topic '%s' already exists.", name) // scripts match on Kafka's exact text
	case galgo.CodeUnauthorized:
		return galgo.Errorf(code, "the user lacks the permission for this operation on topic %.249q: see galgo user get", name)
	case galgo.CodeInvalidTopicName:
		if name == metadata.OffsetsTopic {
			return galgo.Errorf(code, "%s shows the consumer groups, and can only be fetched", name)
		}
		return galgo.Errorf(code, "%.249q is not a valid topic name: want 1 to %d of a-z A-Z 0-9 . _ - that do not begin with %s", name, topicname.Max, topicname.EscapedMark)
	case galgo.CodeTooManyPartitions: // The limit of a request was checked earlier, so this is that of the cluster.
		return galgo.Errorf(code, "topic %.249q: the cluster has reached the limit %s, or %s if the topic has queues; delete topics or queues, or see metadata.partitions_max", name, metadata.LimitPartitions, metadata.LimitQueuePartitions)
	case galgo.CodeJobsUnfinished:
		return galgo.Errorf(code, "topic %.249q: %s; %s", name, code.Text(), broker.JobsUnfinishedAdvice)
	case galgo.CodeTopicProtected:
		return galgo.Errorf(code, "topic %.249q is protected against deletion, and against limits that keep less; %s", name, broker.ProtectedAdviceFor(name))
	}
	return galgo.Errorf(code, "topic %.249q: %s", name, code.Text())
}

// Lacking is the refusal of a user who lacks a permission for a topic, or is denied it. name is as the client wrote it, or empty.
func Lacking(view *metadata.View, who schema.Actor, right permission.Name, name string) error {
	stream, topic, _ := topicname.Split(name)
	if denial, ok := view.DenialOf(who, right, []string{stream, topic}); ok {
		return galgo.Errorf(galgo.CodeUnauthorized, "topic %.249q: the ACL %v applies; see galgo acl list", name, denial)
	}
	return galgo.Errorf(galgo.CodeUnauthorized, "topic %.249q: %s; see galgo user grant", name, permission.Lacking(right))
}
