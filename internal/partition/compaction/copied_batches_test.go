package compaction

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
)

func TestCleansWhatAMirrorHasConverted(t *testing.T) {
	r := newRig(t, 1, 4096, 1<<20)
	r.apply(partition.OpSource, 0, partition.Source{Version: 1}.Append(nil))
	var c records.Copier
	for i := range 60 {
		next, list := r.m.NextOffset(), make([]records.Plain, 4)
		for j := range list {
			list[j] = records.Plain{Key: fmt.Append(nil, r.rng.IntN(40)), Value: fmt.Append(nil, i), Time: -1}
		}
		base := int64(next) + []int64{0, -2, 7, 1e10, -1}[i%5]
		c.Reset(new(records.Encoder).AppendControl(records.AppendPlain(nil, base, list), base+4, 0), nil, records.Target{Next: next, Time: r.m.Store().Time(), Limit: 1 << 20})
		run, err := c.Next()
		r.must(err)
		r.time = max(r.time, run.Time)
		r.apply(partition.OpImport, next, run.Batches)
	}
	r.want = r.poll(partition.PollRequest{Strategy: galgo.FromFirst(), Count: 1 << 20})
	before := len(r.want)
	fold(r.table, r.want)
	r.seal()
	r.save()
	r.must(r.pass(proceed))
	if r.check(); before != 12*17 || len(r.want) > before/2 {
		t.Errorf("the pass leaves %d of %d messages", len(r.want), before)
	}
}

func TestABlockThatAPromotionHidesSupersedesNothing(t *testing.T) {
	r := newRig(t, 1, 4096, 1<<20)
	r.apply(partition.OpSource, 0, partition.Source{Version: 1}.Append(nil))
	list := []records.Plain{{Key: []byte("a"), Value: []byte("v"), Time: -1}, {Key: []byte("b"), Value: []byte("v"), Time: -1}}
	var c records.Copier
	for base := range int64(2) { // The second batch overlaps the first, and so becomes a block with the key a.
		next := r.m.NextOffset()
		c.Reset(records.AppendPlain(nil, base, []records.Plain{list[base], list[1-base]}), nil, records.Target{Next: next, Time: r.m.Store().Time(), Limit: 1 << 20})
		run, err := c.Next()
		r.must(err)
		r.apply(partition.OpImport, next, run.Batches)
	}
	r.apply(partition.OpImported, 3, (&partition.ImportEnd{Next: 3, Time: r.m.Store().Time(), Aborted: partition.Ranges{{From: 2, To: 3}}}).Append(nil))
	r.save()
	work, _ := r.m.DueCleaning(partition.Retention{Compaction: partition.Compaction{Enabled: true}})
	marker, err := r.mark(work, proceed)
	if r.must(err); marker.obsolete.has(0) || !marker.obsolete.has(2) {
		t.Error("the pass removes the visible value, or keeps the hidden one")
	}
}
