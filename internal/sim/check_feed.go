package sim

import (
	"math"
	"slices"

	"galgo/internal/metadata/feed"
)

// checkFeeds checks that the feed of each node has followed its metadata through restarts and transfers, and that two
// nodes have the same records for the ops that both cover.
func (w *world) checkFeeds() {
	read := func(n *node, q feed.Query) feed.Page {
		q.Groups, q.Limit = feed.AllGroups, feed.LimitMax
		return n.engine.Feed().Read(q, math.MaxInt)
	}
	for _, n := range w.nodes {
		own := read(n, feed.Query{Start: feed.Earliest})
		if op := n.engine.View().Op(); own.HeadOp != op {
			w.fail("feed", "%v has metadata of op %d, but its feed is at op %d", n, op, own.HeadOp)
		}
		if len(own.Records) == 0 {
			continue
		}
		after := feed.Cursor{Log: own.Log, Position: own.Records[0].Position}
		for _, other := range w.nodes {
			p := read(other, feed.Query{Start: feed.After, Cursor: after})
			both := min(len(own.Records)-1, len(p.Records))
			same := slices.EqualFunc(own.Records[1:1+both], p.Records[:both], func(a, b *feed.Record) bool {
				return a.Position == b.Position && a.Kind == b.Kind
			})
			if !same || p.Status == feed.StatusReset && p.Log == own.Log {
				w.fail("feed", "%v and %v have different records after op %d", n, other, after.Op)
			}
		}
	}
}
