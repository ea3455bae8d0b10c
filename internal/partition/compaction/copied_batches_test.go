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
