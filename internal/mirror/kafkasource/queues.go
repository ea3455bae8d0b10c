package kafkasource

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/source"
	"galgo/internal/partition/queue"
	"galgo/internal/protocol/kafka/gaps"
)

// Queues implements source.Cluster. It asks for one group at a time, because the states of galgo's queues can be large.
func (c *cluster) Queues(ctx context.Context, known, topics []string, snapshotMax int) ([]source.Queue, error) {
	groups, brokers, err := c.findGroups(ctx, known, true)
	if err != nil {
		return nil, err
	}
	all := make([]source.Queue, len(groups))
	for i, g := range groups {
		all[i] = source.Queue{Name: g.Name, HasMembers: g.hasMembers, Lacks: g.Denied, Denied: g.Denied != nil}
	}
	onEach(brokers, func(b broker) (none struct{}, _ error) {
		var unreachable error
		for i, g := range groups {
			if g.coordinator != b || g.Denied != nil {
				continue
			}
			err := unreachable
			if err == nil {
				err = c.readQueue(ctx, b, &all[i], topics, snapshotMax)
			}
			if errors.Is(err, errSilent) { // Each further group would wait as long.
				unreachable = err
			}
			if err != nil {
				all[i].Topics, all[i].Lacks = nil, err
				all[i].Denied = errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed)
			}
		}
		return none, nil
	})
	return all, ctx.Err()
}

func (c *cluster) readQueue(ctx context.Context, b broker, to *source.Queue, topics []string, snapshotMax int) error {
	q := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: to.Name}}}
	q.UnknownTags.Set(gaps.Tag, binary.BigEndian.AppendUint32(nil, uint32(snapshotMax)))
	response, err := ask[*kmsg.DescribeShareGroupOffsetsResponse](ctx, c, b, q)
	if err != nil {
		return err
	}
	if len(response.Groups) != 1 {
		return errOmitted
	}
	g := response.Groups[0]
	if g.ErrorCode == kerr.GroupIDNotFound.Code {
		return nil
	}
	g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.DescribeShareGroupOffsetsResponseGroupTopic) bool {
		_, found := slices.BinarySearch(topics, t.Topic)
		return !found
	})
	if g.ErrorCode != 0 || len(g.Topics) == 0 {
		return refusal(g.ErrorCode, "Describe", "group", to.Name)
	}
	effective, err := c.readGroupConfigs(ctx, b, to)
	for i := 0; i < len(g.Topics) && err == nil; i++ {
		var t source.QueueTopic
		t, err = queueTopicOf(&g.Topics[i], to.Name, effective)
		to.Topics = append(to.Topics, t)
	}
	slices.SortFunc(to.Topics, func(a, b source.QueueTopic) int { return cmp.Compare(a.Topic, b.Topic) })
	return err
}

// readGroupConfigs returns the effective configs, which include the defaults of the source's brokers. Without the right to read
// them, the offsets are still worth having.
func (c *cluster) readGroupConfigs(ctx context.Context, b broker, to *source.Queue) (schema.TopicConfigs, error) {
	q := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: to.Name}}}
	response, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, b, q)
	if err != nil || len(response.Resources) != 1 {
		return "", cmp.Or(err, errOmitted)
	}
	r := response.Resources[0]
	err = refusal(r.ErrorCode, "DescribeConfigs", "group", to.Name)
	if errors.Is(err, kerr.GroupAuthorizationFailed) {
		to.Lacks, to.Denied = fmt.Errorf("only its configs are missing: %w", err), true
		return "", nil
	}
	effective, set := map[string]string{}, map[string]string{}
	for _, config := range r.Configs {
		value := textOf(config.Value)
		isOfQueues := strings.HasPrefix(config.Name, "share.") || strings.HasPrefix(config.Name, "errors.deadletterqueue.")
		if !isOfQueues || value == "" || strings.ContainsAny(config.Name, "=\r\n") || strings.ContainsAny(value, "\r\n") {
			continue
		}
		effective[config.Name] = value
		if config.Source == kmsg.ConfigSourceGroupConfig {
			set[config.Name] = value
		}
	}
	to.Configs = schema.NewTopicConfigs(set)
	return schema.NewTopicConfigs(effective), err
}

func queueTopicOf(from *kmsg.DescribeShareGroupOffsetsResponseGroupTopic, name string, configs schema.TopicConfigs) (t source.QueueTopic, err error) {
	t.Topic = from.Topic
	t.Definition = queues.Definition{Name: name, ShareGroup: true, Patch: queues.Defaults(true).WithConfigs(configs).AsPatch()}
	t.Definition.DeadLetterAge = new(queues.TopicAge)
	definition, isOfGalgo := gaps.In(&from.UnknownTags)
	if isOfGalgo {
		t.Definition, err = queues.DecodeDefinition(definition)
	}
	for i := 0; i < len(from.Partitions) && err == nil; i++ {
		p := &from.Partitions[i]
		to := source.QueuePartition{Index: p.Partition, Start: uint64(max(p.StartOffset, 0)), Lag: p.Lag}
		snapshot, hasSnapshot := gaps.In(&p.UnknownTags)
		switch {
		case p.ErrorCode != 0:
			err = refusal(p.ErrorCode, "Read", "group", name)
		case hasSnapshot:
			to.Snapshot, err = queue.DecodeSnapshot(snapshot)
		default:
			to.Unknown = p.StartOffset < 0
		}
		t.Partitions = append(t.Partitions, to)
	}
	slices.SortFunc(t.Partitions, func(a, b source.QueuePartition) int { return cmp.Compare(a.Index, b.Index) })
	return t, err
}
