package kafkasource

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"galgo/internal/mirror/source"
)

// manyGroupsFrom is the first version of OffsetFetch that takes more than one group.
const manyGroupsFrom = 8

// readCommits names each final partition for each group, or Kafka would omit a first commit that is pending (M12).
func (c *cluster) readCommits(ctx context.Context, b broker, groups []*group, final []source.Partition) error {
	if len(final) == 0 {
		return c.readCommitsIn(ctx, b, groups, nil, namesMax)
	}
	for chunk := range slices.Chunk(final, namedTopicsMax) {
		var topics []kmsg.OffsetFetchRequestGroupTopic
		entries := len(chunk)
		for name, list := range byTopic(partsOf(chunk)) {
			topics = append(topics, kmsg.OffsetFetchRequestGroupTopic{Topic: name, Partitions: indexesOf(list)})
			entries += 1 + len(name)/16 // Long names reach the limit of bytes first.
		}
		if err := c.readCommitsIn(ctx, b, groups, topics, max(1, min(namesMax, 2*entriesMax/entries))); err != nil {
			return err
		}
	}
	return nil
}

// readCommitsIn asks for one group first, which shows whether the broker takes several.
func (c *cluster) readCommitsIn(ctx context.Context, b broker, groups []*group, topics []kmsg.OffsetFetchRequestGroupTopic, perRequest int) error {
	if len(groups) == 0 {
		return nil
	}
	version, err := c.fetchCommits(ctx, b, groups[:1], topics)
	if err != nil {
		return err
	}
	if version < manyGroupsFrom {
		perRequest = 1
	}
	running, ctx := errgroup.WithContext(ctx)
	running.SetLimit(linksMax)
	for chunk := range slices.Chunk(groups[1:], perRequest) {
		running.Go(func() error {
			_, err := c.fetchCommits(ctx, b, chunk, topics)
			return err
		})
	}
	return running.Wait()
}

func (c *cluster) fetchCommits(ctx context.Context, b broker, groups []*group, topics []kmsg.OffsetFetchRequestGroupTopic) (version int16, _ error) {
	q := &kmsg.OffsetFetchRequest{Group: groups[0].Name, RequireStable: topics != nil}
	for _, t := range topics {
		q.Topics = append(q.Topics, kmsg.OffsetFetchRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	for _, g := range groups {
		q.Groups = append(q.Groups, kmsg.OffsetFetchRequestGroup{Group: g.Name, MemberEpoch: -1, Topics: topics})
	}
	r, err := ask[*kmsg.OffsetFetchResponse](ctx, c, b, q)
	if err != nil {
		return 0, err
	}
	if r.Version < manyGroupsFrom {
		r.Groups = []kmsg.OffsetFetchResponseGroup{onlyGroup(q.Group, r)}
	}
	awaited := byName(groups)
	for _, a := range r.Groups {
		if g := awaited[a.Group]; g != nil {
			delete(awaited, a.Group)
			if err := g.addCommits(a, q.RequireStable); err != nil {
				return 0, err
			}
		}
	}
	if len(awaited) > 0 {
		return 0, fmt.Errorf("a group of %v: %w", b, errOmitted)
	}
	return r.Version, nil
}

func onlyGroup(name string, r *kmsg.OffsetFetchResponse) kmsg.OffsetFetchResponseGroup {
	g := kmsg.OffsetFetchResponseGroup{Group: name, ErrorCode: r.ErrorCode}
	for _, t := range r.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		g.Topics = append(g.Topics, topic)
	}
	return g
}

func (g *group) addCommits(a kmsg.OffsetFetchResponseGroup, stable bool) error {
	if a.ErrorCode == kerr.GroupAuthorizationFailed.Code {
		g.Denied = refusal(a.ErrorCode, "Describe", "group", g.Name)
		return nil
	}
	if a.ErrorCode != 0 && a.ErrorCode != kerr.GroupIDNotFound.Code {
		return refusal(a.ErrorCode, "Describe", "group", g.Name)
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			switch {
			case p.ErrorCode == kerr.UnstableOffsetCommit.Code && stable:
				g.Pending = true
			case p.ErrorCode != 0:
				return fmt.Errorf("the commits of group %q: %w", g.Name, refusal(p.ErrorCode, "Describe", "topic", t.Topic))
			case p.Offset >= 0:
				g.Commits = append(g.Commits, source.Commit{Topic: t.Topic, Partition: p.Partition, Offset: uint64(p.Offset), Text: textOf(p.Metadata)})
			}
		}
	}
	return nil
}
