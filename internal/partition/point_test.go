package partition

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/storage/segment"
)

func TestAPointHasOnlyTheTransactionsOfItsOp(t *testing.T) {
	r := transactionRig(t)
	for _, begun := range []uint64{10, 20, 0, 5, 0, 7, 30} { // two offsets each
		r.sendIn(begun, 2, 8)
	}
	r.apply(endOf(10, true))
	r.apply(endOf(20, true))
	r.apply(endOf(7, false))
	want := func(op uint64, want string) {
		t.Helper()
		p := PointOf(r.m, op, func(begun uint64) (_, _ bool) { return begun == 5 && op > 20, op != 99 })
		if got := fmt.Sprint(p.Known, p.Stable, p.Next, p.Hidden); got != want {
			t.Errorf("op %d: %s, want %s", op, got, want)
		}
	}
	const unknown = "false 0 0 []"
	want(10, "true 0 10 [{0 4} {6 8}]")
	want(20, "true 2 10 [{2 4} {6 8}]")
	want(21, "true 12 10 []")
	want(99, unknown)
	r.m.Transactions.recent.add(make(Ranges, recentCommitsMax-1), 1, 0)
	want(10, unknown)
	want(20, "true 2 10 [{2 4} {6 8}]")
	r.must(r.save())
	r.must(r.reopen(r.cfg.Disk))
	want(20, unknown)
	want(21, "true 12 10 []")
}

func (r *rig) blockAt(offset uint64, count int, time uint64) []byte {
	var block compression.BlockBuilder
	b := batch.Batch(makeBatch(r.t, offset, count, 8))
	b.Stamp(testPartition, offset, time)
	block.Add(b, func(uint32) bool { return true })
	body, err := block.Finish(testPartition, offset, uint32(count), time)
	r.must(err)
	return body
}

// A recovery may bring back a point that compaction has passed since.
func TestAnOutdatedPointLeavesTheNewestMessage(t *testing.T) {
	r := newCopy(t, 0)
	r.copies(4)
	r.apply(Entry{Operation: OpSeal, Body: AppendSeal(nil, r.m.SealedBelow())})
	r.mustApply(Entry{Operation: OpCleaned, Timestamp: 1, Body: Cleaned{Below: 4, Tombstones: true}.Append(nil)})
	if c, _ := r.m.DueCleaning(Retention{Compaction: Compaction{Enabled: true}, Point: KeptPoint{true, 1, 1}}); c.Newest != 3 {
		t.Errorf("offset %d counts as the newest", c.Newest)
	}
}

func TestACopyIsCompactedOnlyBelowItsPoint(t *testing.T) {
	r := newCopy(t, 0)
	for range 2 {
		r.copies(2)
		r.apply(Entry{Operation: OpSeal, Body: AppendSeal(nil, r.m.SealedBelow())})
	}
	rule := Retention{Compaction: Compaction{Enabled: true}, Point: KeptPoint{true, 3, 2}}
	if c, _ := r.m.DueCleaning(Retention{Compaction: rule.Compaction, Point: KeptPoint{Kept: true}}); c.Newest+1 != r.m.NextOffset() {
		t.Errorf("without a point, offset %d counts as the newest", c.Newest)
	}
	if c, _ := r.m.DueCleaning(rule); c.end() != 2 || c.Newest != 1 {
		t.Errorf("the pass ends at %d, and keeps %d", c.end(), c.Newest)
	}
	r.mustImport(ImportRequest{End: &ImportEnd{Next: 4, Time: 9}})
	if c, _ := r.m.DueCleaning(rule); c.end() != 4 || PointOf(r.m, 0, nil).Cleaned != 0 {
		t.Errorf("after the promotion the pass ends at %d", c.end())
	}
	r.apply(Entry{Operation: OpRewrite, Body: Rewrite{Inputs: []segment.Input{{Last: 1}}}.Append(nil)})
	r.apply(Entry{Operation: OpRewritten, Offset: r.m.Op(), Body: r.blockAt(0, 2, 1)})
	if got := PointOf(r.m, 0, nil).Cleaned; got != 4 {
		t.Errorf("after the first swap, the pass may have read up to %d, want 4", got)
	}
}

func TestAPromotionHidesBatchesAndBlocks(t *testing.T) {
	r := newCopy(t, 0)
	r.copies(1, 1, 1, 0, 1)
	r.mustImport(ImportRequest{Batches: r.blockAt(5, 2, 8)})
	r.mustImport(ImportRequest{End: &ImportEnd{Next: 7, Time: 9, SourceEnd: 7, Aborted: Ranges{{From: 1, To: 2}, {From: 3, To: 7}}}})
	if end := r.m.Stats().Snapshot().EndOffset; end != 3 {
		t.Errorf("it ends at %d", end)
	}
	r.send(1, 8)
	for range 2 {
		r.wantPolled(PollRequest{Strategy: galgo.FromFirst(), Count: 9}, []uint64{0, 2, 7})
		r.must(r.save())
		r.must(r.reopen(r.cfg.Disk))
	}
}
