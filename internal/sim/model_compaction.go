package sim

import (
	"cmp"
	"slices"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/partition"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// compactionModel follows the rewrites of a partition with its own code, and knows which messages they have removed.
type compactionModel struct {
	rewrites []*rewriteModel
	removed  map[messageID]*rewriteModel

	starvedAt     int64 // see notedCompaction
	unconfirmedAt int64 // when a node last logged that too few peers confirm a pass
}

type messageID struct{ generation, offset uint64 }

// rewriteModel is a rewrite that has begun.
type rewriteModel struct {
	partition.Rewrite
	edition   vsr.Op
	records   []rewrittenRecord
	abandoned vsr.Op // by another rewrite; 0 if it was not
	swapped   vsr.Op // 0 if it was not
	swappedAt int64
}

type rewrittenRecord struct {
	op      vsr.Op
	end     uint64
	omitted []uint64 // offsets that had a message before
	thinned []uint64 // those of them that retention would have dropped, but for a queue
}

func (r *rewriteModel) end() uint64 { return r.Inputs[len(r.Inputs)-1].Last + 1 }

// swappedBy reports whether the rewrite has replaced a segment with an offset as of an op.
func (r *rewriteModel) swappedBy(op vsr.Op, generation, offset uint64) bool {
	return r.swapped > 0 && r.swapped <= op && r.Generation == generation && r.Base <= offset && offset < r.end()
}

// editionAt returns the edition of the segment that has an offset as of an op.
func (c *compactionModel) editionAt(op vsr.Op, generation, offset uint64) uint64 {
	for _, r := range slices.Backward(c.rewrites) {
		if r.swappedBy(op, generation, offset) {
			return uint64(r.edition)
		}
	}
	return 0
}

// afterRemains returns the first offset that consumers get as of an op.
func (g *groupModel) afterRemains(op vsr.Op) uint64 {
	first := g.lowAt(op)
	if im := &g.imports; im.ended > 0 && im.ended <= op && g.generationAt(op) == g.generationAt(im.ended) {
		first = max(first, im.thinned)
	}
	first = max(first, g.thinnedAtSource(op))
	for _, r := range g.compaction.rewrites {
		if r.Thins && r.swappedBy(op, g.generationAt(op), r.Base) {
			first = max(first, r.end())
		}
	}
	return first
}

// isCompacted reports whether the topic of a partition is compacted. A copy has the configs of its source.
func (m *model) isCompacted(g *groupModel) bool {
	if g.copy != nil {
		return g.copy.of.topic.name == tableTopic
	}
	return m.w.plan.work.compaction.keys > 0
}

// isRewritten reports whether compaction may have written the batch at an offset, as of an op.
func (g *groupModel) isRewritten(op vsr.Op, offset uint64) bool {
	generation := g.generationAt(op)
	return g.compaction.editionAt(op, generation, offset) != 0 || generation == 0 && offset < max(g.imports.next, g.copiedAt(op)) || g.isSkipped(op, offset)
}

// hasInputs reports whether a partition still has the segments of a rewrite.
func (g *groupModel) hasInputs(op vsr.Op, r partition.Rewrite) bool {
	changed := func(in segment.Input) bool { return g.compaction.editionAt(op, r.Generation, in.Last) != in.Edition }
	return r.Generation == g.generation() && g.lowAt(op) <= r.Inputs[0].Last && !slices.ContainsFunc(r.Inputs, changed)
}

func (m *model) learnRewrite(g *groupModel, p *vsr.Prepare) error {
	r, err := partition.DecodeRewrite(p.Body)
	if m.w.plan.work.transactions.producers == 0 { // Aborted messages go even then, so checkRewritten looks at each message.
		m.checkNotPaused(g, p.Op)
	}
	c := &g.compaction
	if err != nil || len(r.Inputs) > 0 && !g.hasInputs(p.Op, r) {
		m.w.cover.RewritesOutdated++
		return err
	}
	if n := len(c.rewrites); n > 0 {
		c.rewrites[n-1].abandoned = cmp.Or(c.rewrites[n-1].abandoned, p.Op)
	}
	if len(r.Inputs) > 0 {
		c.rewrites = append(c.rewrites, &rewriteModel{Rewrite: r, edition: p.Op})
	}
	return nil
}

// learnRewritten checks the messages that a record keeps and those that it omits, and applies the swap.
func (m *model) learnRewritten(g *groupModel, p *vsr.Prepare) error {
	m.w.transfers.rewritten(g.id, p)
	c, b := &g.compaction, batch.Batch(p.Body)
	if err := b.ValidateStored(); err != nil {
		return err
	}
	var r *rewriteModel
	if n := len(c.rewrites); n > 0 {
		r = c.rewrites[n-1]
	}
	if r == nil || uint64(r.edition) != p.Offset || r.abandoned+r.swapped > 0 || !g.hasInputs(p.Op, r.Rewrite) {
		m.w.cover.RewritesOutdated++
		return nil
	}
	next := r.Base
	if n := len(r.records); n > 0 {
		next = r.records[n-1].end
	}
	if b.BaseOffset() != next { // An earlier record was refused.
		m.w.cover.RewritesOutdated++
		return nil
	}
	record, err := m.checkRewritten(g, p.Op, b)
	if r.records = append(r.records, record); record.end == r.end() {
		m.w.cover.Swaps++
		r.swapped, r.swappedAt, g.recordsDeleted = p.Op, m.w.now, true // A truncation may now end inside a segment.
		c.noteRemoved(r)
	}
	return err
}

func (c *compactionModel) noteRemoved(r *rewriteModel) {
	if c.removed == nil {
		c.removed = map[messageID]*rewriteModel{}
	}
	for _, record := range r.records {
		for _, offset := range record.omitted {
			c.removed[messageID{r.Generation, offset}] = r
		}
	}
}

// forget takes the model back to an op.
func (c *compactionModel) forget(op vsr.Op) {
	c.rewrites = slices.DeleteFunc(c.rewrites, func(r *rewriteModel) bool { return r.edition > op })
	clear(c.removed)
	for _, r := range c.rewrites {
		r.records = slices.DeleteFunc(r.records, func(record rewrittenRecord) bool { return record.op > op })
		if r.abandoned > op {
			r.abandoned = 0
		}
		if r.swapped > op {
			r.swapped = 0
		} else if r.swapped > 0 {
			c.noteRemoved(r)
		}
	}
}

// has reports whether an offset has a message that compaction has left as of an op.
func (g *groupModel) has(op vsr.Op, offset uint64) bool {
	if g.isSkipped(op, offset) {
		return false
	}
	if len(g.compaction.removed) == 0 {
		return true
	}
	r := g.compaction.removed[messageID{g.generationAt(op), offset}]
	return r == nil || r.swapped > op
}

// keyedMessage is a message of the model.
type keyedMessage struct {
	offset    uint64
	key       int
	tombstone bool
	taken     int64
}

// keyedMessages returns the committed messages from the first offset of a partition on, including those that compaction has
// removed, and the offset of the newest of each key.
func (g *groupModel) keyedMessages() (all []keyedMessage, newest map[int]uint64) {
	sends, _ := g.at(g.head())
	low, newest := g.lowAt(g.head()), map[int]uint64{}
	all = make([]keyedMessage, 0, min(g.next-min(low, g.next), 1<<16))
	for _, s := range sends {
		if open, aborted := g.fate(g.head(), &s); open || aborted {
			continue
		}
		for i, key := range s.send.keys {
			if offset := s.base + uint64(i); offset >= low {
				all, newest[key] = append(all, keyedMessage{offset, key, s.send.isTombstone(i), s.taken}), offset
			}
		}
	}
	return all, newest
}

func (m *model) checkRewritten(g *groupModel, op vsr.Op, b batch.Batch) (rewrittenRecord, error) {
	record, kept := rewrittenRecord{op: op, end: b.BaseOffset() + uint64(b.MessageCount())}, map[uint64]bool{}
	batches, err := new(compression.Expander).Expand(b)
	sends, _ := g.at(op)
	for one := range batch.All(batches) {
		for _, message := range batch.AppendMessages(nil, one) {
			if kept[message.Offset] = true; !g.has(op, message.Offset) || !isStored(sends, &message) {
				m.w.fail("compaction", "op %d of group %d has a message at offset %d that was removed, or that differs from the one that was sent", op, g.id, message.Offset)
			}
		}
	}
	for offset := max(b.BaseOffset(), g.lowAt(op)); offset < record.end; offset++ {
		if !kept[offset] && g.has(op, offset) && !g.isAborted(op, offset) {
			m.checkNotPaused(g, op)
			break
		}
	}
	record.omitted = m.abortedIn(g, op, b.BaseOffset(), record.end, kept)
	record.thinned = m.thinned(g, op, b.BaseOffset(), record.end, kept)
	for _, offset := range record.thinned {
		record.omitted, kept[offset] = append(record.omitted, offset), true // It needs no other reason.
	}
	all, newest := g.keyedMessages()
	for i, message := range all {
		if message.offset < b.BaseOffset() || message.offset >= record.end || kept[message.offset] || !g.has(op, message.offset) {
			continue
		}
		if why := m.mustStay(g, all[:i], message, newest[message.key]); why != "" {
			m.w.fail("compaction", "op %d of group %d removes offset %d, but %s", op, g.id, message.offset, why)
		}
		m.w.cover.Compacted++
		record.omitted = append(record.omitted, message.offset)
	}
	for _, offset := range record.omitted {
		kept[offset] = true
	}
	for offset := b.BaseOffset(); offset < record.end; offset++ {
		switch {
		case kept[offset] || !g.has(op, offset):
		case offset < g.lowAt(op): // It is deleted in any case.
			record.omitted = append(record.omitted, offset)
		default:
			m.w.fail("compaction", "op %d of group %d removes offset %d, which has no key, is not aborted and has not expired", op, g.id, offset)
		}
	}
	return record, err
}

// mustStay returns why compaction may not remove a message now, or "". newest is the last offset with its key.
func (m *model) mustStay(g *groupModel, older []keyedMessage, message keyedMessage, newest uint64) string {
	plan, now := &m.w.plan.work.compaction, m.w.now
	switch {
	case message.key == noKey:
		return "it has no key"
	case now-message.taken < plan.minLag*millisecond:
		return "it is younger than min.compaction.lag.ms"
	case newest > message.offset:
		return ""
	case !message.tombstone:
		return "it is the newest message of its key"
	case message.offset+1 == g.readableEnd(g.head()):
		return "it is the newest message of the partition"
	}
	since := message.taken
	for _, o := range older {
		if o.key != message.key {
			continue
		}
		r := g.compaction.removed[messageID{g.generation(), o.offset}]
		if r == nil {
			return "it is a tombstone, and an older message of its key remains"
		}
		if !slices.ContainsFunc(r.records, func(record rewrittenRecord) bool { return slices.Contains(record.thinned, o.offset) }) {
			since = max(since, r.swappedAt)
		}
	}
	if now-since < plan.tombstoneRetention*millisecond {
		return "it is a tombstone, and delete.retention.ms has not passed since the older messages of its key were removed"
	}
	m.w.cover.TombstonesRemoved++
	return ""
}
