package sim

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"galgo/internal/backup/archive"
	"galgo/internal/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// opTimes says when an op was proposed, by its node's clock, and when it was first applied, in µs since the Unix epoch.
type opTimes struct{ proposed, applied uint64 }

// learn is called for each new op of the model, and checks the backups whenever an op concerns them.
func (b *backups) learn(n *node, p *vsr.Prepare) {
	if b == nil {
		return
	}
	b.ops[p.Group] = append(b.ops[p.Group][:p.Op-1], opTimes{p.Timestamp, uint64(epoch + b.w.now)})
	if p.Group != vsr.MetadataGroup || schema.Operation(p.Operation) != schema.OperationBackup {
		return
	}
	b.checkKept()
	if newest, ok := b.w.model.metadata.View().Backups().Newest(); ok && newest.Number() > b.checked {
		b.checked = newest.Number()
		// A single node that is recovering may have lost ops of the backup, and the model forgets those.
		if n.engine != nil || len(b.w.nodes) > 1 {
			b.made++
			b.failOn(newest, b.compare(newest))
		}
	}
}

func (b *backups) failOn(kept metadata.Backup, err error) {
	if err != nil {
		b.w.fail("backup", "backup %d: %v", kept.Number(), err)
	}
}

// open reads a backup from a copy of the store that has no faults, and checks that all its objects are there.
func (b *backups) open(kept metadata.Backup) (*archive.Series, *archive.Index, error) {
	ctx, store := context.Background(), b.store.Clone()
	id := archive.ID{Series: archive.SeriesID(b.w.model.metadata.View().Backups().Series), Number: kept.Number()}
	m, err := archive.ReadManifest(ctx, store, id)
	if err != nil {
		return nil, nil, err
	}
	series, err := archive.Open(ctx, store, id.Series, b.options.Keys)
	if err != nil {
		return nil, nil, err
	}
	x, err := series.ReadIndex(ctx, m.IndexObject())
	if err != nil {
		return nil, nil, err
	}
	return series, x, series.CheckPacks(ctx, x)
}

// checkKept checks that no backup which has not expired lacks an object.
func (b *backups) checkKept() {
	for _, kept := range b.w.model.metadata.View().Backups().Kept {
		_, _, err := b.open(kept)
		b.failOn(kept, err)
	}
}

// compare returns an error unless a backup equals the model at its instant.
func (b *backups) compare(kept metadata.Backup) error {
	series, x, err := b.open(kept)
	if err != nil {
		return err
	}
	machine, err := metadata.Decode(x.State, x.Clients)
	if err != nil {
		return err
	}
	view := machine.View()
	if first, last := b.opsAt(vsr.MetadataGroup, x.Time); view.Op() < uint64(first) || view.Op() > uint64(last) || hashOf(view) != b.w.model.results[view.Op()-1].hash {
		return fmt.Errorf("its metadata is at op %d, and is not that of the ops %d to %d", view.Op(), first, last)
	}
	if want := view.Counts().Partitions; len(x.Partitions) != int(want) {
		return fmt.Errorf("it has %d partitions, and its metadata %d", len(x.Partitions), want)
	}
	for i := range x.Partitions {
		if err := b.comparePartition(series, &x.Partitions[i], x.Time); err != nil {
			return fmt.Errorf("group %d: %w", x.Partitions[i].Group, err)
		}
	}
	return nil
}

// opsAt returns the ops at which a group may be in a backup of an instant: it has all that were applied anywhere before,
// and none that was proposed later.
func (b *backups) opsAt(group vsr.GroupID, instant uint64) (first, last vsr.Op) {
	ops := b.ops[group][:b.w.model.group(group).head()]
	first = vsr.Op(sort.Search(len(ops), func(i int) bool { return ops[i].applied >= instant }))
	if b.w.plan.faults[faultClock] {
		return first, vsr.Op(len(ops))
	}
	// Ops that are proposed within one µs get later timestamps, so that those ascend.
	const ahead = 200
	return first, vsr.Op(sort.Search(len(ops), func(i int) bool { return ops[i].proposed > instant+ahead }))
}

func (b *backups) comparePartition(series *archive.Series, p *archive.Partition, instant uint64) error {
	g := b.w.model.group(vsr.GroupID(p.Group))
	first, last := b.opsAt(g.id, instant)
	for op := first; op <= last; op++ {
		if sends, next := g.at(op); next == p.Next && g.generationAt(op) == p.Generation && hasOffsetsAt(g, op, p.Offsets) {
			return b.compareBatches(series, p, sends)
		}
	}
	return fmt.Errorf("generation %d up to offset %d with the offsets %v is not the state at any of the ops %d to %d", p.Generation, p.Next, p.Offsets, first, last)
}

func hasOffsetsAt(g *groupModel, op vsr.Op, offsets []archive.StoredOffset) bool {
	stored := 0
	for k := range g.offsets { // order-free: it counts
		if g.offsetAt(k, op).set {
			stored++
		}
	}
	return stored == len(offsets) && !slices.ContainsFunc(offsets, func(o archive.StoredOffset) bool {
		want := g.offsetAt(consumerKey{o.Kind, o.Key}, op)
		return !want.set || want.value != o.Offset
	})
}

// compareBatches reads all batches. It compares those with the model that compaction has not rewritten.
func (b *backups) compareBatches(series *archive.Series, p *archive.Partition, sends []storedSend) error {
	for _, segment := range p.Segments {
		for i := range segment.Extents {
			blocks, err := series.ReadExtent(context.Background(), p, &segment.Extents[i])
			if err != nil {
				return err
			}
			if segment.Edition > 0 {
				continue
			}
			for stored := range batch.All(slices.Concat(blocks...)) {
				at := sort.Search(len(sends), func(i int) bool { return sends[i].base >= stored.BaseOffset() })
				if at == len(sends) || sends[at].base != stored.BaseOffset() || sends[at].time != stored.BaseTimestamp() || sends[at].size != stored.Length() {
					return fmt.Errorf("the batch at offset %d is not the one that was committed", stored.BaseOffset())
				}
				if stored.IsCompressed() {
					continue
				}
				if send, _, err := b.w.clientSet.sendOf(stored); err != nil || send != sends[at].send {
					return fmt.Errorf("the batch at offset %d is not the one that was sent: %v", stored.BaseOffset(), err)
				}
			}
		}
	}
	return nil
}
