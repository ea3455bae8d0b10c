package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A catalog is many topics of one partition, each with two records and a group that has read the first.
type catalog struct {
	cluster *cluster
	admin   *kadm.Client
	names   []string // of each topic and its group
}

const catalogTopics = 2000

// topicsInRequest keeps a request within the time that a node allows for it.
const topicsInRequest = 500

// overCatalog returns a load that repeats a step, which gives the number of topics or groups that it has seen.
func overCatalog(step func(context.Context, *catalog) (int, error)) func(context.Context, *cluster) (load, error) {
	return func(ctx context.Context, c *cluster) (load, error) {
		k, err := c.catalog(ctx)
		return repeating(func(ctx context.Context) (int, error) {
			n, err := step(ctx, k)
			if err == nil && n != len(k.names) {
				err = fmt.Errorf("got %d items, want %d", n, len(k.names))
			}
			return n, err
		}), err
	}
}

// repeating returns the load of one client that repeats a step, and adds up its counts.
func repeating(step func(context.Context) (int, error)) load {
	return load{run: func(ctx context.Context, d time.Duration) (o outcome, err error) {
		for start := time.Now(); err == nil && o.took < d; o.took = time.Since(start) {
			var n int
			n, err = step(ctx)
			o.count += int64(n)
		}
		return o, err
	}}
}

// catalog makes the catalog once for all rows that use it, since Kafka needs long for that.
func (c *cluster) catalog(ctx context.Context) (*catalog, error) {
	if c.many != nil {
		return c.many, nil
	}
	_, err := c.createTopic(ctx, 1) // It waits for the nodes.
	if err != nil {
		return nil, err
	}
	k := &catalog{cluster: c, admin: kadm.NewClient(c.admin)}
	k.names, err = c.createTopics(ctx, "many.t", catalogTopics, 2)
	for i := 0; err == nil && i < len(k.names); i++ {
		var offsets kadm.Offsets
		offsets.AddOffset(k.names[i], 0, 1, -1)
		err = retry(ctx, func() error { return k.admin.CommitAllOffsets(ctx, k.names[i], offsets) })
	}
	c.many = k
	return k, err
}

// createTopics makes topics of one partition with some records, which the end of a load does not delete.
func (c *cluster) createTopics(ctx context.Context, prefix string, topics, records int) (names []string, _ error) {
	var first []*kgo.Record
	for i := range topics {
		names = append(names, fmt.Sprint(prefix, i))
		for _, e := range events()[:records] {
			first = append(first, &kgo.Record{Topic: names[i], Key: e.Key, Value: e.Value})
		}
	}
	for some := range slices.Chunk(names, topicsInRequest) {
		created, err := kadm.NewClient(c.admin).CreateTopics(ctx, 1, int16(len(c.addresses)), nil, some...)
		err = errors.Join(err, created.Error())
		if err != nil {
			return nil, fmt.Errorf("create the topics %s*: %w", prefix, err)
		}
	}
	defer c.admin.PurgeTopicsFromClient(names...) // Otherwise the client would keep asking for their metadata.
	return names, c.admin.ProduceSync(ctx, first...).FirstErr()
}

func listEnds(ctx context.Context, k *catalog) (n int, err error) {
	request := kmsg.NewPtrListOffsetsRequest()
	for _, name := range k.names {
		request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}})
	}
	response, err := request.RequestWith(ctx, k.cluster.admin)
	if err != nil {
		return 0, err
	}
	for _, t := range response.Topics {
		p := t.Partitions[0]
		if p.ErrorCode != 0 || p.Offset != 2 {
			return 0, fmt.Errorf("topic %s ends at %d: %v", t.Topic, p.Offset, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return len(response.Topics), nil
}

func readMetadata(ctx context.Context, k *catalog) (n int, err error) {
	response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, k.cluster.admin.SeedBrokers()[0])
	for i := 0; err == nil && i < len(response.Topics); i++ {
		if isOfCatalog(*response.Topics[i].Topic) {
			n++
		}
	}
	return n, err
}

func listGroups(ctx context.Context, k *catalog) (n int, err error) {
	response, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, k.cluster.admin)
	for i := 0; err == nil && i < len(response.Groups); i++ {
		if isOfCatalog(response.Groups[i].Group) {
			n++
		}
	}
	return n, err
}

func isOfCatalog(name string) bool { return strings.HasPrefix(name, "many.") }

func describeGroups(ctx context.Context, k *catalog) (int, error) {
	groups, err := k.admin.DescribeGroups(ctx, k.names...)
	return len(groups), errors.Join(err, groups.Error())
}

func findLags(ctx context.Context, k *catalog) (n int, err error) {
	lags, err := k.admin.Lag(ctx, k.names...)
	for _, l := range lags {
		n += int(l.Lag.Total())
	}
	return n, errors.Join(err, lags.Error())
}

// deletions deletes, in one request, the topics that were made just before its turn.
func deletions(ctx context.Context, c *cluster) (load, error) {
	_, err := c.createTopic(ctx, 1)
	var names []string
	return load{
		prepare: func(ctx context.Context) (err error) {
			c.created++
			names, err = c.createTopics(ctx, fmt.Sprint("gone.", c.created, "-"), topicsInRequest, 1)
			return errors.Join(err, c.awaitIdle(ctx, 5*time.Second))
		},
		run: func(ctx context.Context, _ time.Duration) (outcome, error) {
			start := time.Now()
			deleted, err := kadm.NewClient(c.admin).DeleteTopics(ctx, names...)
			return outcome{count: int64(len(deleted)), took: time.Since(start)}, errors.Join(err, deleted.Error())
		},
	}, err
}
