package broker

import (
	"math"

	"galgo/internal/api/position"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// payerOf returns the user who is charged for the scans of a query. Those of the node itself share an id that no user has.
func (q *Query) payerOf() uint32 {
	if q.by == nil {
		return math.MaxUint32
	}
	return q.by.Actor.User
}

// countFrom counts the messages from an offset to the end, for a listing.
func (q *Query) countFrom(p *metadata.Partition, stats *partition.Snapshot, from uint64) (n position.Count) {
	q.conn.fetcher.Metered(q.payerOf(), func() { n = q.conn.fetcher.Count(q.ctx, p, stats, from, stats.EndOffset) })
	return n
}
