package importer

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"galgo"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

// The leaders are asked for after a failure, and also without one, because a broker that is cut off from its controller goes on
// serving the partitions that it has lost.
const (
	describeIntervalMin = 250 * time.Millisecond
	describeIntervalMax = 10 * time.Second
)

var (
	errNotAsked = errors.New("the source has not responded yet")
	errNoTopic  = errors.New("the source does not show it; if it exists, allow this login to read it")
	errNoLeader = errors.New("it has no leader at the source")
)

// directory caches what the source says about its topics.
type directory struct {
	o        *Options
	outdated clock.Signal

	mu     sync.Mutex
	topics map[string]*source.Topic
	err    error // of the last request
}

func newDirectory(o *Options) *directory {
	return &directory{o: o, outdated: clock.NewSignal(), err: errNotAsked}
}

func (d *directory) run(ctx context.Context) {
	for d.o.Clock.Wait(ctx, d.outdated, time.Time{}); ctx.Err() == nil; d.o.Clock.Wait(ctx, d.outdated, d.o.Clock.Now().Add(describeIntervalMax)) {
		described, err := source.DescribeAs(ctx, d.o.Source, d.o.Mirror.ClusterID, nil)
		topics, partitions := make(map[string]*source.Topic, len(described.Topics)), 0
		for i, t := range described.Topics {
			topics[t.Name], partitions = &described.Topics[i], partitions+len(t.Leaders)
		}
		d.mu.Lock()
		if d.err = err; err == nil { // Otherwise the leaders that still respond go on.
			d.topics = topics
		}
		d.mu.Unlock()
		clock.Sleep(ctx, d.o.Clock, describeIntervalMin+time.Duration(partitions)*pacePerPartition)
	}
}

func (d *directory) leaderOf(p source.Partition) (source.Leader, error) {
	d.mu.Lock()
	t, err := d.topics[p.Topic], d.err
	d.mu.Unlock()
	known := t != nil && t.ID == p.TopicID && int(p.Index) < len(t.Leaders)
	switch {
	case known && t.Leaders[p.Index].Broker >= 0:
		return t.Leaders[p.Index], nil
	case err != nil:
	case known:
		err = errNoLeader
	default:
		err = errNoTopic
	}
	d.outdated.Notify()
	return source.Leader{}, err
}

// tombstoneRetentionAt asks the source, in µs. After an outage, the configs of the copy may be older than its next records.
func tombstoneRetentionAt(ctx context.Context, from source.Cluster, topic string) (uint64, error) {
	configs, err := from.Configs(ctx, []string{topic})
	if err == nil {
		err = configs[0].Err
	}
	if err != nil || !strings.Contains(configs[0].Values["cleanup.policy"], "compact") {
		return galgo.Never, err
	}
	text := configs[0].Values["delete.retention.ms"]
	switch ms, err := strconv.ParseInt(text, 10, 64); {
	case text != "" && err != nil:
		return 0, fmt.Errorf("its delete.retention.ms at the source is %.50q, want a number", text)
	case text == "" || ms < 0 || uint64(ms) > galgo.Never/1000: // Redpanda can keep them for ever.
		return galgo.Never, nil
	default:
		return uint64(ms) * 1000, nil
	}
}
