package broker

import (
	"log/slog"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// sampleLimits returns the usage of the limits on connections, the metadata and the partitions.
func (b *Broker) sampleLimits() []limits.Limit {
	slots := b.slots.Usage()
	all := append(b.metadataLimits(), b.partitionLimits()...)
	return append(all, limits.Limit{Name: limits.Connections, Used: uint64(slots.Used), Max: uint64(slots.Limit)})
}

// metadataLimits returns the usage of the limits of the metadata.
func (b *Broker) metadataLimits() (all []limits.Limit) {
	view := b.backend.View()
	for _, l := range view.Limits() {
		all = append(all, limits.Limit{Name: l.Name, Used: l.Used, Max: l.Max})
	}
	if most := b.options.PartitionsMax; most > 0 {
		all = append(all, limits.Limit{Name: metadata.LimitPartitions, Used: uint64(view.Counts().Partitions), Max: uint64(most)})
		used, _ := view.QueuePartitions(schema.Actor{})
		all = append(all, limits.Limit{Name: metadata.LimitQueuePartitions, Used: uint64(used), Max: uint64(metadata.QueuePartitionsMax(most))})
	}
	return all
}

// reportLimits counts and logs the operations in a response that a limit has refused.
func (c *Conn) reportLimits(response *metadata.Response) {
	payload, code := backend.Result(*response, galgo.CodeError, galgo.CodeError)
	report := func(op schema.Operation, code galgo.Code) {
		if name := c.broker.limitOf(op, code); name != "" {
			c.broker.limits.Refused(name, slog.String("change", op.String()), slog.String("address", c.Address))
		}
	}
	if response.Operation != schema.OperationBundle || code != galgo.CodeOK {
		report(response.Operation, code)
		return
	}
	for part := range schema.Parts(payload) {
		report(part.Operation, part.Code)
	}
}

// limitOf returns the name of the limit behind a refusal, or "" if the code has another cause.
func (b *Broker) limitOf(op schema.Operation, code galgo.Code) string {
	if code == galgo.CodeOK {
		return ""
	}
	view := b.backend.View()
	var name string
	switch {
	case code == galgo.CodeTooManyStreams:
		name = metadata.LimitStreams
	case code == galgo.CodeTooManyTopics:
		name = metadata.LimitTopicsPerStream
	case code == galgo.CodeUsersLimitReached:
		name = metadata.LimitUsers
	case code == galgo.CodeInvalidOptionValue && op == schema.OperationCreateConsumerGroup:
		name = metadata.LimitGroupsPerTopic
	case code == galgo.CodeInvalidOptionValue && op == schema.OperationAlterPrincipal:
		name = metadata.LimitACLsPerUser
	case code == policy.CodeTooManyQuotas && op == schema.OperationAlterPrincipal:
		return metadata.LimitQuotasPerUser
	case code == galgo.CodeTooManyPartitions && b.options.PartitionsMax > 0 &&
		int(view.Counts().Partitions)+metadata.ConfiguredPartitionsMax > b.options.PartitionsMax:
		return metadata.LimitPartitions
	default:
		return ""
	}
	if view.IsFull() { // A full metadata state refuses with the same codes.
		return metadata.LimitStateBytes
	}
	return name
}
