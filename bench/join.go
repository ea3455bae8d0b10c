package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// joins is the members of a new classic group, which start together. The turn ends when each has one partition.
type joins struct{ members int }

func (j joins) open(ctx context.Context, c *cluster) (load, error) {
	t, err := c.createTopic(ctx, j.members)
	groups := 0
	return load{run: func(ctx context.Context, _ time.Duration) (o outcome, err error) {
		var settled atomic.Int64
		groups++
		start := time.Now()
		for i := 0; i < j.members && err == nil; i++ {
			var member *kgo.Client
			member, err = c.kgoClient(memberOptions(t, fmt.Sprint(t.name, "-", groups), &settled)...)
			if err == nil {
				defer member.Close()
			}
		}
		for err == nil && settled.Load() < int64(j.members) {
			err = pause(ctx, 5*time.Millisecond)
		}
		return outcome{count: int64(j.members), took: time.Since(start)}, err
	}}, err
}

// memberOptions makes a member that counts itself as settled while it has exactly one partition.
func memberOptions(t *topic, group string, settled *atomic.Int64) []kgo.Opt {
	var counted int64 // The callbacks of a client do not overlap.
	count := func(n int64) {
		settled.Add(n - counted)
		counted = n
	}
	return []kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(t.name), kgo.Balancers(kgo.RangeBalancer()), kgo.DisableAutoCommit(),
		kgo.OnPartitionsRevoked(func(context.Context, *kgo.Client, map[string][]int32) { count(0) }),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
			if len(assigned[t.name]) == 1 {
				count(1)
			}
		}),
	}
}
