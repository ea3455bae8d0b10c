package node

import (
	"testing"

	"galgo/internal/metadata/schema"
)

func TestUpgradeGoesNoFurtherThanAsked(t *testing.T) {
	for _, size := range []int{1, 3} {
		watch(t, size, func(w *watched) {
			w.options.Config.Cluster.LevelMax = int(schema.Level3)
			nodes := w.startAll()
			if size == 1 {
				nodes = append(nodes, w.start(0, empty()))
			}
			w.awaitReady(nodes...)
			c := w.openShop()
			w.must(nil, w.send(c, orders, 1, 100))
			upgrade := func() error { return c.Admin().UpgradeClusterTo(w.Context(), int(schema.LevelKnown)) }
			wantRefusal(w.T, upgrade(), "cluster.level_max is 3")
			wantRefusal(w.T, c.Admin().UpgradeClusterTo(w.Context(), 3), "ask for 4 or more")
			restartAt := func(want schema.Level) {
				for i, p := range nodes {
					nodes[i] = w.start(i, w.halt(p))
				}
				w.awaitReady(nodes...)
				if v := nodes[0].node.engine.View(); v.Level() != want {
					w.Fatalf("%d nodes are at level %d, want %d", size, v.Level(), want)
				}
			}
			w.options.Config.Cluster.LevelMax = int(schema.Level4)
			restartAt(schema.Level3)
			wantRefusal(w.T, upgrade(), "cluster.level_max")
			w.options.Config.Cluster.LevelMax = 0
			restartAt(schema.Level3)
			if size == 1 {
				wantRefusal(w.T, c.Admin().UpgradeCluster(w.Context()), "this is a single node")
			} else {
				w.until(func() error { return c.Admin().UpgradeCluster(w.Context()) })
				w.must(nil, c.Admin().UpgradeCluster(w.Context()))
				restartAt(schema.Level4)
			}
			w.until(upgrade)
			w.addTopic(c, "later")
			w.must(nil, w.send(c, orders, 1, 100))
			restartAt(schema.LevelKnown)
			w.awaitOrders(c, 2)
		})
	}
}
