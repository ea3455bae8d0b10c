package restore

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
)

// Contents is what a backup holds, apart from its batches.
type Contents struct {
	*metadata.View
	series *archive.Series
	index  *archive.Index
}

// ReadContents reads the index of a backup, and checks that it agrees with the manifest and with its own metadata.
func ReadContents(ctx context.Context, series *archive.Series, m *archive.Manifest) (*Contents, error) {
	index, err := series.ReadIndex(ctx, m.IndexObject())
	if err != nil {
		return nil, err
	}
	if index.Time == 0 || index.Time != uint64(max(m.Time.UnixMicro(), 1)) { // The key does not protect the manifest.
		return nil, fmt.Errorf("the manifest of backup %v: %w: it has another time than its index", m.ID, archive.ErrCorrupt)
	}
	machine, err := metadata.Decode(index.State, index.Clients)
	if err != nil {
		return nil, fmt.Errorf("the metadata of backup %v: %w: %v; use the release that wrote it, %s", m.ID, archive.ErrFormat, err, m.Release)
	}
	c := &Contents{machine.View(), series, index}
	for p := range c.AllPartitions() {
		if stored, ok := index.Partition(p.Group); !ok || stored.ID != p.ID {
			return nil, fmt.Errorf("the index of backup %v: %w: it lacks the partition of group %d", m.ID, archive.ErrCorrupt, p.Group)
		}
	}
	return c, nil
}

// CompleteTopics leaves out the topics that were themselves being restored when the backup was made.
func (c *Contents) CompleteTopics(s *metadata.Stream) iter.Seq[*metadata.Topic] {
	return slices.Values(slices.DeleteFunc(slices.Collect(c.Topics(s)), c.IsRestoring))
}

// Measure returns how many offsets and about how many bytes a restore of a topic has.
func (c *Contents) Measure(t *metadata.Topic) (offsets, bytes uint64) {
	for p := range c.Partitions(t) {
		task := Task{From: c.source(p)}
		offsets += task.From.Partition.Next - task.From.Partition.First
		bytes += task.bytes()
	}
	return offsets, bytes
}

// IsPartial reports whether the backup lacks messages of a topic.
func (c *Contents) IsPartial(t *metadata.Topic) bool {
	return slices.ContainsFunc(slices.Collect(c.Partitions(t)), func(p *metadata.Partition) bool { return c.source(p).Partition.Partial })
}

// source returns a partition as it is once it has done what the metadata has decided. It returns nil if p is.
func (c *Contents) source(p *metadata.Partition) *Source {
	if p == nil {
		return nil
	}
	stored, _ := c.index.Partition(p.Group)
	if stored.Generation < p.PurgeGeneration {
		return &Source{c.series, &archive.Partition{Group: p.Group, ID: p.ID, Generation: p.PurgeGeneration, Partial: stored.Partial}}
	}
	if stored.Partial {
		stored = stored.Prefix()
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
		next, time := s.RestoredEnd()
		if !s.Sealed || next > below || time > p.DeletedUntil {
			break
		}
		state.First = max(state.First, next)
	}
	return &Source{c.series, &state}
}

// End returns the purge generation and the end offset of the partition of a consensus group, if the backup has it.
func (c *Contents) End(group uint64) (generation, next uint64, ok bool) {
	p, ok := c.PartitionOf(group)
	if !ok {
		return 0, 0, false
	}
	stored := c.source(p).Partition
	return stored.Generation, stored.Next, true
}
