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

// BenchmarkChangeOfMembers prints the longest wait of a writer of single messages while one of the three nodes of its
// partition is replaced. That includes the change of the metadata's voters and, if the primary leaves, its hand-over.
func BenchmarkChangeOfMembers(b *testing.B) {
	const changes = 6
	c, ctx := newElastic(b, 3+changes), b.Context()
	c.link(0).start()
	admin, writer := c.nodes[0].dial(), c.nodes[0].dial()
	c.eventually(0, "cluster upgrade", "level 4")
	stream, topic := createTopic(b, admin, 1)
	startWith(c.link(1), "--join", c.peers[0])
	startWith(c.link(2), "--join", c.peers[0])
	c.settles(admin, 3, 3, 3)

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
	for i := 3; i < len(c.nodes); i++ {
		startWith(c.link(i), "--join", c.peers[0])
		awaitNodes(4)
		before := longestWait(func() { time.Sleep(3 * time.Second) })
		list, _ := admin.Admin().Nodes(ctx)
		members := slices.DeleteFunc(list.Nodes, func(n client.ListedNode) bool { return n.ID == 0 || n.Replicas == 0 })
		leaving := slices.MaxFunc(members, func(a, b client.ListedNode) int { return a.Primaries - b.Primaries })
		during := longestWait(func() {
			if err := admin.Admin().RemoveNode(ctx, client.NodeRemoval{Name: leaving.Name}); err != nil {
				b.Fatal(err)
			}
			awaitNodes(3)
		})
		fmt.Printf("%s leaves (primary: %t): the longest write takes %v, and %v in the 3 s before\n", leaving.Name, leaving.Primaries > 0, during.Round(100*time.Microsecond), before.Round(100*time.Microsecond))
		worst = max(worst, during)
	}
	b.ReportMetric(worst.Seconds()*1000, "ms/longest-write")
}
