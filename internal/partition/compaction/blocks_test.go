package compaction

import (
	"fmt"
	"maps"
	"testing"

	"galgo/internal/message/batch"
	"galgo/internal/metadata/schema"
)

// encodings counts the stored batches by their encoding.
func (r *rig) encodings() map[batch.Encoding]int {
	r.save()
	counts := map[batch.Encoding]int{}
	all := r.m.Store().Reader(func(err error) { r.must(err) })
	defer all.Close()
	for {
		b, _, err := all.Next()
		r.must(err)
		if b == nil {
			return counts
		}
		c, _ := batch.Batch(b).Compressed()
		counts[c.Encoding]++
	}
}

func TestWhatBlocksCompactionWrites(t *testing.T) {
	for name, c := range map[string]struct {
		level       schema.Level
		recordShare float64
		want        batch.Encoding
	}{
		"records stay records":                     {schema.Level7, 1, batch.EncodingRecordBlock},
		"not while the previous release may run":   {schema.Level6, 1, batch.EncodingBlock},
		"producers of both kinds share the blocks": {schema.Level7, 0.5, batch.EncodingBlock},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 1<<20, 1<<20)
			r.cfg.Formats, r.recordShare = Formats{c.level.Has(schema.IndexedTimes), c.level.Has(schema.RecordBlocks)}, c.recordShare
			for i := range 50 {
				r.send(keyed("same", []byte("old")), keyed(fmt.Sprint(i), []byte("value")))
			}
			r.seal()
			r.must(r.pass(proceed))
			r.check()
			got := r.encodings()
			if !maps.Equal(got, map[batch.Encoding]int{c.want: 1}) {
				t.Errorf("the batches by their encoding are %v, want one block with %d", got, c.want)
			}
		})
	}
}
