//go:build linux

package test

import (
	"slices"
	"testing"

	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// A node whose links are slower than the producer hands over its primaries. Once the links are fast again, it
// catches up while the producer goes on.
func TestSlowNodeLeadsNothingUntilItHasCaughtUp(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newCuttableOn(t, nil, 3, smallLogs...)
	c.start()
	b := &busyCluster{fleet: c.fleet, t: t, partitions: 3, admin: c.dial(0)}
	createTopic(t, b.admin, b.partitions)
	at := b.fleet[2].dial()
	slowNodeLeads := func(want bool) func() bool {
		return func() bool {
			node, err := b.admin.Groups(t.Context())
			return err == nil && want == slices.ContainsFunc(node.Groups, func(g client.GroupStatus) bool { return g.Leader == 2 })
		}
	}
	limit := func(rate int64) {
		c.valves[[2]int{0, 2}].rate.Store(rate)
		c.valves[[2]int{1, 2}].rate.Store(rate)
	}
	until(t, "the node leads a group", slowNodeLeads(true))
	b.produce(1000)
	limit(100 * busyMessage)
	until(t, "the slow node leads nothing", slowNodeLeads(false))
	limit(0)
	until(t, "it has caught up", func() bool { return b.caughtUp(at) })
	b.stop()
	b.killAndVerify(t)
}
