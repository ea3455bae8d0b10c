package data

import (
	"cmp"
	"sync/atomic"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// transactions admits the batches and the ends of transactions, and limits the ranges of offsets that the partitions of a
// shard remember for them.
type transactions struct {
	*env
	limits    partition.RangeLimits
	forgotten func(in vsr.GroupID, begun uint64) (op uint64, forgotten bool) // see Config.TransactionForgotten

	ranges   atomic.Int64 // written only by the event loop
	refusals int
}

func newTransactions(e *env, cfg *Config) *transactions {
	return &transactions{env: e, limits: cmp.Or(cfg.Ranges, partition.DefaultRangeLimits), forgotten: cfg.TransactionForgotten}
}

// measure updates the count of ranges for one group.
func (t *transactions) measure(g *dataGroup, now int) {
	if now != g.ranges {
		t.ranges.Add(int64(now - g.ranges))
		g.ranges = now
	}
}

// check returns the code with which a new batch is refused because of its transaction, or CodeOK.
func (t *transactions) check(g *dataGroup, proof partition.TransactionProof) galgo.Code {
	switch known := &g.machine.Transactions; {
	case proof.Begun == 0:
		return galgo.CodeOK
	case !g.machine.Frontier().Admits(proof):
		return partition.CodeStaleProof
	case known.RangesOf(proof.Begun) >= t.limits.Transaction:
		return partition.CodeTooManyRanges
	case known.Ranges() < t.limits.Partition && (t.ranges.Load() < int64(t.limits.Shard) || known.Ranges() < t.limits.Few):
		return galgo.CodeOK
	}
	limit := partition.LimitShardRanges
	if g.machine.Transactions.Ranges() >= t.limits.Partition {
		limit = partition.LimitPartitionRanges
	}
	if t.refusals++; sched.ShouldLog(t.refusals) {
		t.note("transactions are throttled: too many of their batches are open or aborted, so new ones wait; commit more often, or abort the oldest one in galgo transaction list",
			"limit", limit, "group", g.spec.ID, "refusals", t.refusals)
	}
	return galgo.CodeTransientNotAccepted
}

// abortedMax returns partition.Retention.Aborted. It falls when the shard nears its limit.
func (t *transactions) abortedMax() int {
	if t.ranges.Load() >= int64(t.limits.Shard/2) {
		return t.limits.Few / 2
	}
	return t.limits.Aborted
}

// EndTransaction commits an end through the group's log. It ignores the limit of the queue, because readers wait for it.
func (d *Shard) EndTransaction(group uint64, end partition.TransactionEnd, done func(partition.OffsetReply)) {
	refuse := func(code galgo.Code) { done(partition.OffsetReply{Code: code}) }
	if g, ok := d.ready(vsr.GroupID(group), refuse); ok {
		d.transactions.enqueueEnd(g, end, func(p *vsr.Prepare, _ partition.Result) { done(partition.OffsetReply{Op: uint64(p.Op)}) }, refuse)
	}
}

func (t *transactions) enqueueEnd(g *dataGroup, end partition.TransactionEnd, done func(*vsr.Prepare, partition.Result), refuse func(galgo.Code)) {
	if end.Committed {
		g.machine.NoteCommit(end.Begun)
	}
	g.queue = append(g.queue, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			g.machine.Frontier().NoteEnd(end, ts)
			return vsr.Request{Operation: partition.OpEndTransaction, Timestamp: ts, Body: end.Append(nil)}, true
		},
		done: done, refuse: refuse, transactional: true,
	})
	t.groups.activate(g)
}

// abortOrphans aborts the open transactions of a partition that the metadata no longer has. Only a recovery from a lost
// majority leaves any. At other times their end is already in the log, and a second one changes nothing.
func (t *transactions) abortOrphans(g *dataGroup) {
	if t.forgotten == nil || g.gone || !g.replica.Core().Serving() || len(g.queue) > t.groups.queueMax {
		return
	}
	for begun := range g.machine.Transactions.Open {
		if op, forgotten := t.forgotten(g.spec.ID, begun); forgotten {
			g.takeOver()
			t.enqueueEnd(g, partition.TransactionEnd{Begun: begun, Decided: op}, nil, func(galgo.Code) {}) // The next pass of retention tries again.
		}
	}
}

// belongsToTransaction reports whether an op must be durable before it is acknowledged, even in a topic that waits for no
// sync. A power loss would otherwise take a part of a committed transaction.
func belongsToTransaction(p *vsr.Prepare) bool {
	return p.Operation == partition.OpEndTransaction || isSend(p.Operation) && p.Transaction() > 0
}
