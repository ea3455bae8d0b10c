//go:build linux

package test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/client"
)

// BenchmarkChangeOfMembers prints the longest wait of a writer of single messages while one of the three members of its
// partition is replaced. The removal of a node also hands over its primaries, and changes the voters of the metadata.
func BenchmarkChangeOfMembers(b *testing.B) {
	const changes = 3
	c, ctx := newElastic(b, 4+changes), b.Context()
	c.link(0).start()
	admin, writer := c.nodes[0].dial(), c.nodes[0].dial()
	stream, topic := createTopic(b, admin, 1)
	startWith(c.link(1), "--join", c.peers[0])
	startWith(c.link(2), "--join", c.peers[0])
	settles(c.t, admin, 3, 3, 3)

	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	replicas := func() client.PartitionReplicas {
		r, err := admin.Admin().TopicReplicas(ctx, stream, topic)
		check(err)
		return r.Partitions[0]
	}
	without := func(names []string, name string) []string {
		return slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
	}
	// longestWait writes until during returns.
	longestWait := func(during func()) (longest time.Duration) {
		running, stop := context.WithCancel(ctx)
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for running.Err() == nil {
				began := time.Now()
				if _, err := writer.SendMessages(ctx, stream, topic, galgo.ToPartition(0), []galgo.Message{{Payload: make([]byte, 100)}}); err != nil {
					b.Error(err)
					return
				}
				longest = max(longest, time.Since(began))
			}
		}()
		defer func() { stop(); <-ended }()
		during()
		return
	}
	awaitNodes := func(count int) {
		until(b, fmt.Sprint(count, " nodes are active"), func() bool {
			time.Sleep(200 * time.Millisecond)
			list, _ := admin.Admin().Nodes(ctx)
			return len(list.Nodes) == count && !slices.ContainsFunc(list.Nodes, func(n client.ListedNode) bool { return n.State != "active" })
		})
	}
	var worst time.Duration
	measure := func(what string, change func(p client.PartitionReplicas)) {
		before := longestWait(func() { time.Sleep(2 * time.Second) })
		during := longestWait(func() { change(replicas()) })
		fmt.Printf("%s: the longest write takes %v, and %v in the 2 s before\n", what, during.Round(100*time.Microsecond), before.Round(100*time.Microsecond))
		worst = max(worst, during)
	}
	for i := 3; i < len(c.nodes); i++ {
		startWith(c.link(i), "--join", c.peers[0])
		awaitNodes(4)
		if i == len(c.nodes)-1 {
			break
		}
		measure("a node is removed", func(p client.PartitionReplicas) {
			check(admin.Admin().RemoveNode(ctx, client.NodeRemoval{Name: without(p.Replicas, "n0")[0]}))
			awaitNodes(3)
		})
	}
	list, err := admin.Admin().Nodes(ctx)
	check(err)
	for i := range 2 * changes {
		measure([]string{"a backup is replaced", "the primary is replaced"}[i%2], func(p client.PartitionReplicas) {
			leaving := []string{without(p.Replicas, p.Primary)[0], p.Primary}[i%2]
			free := list.Nodes[slices.IndexFunc(list.Nodes, func(n client.ListedNode) bool { return !slices.Contains(p.Replicas, n.Name) })]
			check(admin.Admin().MovePartition(ctx, client.PartitionMove{Stream: stream, Topic: topic, Nodes: append(without(p.Replicas, leaving), free.Name)}))
			until(b, "the move has ended", func() bool {
				time.Sleep(100 * time.Millisecond)
				return !slices.Contains(replicas().Replicas, leaving)
			})
		})
	}
	b.ReportMetric(worst.Seconds()*1000, "ms/longest-write")
}
