//go:build linux

package test

import (
	"fmt"
	"slices"
	"testing"
)

// A single node and a cluster of the earlier release are upgraded node by node under load, get two more nodes, and lose
// their first one.
func TestEarlierReleaseGrows(t *testing.T) {
	if earlierRelease == "" {
		t.Skip("needs TEST_EARLIER_RELEASE")
	}
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			r, c := newRelease(t, size), newElastic(t, size+2)
			for i, s := range c.nodes[size:] {
				r.kafka = append(r.kafka, freeAddress(t))
				s.env = append(s.env, "GALGO_KAFKA_ENABLED=true", "IGGY_KAFKA_ADDRESS="+r.kafka[size+i])
			}
			copy(c.nodes, r.fleet)
			for _, s := range r.fleet {
				s.binary = earlierRelease
			}
			r.start()
			r.fill("before")
			admin := c.nodes.dial(0)
			createTopic(t, admin, elasticPartitions)
			l := newLoad(t, nil)
			for i := range 3 {
				producer := c.nodes.dial(i % size)
				l.wg.Go(func() { l.produce(producer, i) })
			}

			for i, s := range r.fleet {
				l.awaitMore(300)
				s.stop()
				s.binary, s.env = "", append(slices.Clip(s.env), soonReady, anyDisk, "GALGO_HTTP_ENABLED=false", "GALGO_QUIC_ENABLED=false", "GALGO_WEBSOCKET_ENABLED=false")
				if size == 1 {
					c.link(0)
				}
				s.start()
				c.nodes.eventually(i, "cluster status", "")
			}
			list, err := admin.Admin().Nodes(t.Context())
			r.check(err)
			for i := size; i < len(c.nodes); i++ {
				startWith(c.link(i), "--join", list.Nodes[0].PeerAddress)
			}
			partitions := list.Nodes[0].Replicas
			settles(c.t, admin, len(c.nodes), len(c.nodes), 3*partitions)
			l.awaitMore(300)
			if size > 1 {
				c.command(1, "node remove n0 --wait", 0, "has left")
				endsWith(c.nodes[0], "was removed")
				settles(c.t, admin, 4, 3, 3*partitions)
				c.nodes = c.nodes[1:]
			}
			l.end()
			r.fleet = c.nodes
			r.verify(l)
			r.wantFilled("before")
			r.killAndVerify(t)
		})
	}
}
