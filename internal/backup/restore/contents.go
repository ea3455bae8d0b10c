package restore

import (
	"context"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore"
)

// contents is what a backup holds, apart from its batches.
type contents struct {
	*metadata.View
	series *archive.Series
	index  *archive.Index
}

func readContents(ctx context.Context, store objstore.Store, series *archive.Series, number uint64) (*contents, error) {
	id := archive.ID{Series: series.ID(), Number: number}
	m, err := archive.ReadManifest(ctx, store, id)
	if err != nil {
		return nil, err
	}
	index, err := series.ReadIndex(ctx, m.IndexObject())
	if err != nil {
		return nil, err
	}
	if index.Time == 0 || index.Time != uint64(max(m.Time.UnixMicro(), 1)) { // The key does not protect the manifest.
		return nil, fmt.Errorf("the manifest of backup %v: %w: it has another time than its index", id, archive.ErrCorrupt)
	}
	machine, err := metadata.Decode(index.State, index.Clients)
	if err != nil {
		return nil, fmt.Errorf("the metadata of backup %v: %w: %v; use the release that wrote it, %s", id, archive.ErrFormat, err, m.Release)
	}
	c := &contents{machine.View(), series, index}
	for p := range c.AllPartitions() {
		if stored, ok := index.Partition(p.Group); !ok || stored.ID != p.ID {
			return nil, fmt.Errorf("the index of backup %v: %w: it lacks the partition of group %d", id, archive.ErrCorrupt, p.Group)
		}
	}
	return c, nil
}

// source returns a partition as it is once it has done what the metadata has decided. It returns nil if p is.
func (c *contents) source(p *metadata.Partition) *Source {
	if p == nil {
		return nil
	}
	stored, _ := c.index.Partition(p.Group)
	if stored.Generation < p.PurgeGeneration {
		return &Source{c.series, &archive.Partition{Group: p.Group, ID: p.ID, Generation: p.PurgeGeneration}}
	}
	state := *stored
	state.Offsets = slices.DeleteFunc(slices.Clone(state.Offsets), func(o archive.StoredOffset) bool {
		_, exists := c.ConsumerGroupAt(p.Stream, p.Topic, o.Key)
		return o.Kind == galgo.ConsumerGroup && !exists
	})
	below := p.DeletedBelow
	for _, o := range state.Offsets {
		if o.Kind != galgo.ConsumerExternal { // as in partition.Machine.Bounded
			below = min(below, o.Offset+1)
		}
	}
	for _, s := range state.Segments {
		last := &s.Extents[len(s.Extents)-1]
		if !s.Sealed || last.Next > below || last.Last.Time > p.DeletedUntil {
			break
		}
		state.First = max(state.First, last.Next)
	}
	return &Source{c.series, &state}
}
