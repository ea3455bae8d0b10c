package sim

import (
	"errors"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// importModel follows the restore of a partition. The partition counts as empty until the last op, which gives it the
// messages of its backup. From then on all other checks apply to them.
type importModel struct {
	batches []importedBatch
	ended   vsr.Op // 0 until then

	first, next uint64
	thinned     uint64              // see partition.Losses
	committed   *metadata.Partition // for a point in time, the one in the earlier backup; may be nil
	partial     *archive.Partition  // the backup that it starts with, if that is partial
	queues      *archive.Partition  // has the state of its queues, if they get one
	gaps        *rewriteModel       // the offsets that compaction had removed
}

type importedBatch struct {
	decodedBatch
	op      vsr.Op
	adopted bool
}

func (im *importModel) end() uint64 {
	if len(im.batches) == 0 {
		return 0
	}
	return im.batches[len(im.batches)-1].end
}

// restoredCommit returns what a commit of the backup becomes. One beyond the end of a partial backup is moved back.
func (im *importModel) restoredCommit(next int64) int64 {
	if im.partial != nil {
		return min(next, int64(im.partial.Next))
	}
	return next
}

// learnImport applies an OpImport or OpImported. One that does not continue the partition does nothing.
func (m *model) learnImport(g *groupModel, p *vsr.Prepare) error {
	m.w.transfers.rewritten(g.id, p)
	if g.copy != nil {
		return m.w.mirrors.learnCopy(g, p)
	}
	im := &g.imports
	switch {
	case im.ended > 0 || p.Offset != im.end() || len(g.sends) > 0:
		return nil
	case p.Operation == partition.OpImported:
		end, err := partition.DecodeImportEnd(p.Body)
		if err == nil && (p.Offset == 0 || end.Next == p.Offset) {
			m.endImport(g, p.Op, end)
		}
		return err
	case p.Operation == partition.OpAdopt:
		return m.w.tier.uploads.learnAdoption(g, p)
	case p.Offset > 0 && batch.Batch(p.Body).BaseOffset() != p.Offset:
		return nil
	}
	m.w.cover.Imports++
	m.w.backups.faults.duringImport(g.id)
	for b := range batch.All(p.Body) {
		d, err := decodeBatch(b)
		if err != nil {
			return err
		}
		im.batches = append(im.batches, importedBatch{d, p.Op, false})
	}
	return nil
}

// endImport compares a partition with its backup. Around a point in time, its name may have belonged to two topics.
func (m *model) endImport(g *groupModel, op vsr.Op, end *partition.ImportEnd) {
	v, c := m.metadata.View(), m.w.backups.restores.check
	g.imports.ended, g.imports.thinned = op, end.Thinned
	p, ok := v.PartitionOf(uint64(g.id))
	if !ok {
		return
	}
	t, _ := v.TopicOf(p)
	var errs []error
	for _, b := range [...]*checkedBackup{c.earlier, c.from} {
		source := sourceTopic(b, v, t)
		if source == nil {
			continue
		}
		// The topic may have had another name in the other backup, and other partitions.
		for _, in := range [...]*checkedBackup{c.earlier, c.from} {
			group, ok := groupOfTopic(in, source, p.ID)
			if !ok {
				continue
			}
			want := importSource{m.w.backups.check.decided(c.earlier, group), m.w.backups.check.decided(c.from, group), v.Restore().Until}
			if e := want.earlier; e != nil && want.from != nil && e.Partial && len(e.Segments) == 0 {
				want.earlier = nil // A backup that could read nothing of a partition counts as one that lacks it.
			}
			err := want.compare(&g.imports, end)
			if err == nil {
				g.takeOver(op, end, want)
				m.w.cover.AbortedRestored += len(end.Aborted)
				return
			}
			errs = append(errs, fmt.Errorf("group %d: %w", group, err))
		}
	}
	m.w.fail("restore", "op %d ends the import of group %d, which is no partition of its backup: %v", op, g.id, errors.Join(errs...))
}

// groupOfTopic returns the consensus group that a partition of a topic has in a backup, which may be nil.
func groupOfTopic(b *checkedBackup, t *metadata.Topic, id uint32) (group uint64, ok bool) {
	if b == nil {
		return 0, false
	}
	p, ok := b.view.PartitionAt(t.Stream, t.ID, id)
	if !ok || b.view.IsRestoringGroup(p.Group) {
		return 0, false
	}
	same, _ := b.view.TopicOf(p)
	return p.Group, same.CreatedOp == t.CreatedOp
}

// decidedPartition is a partition of a backup, after the purge and the deletions of groups that its metadata has.
type decidedPartition struct {
	archive.Partition
	described *metadata.Partition
	batches   []decodedBatch
	sends     []storedSend
}

// decided returns nil if the backup is nil, or lacks the partition.
func (c *backupCheck) decided(b *checkedBackup, group uint64) *decidedPartition {
	if b == nil {
		return nil
	}
	p, ok := b.Partition(group)
	if !ok || b.view.IsRestoringGroup(group) {
		return nil
	}
	described, _ := b.view.PartitionOf(group)
	if described.PurgeGeneration > p.Generation {
		return &decidedPartition{Partition: archive.Partition{Generation: described.PurgeGeneration, Partial: p.Partial}, described: described}
	}
	d := &decidedPartition{*p, described, c.batches(p), b.sends[group]}
	d.Offsets = slices.DeleteFunc(slices.Clone(d.Offsets), func(o archive.StoredOffset) bool {
		_, exists := b.view.ConsumerGroupAt(described.Stream, described.Topic, o.Key)
		return o.Kind == galgo.ConsumerGroup && !exists
	})
	return d
}

// importSource is what a partition is restored from. Either backup may lack it, but not both.
type importSource struct {
	earlier, from *decidedPartition
	until         uint64
}

func (s importSource) start() *decidedPartition {
	if s.earlier != nil {
		return s.earlier
	}
	return s.from
}

// batches returns those that the partition must have if it starts at an offset: all of the earlier backup, and then
// those up to the point in time, as far as the later backup has them unchanged.
func (s importSource) batches(first uint64) (all []decodedBatch) {
	next := first
	for _, b := range s.start().batches {
		if b.end > first && (s.earlier != nil || s.until == 0 || b.Time <= s.until) {
			all, next = append(all, b), b.end
		}
	}
	if s.earlier == nil || s.from == nil || s.from.Generation != s.earlier.Generation || s.earlier.Transactional || s.from.Transactional {
		return all
	}
	for _, b := range s.from.batches {
		if b.Base == next && b.Time > s.earlier.Time && b.Time <= s.until && (uint64(len(b.messages)) == b.end-b.Base || b.gap) {
			all, next = append(all, b), b.end
		}
	}
	return all
}

func (s importSource) compare(im *importModel, end *partition.ImportEnd) error {
	start, want := s.start(), s.batches(end.First)
	if end.First < start.First || end.First > max(start.First, start.described.DeletedBelow) {
		return fmt.Errorf("it starts at offset %d, and its backup at %d", end.First, start.First)
	}
	if end.Thinned != min(start.Thinned, end.Next) {
		return fmt.Errorf("it is thinned below offset %d, and its backup below %d", end.Thinned, start.Thinned)
	}
	got := slices.DeleteFunc(slices.Clone(im.batches), func(b importedBatch) bool { return b.adopted && b.end <= end.First }) // A segment is adopted whole.
	if !slices.EqualFunc(got, want, func(a importedBatch, b decodedBatch) bool { return a.BatchID == b.BatchID }) {
		return fmt.Errorf("its %d batches up to offset %d are not the %d of its backup", len(im.batches), im.end(), len(want))
	}
	var offsets []archive.StoredOffset
	if s.earlier != nil || s.until == 0 {
		offsets = start.Offsets
		if end.Next < start.Next || end.Time < start.Time {
			return fmt.Errorf("it ends at offset %d and time %d, and its backup at %d and %d", end.Next, end.Time, start.Next, start.Time)
		}
	}
	if !slices.EqualFunc(end.Offsets, offsets, func(a partition.StoreOffset, b archive.StoredOffset) bool {
		return archive.StoredOffset{Kind: a.Kind, Key: a.Key, Offset: a.Offset} == b
	}) {
		return fmt.Errorf("it has the stored offsets %+v, want %+v", end.Offsets, offsets)
	}
	return nil
}

// takeOver gives the model of an imported partition the history of its source.
func (g *groupModel) takeOver(op vsr.Op, end *partition.ImportEnd, s importSource) {
	sends := s.start().sends
	if s.earlier != nil && s.from != nil {
		sends = slices.Concat(sends, slices.DeleteFunc(slices.Clone(s.from.sends), func(at storedSend) bool { return at.base < s.earlier.Next }))
	}
	for _, at := range sends {
		if at.base >= end.Next {
			break
		}
		send := *at.send // A block of compaction may end within a batch.
		send.count, send.stored = uint32(min(uint64(send.count), end.Next-at.base)), nil
		send.keys = send.keys[:min(len(send.keys), int(send.count))]
		at.op, at.generation, at.send = op, 0, &send
		g.sends = append(g.sends, at)
		if at.begun == abortedInBackup {
			g.ends, g.transactional = map[uint64]storedEnd{abortedInBackup: {op: op}}, true
		}
	}
	g.gaps.lost = []uint64{0}
	im := &g.imports
	if im.first, im.next = end.First, end.Next; s.earlier != nil {
		im.committed = s.earlier.described
	}
	if im.queues = new(archive.Partition); s.earlier != nil || s.until == 0 {
		im.queues = &s.start().Partition
	}
	if start := s.start(); start.Partial {
		im.partial = &start.Partition
	}
	g.next, g.time, g.recordsDeleted = end.Next, end.Time, true
	g.truncations = append(g.truncations, storedTruncation{op, 0, end.First})
	for _, o := range end.Offsets {
		k := consumerKey{o.Kind, o.Key}
		g.offsets[k] = append(g.offsets[k], storedOffset{op: op, value: o.Offset, set: true})
	}
	var omitted []uint64
	for _, b := range im.batches {
		g.time = max(g.time, b.Time)
		for offset, rest := b.Base, b.messages; offset < b.end; offset++ {
			if len(rest) > 0 && rest[0].Offset == offset {
				rest = rest[1:]
			} else {
				omitted = append(omitted, offset)
			}
		}
	}
	im.gaps = &rewriteModel{swapped: op, records: []rewrittenRecord{{omitted: omitted}}}
	g.compaction.noteRemoved(im.gaps)
}

// forgetImports takes the model back to an op, after that of compaction.
func (g *groupModel) forgetImports(op vsr.Op) {
	im := &g.imports
	im.batches = slices.DeleteFunc(im.batches, func(b importedBatch) bool { return b.op > op })
	if im.ended > op {
		*im = importModel{batches: im.batches}
	} else if im.gaps != nil {
		g.compaction.noteRemoved(im.gaps)
	}
}

// checkNotRestoring fails the run if a client has reached a partition before its restore has opened it.
func (m *model) checkNotRestoring(group vsr.GroupID, what string) {
	if m.isRestoring(group) {
		m.w.fail("restore", "group %d is being restored, but takes %s", group, what)
	}
}

// checkNotPaused fails the run if a restored partition loses messages before the operator has resumed its retention.
func (m *model) checkNotPaused(g *groupModel, op vsr.Op) {
	v := m.metadata.View()
	if p, ok := v.PartitionOf(uint64(g.id)); ok {
		if t, _ := v.TopicOf(p); v.IsRetentionPaused(t) {
			m.w.fail("restore", "op %d of group %d removes messages, but the retention of its topic is paused", op, g.id)
		}
	}
}
