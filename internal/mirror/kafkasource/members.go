package kafkasource

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// reading is what the members of a group read.
type reading struct {
	group    string
	code     int16
	topics   []string
	complete bool
}

func (c *cluster) readMembers(ctx context.Context, b broker, groups []*group) error {
	named, kinds := byName(groups), map[string][]string{}
	for _, g := range groups {
		kinds[g.kind] = append(kinds[g.kind], g.Name)
	}
	for kind, all := range kinds {
		describe := c.describeClassic
		switch kind {
		case "consumer":
			describe = c.describeConsumers
		case "streams":
			describe = c.describeStreams
		}
		for names := range slices.Chunk(all, namesMax) {
			readings, err := describe(ctx, b, names)
			if err != nil {
				return err
			}
			for _, r := range readings {
				switch g := named[r.group]; {
				case g == nil:
				case r.code == 0:
					g.Reads, g.readsKnown = r.topics, r.complete
				case r.code == kerr.GroupIDNotFound.Code: // It may have changed its kind.
				case r.code == kerr.TopicAuthorizationFailed.Code: // It also reads a topic that the login may not see.
				case r.code == kerr.GroupAuthorizationFailed.Code:
					g.Denied = refusal(r.code, "Describe", "group", r.group)
				default:
					return refusal(r.code, "Describe", "group", r.group)
				}
			}
		}
	}
	return nil
}

func (c *cluster) describeClassic(ctx context.Context, b broker, names []string) (all []reading, _ error) {
	response, err := ask[*kmsg.DescribeGroupsResponse](ctx, c, b, &kmsg.DescribeGroupsRequest{Groups: names})
	if err != nil {
		return nil, err
	}
	for _, g := range response.Groups {
		r := reading{group: g.Group, code: g.ErrorCode, complete: g.State != "Dead"} // A group of another kind is shown as dead.
		for _, m := range g.Members {
			var subscription kmsg.ConsumerMemberMetadata
			if g.ProtocolType != "consumer" || subscription.ReadFrom(m.ProtocolMetadata) != nil { // There is none during a rebalance.
				r.complete = false
				continue
			}
			r.topics = append(r.topics, subscription.Topics...)
		}
		all = append(all, r)
	}
	return all, nil
}

func (c *cluster) describeConsumers(ctx context.Context, b broker, names []string) (all []reading, _ error) {
	response, err := ask[*kmsg.ConsumerGroupDescribeResponse](ctx, c, b, &kmsg.ConsumerGroupDescribeRequest{Groups: names})
	if err != nil {
		return nil, err
	}
	for _, g := range response.Groups {
		r := reading{group: g.Group, code: g.ErrorCode, complete: true}
		for _, m := range g.Members {
			r.topics = append(r.topics, m.SubscribedTopics...)
			for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
				r.topics = append(r.topics, t.Topic)
			}
			r.complete = r.complete && textOf(m.SubscribedTopicRegex) == "" // The broker resolves it some time later.
		}
		all = append(all, r)
	}
	return all, nil
}

func (c *cluster) describeStreams(ctx context.Context, b broker, names []string) (all []reading, _ error) {
	response, err := ask[*kmsg.StreamsGroupDescribeResponse](ctx, c, b, &kmsg.StreamsGroupDescribeRequest{Groups: names})
	if err != nil {
		return nil, err
	}
	for _, g := range response.Groups {
		r := reading{group: g.Group, code: g.ErrorCode}
		if len(g.Members) > 0 && g.Topology != nil {
			for _, s := range g.Topology.Subtopologies {
				r.topics = append(r.topics, s.SourceTopics...)
				for _, t := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
					r.topics = append(r.topics, t.Topic)
				}
			}
		}
		r.complete = len(g.Members) == 0 || len(r.topics) > 0
		all = append(all, r)
	}
	return all, nil
}
