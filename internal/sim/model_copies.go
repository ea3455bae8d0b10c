package sim

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sort"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// copyModel follows a mirrored partition. Each copied record becomes a send of its groupModel, so the checks of polls, backups
// and compaction apply to it.
type copyModel struct {
	of        *sourcePartition
	createdAt int64
	// deletedBelow is what clients have asked to delete since the promotion.
	deletedBelow uint64

	start     uint64
	first     uint64           // the mirror has deleted the records below it
	records   []*galgo.Message // by offset - start; nil where it has none
	ends      []copyEnd
	thinnings []copyEnd // the offsets below which the source had thinned what the copy lacked

	completeAt int64 // when the metadata first counted it as complete

	stopped  bool     // for expired records
	skips    []uint64 // the first offsets of those that it may go without
	accepted bool     // the loss of tombstones

	closed, lost   bool // by the metadata
	ended, written bool
	sourceEnd      uint64
	point          *mirrors.End // if it was closed at one
}

type copyEnd struct {
	op   vsr.Op
	next uint64
}

func (c *copyModel) end() uint64 { return c.start + uint64(len(c.records)) }

// copiedAt returns the end of what a mirror has copied as of an op.
func (g *groupModel) copiedAt(op vsr.Op) uint64 {
	if g.copy == nil || g.generationAt(op) > 0 {
		return 0
	}
	if i := sort.Search(len(g.copy.ends), func(i int) bool { return g.copy.ends[i].op > op }); i > 0 {
		return g.copy.ends[i-1].next
	}
	return 0
}

func (c *copyModel) recordAt(offset uint64) *galgo.Message {
	if offset < c.start || offset >= c.end() {
		return nil
	}
	return c.records[offset-c.start]
}

func (c *copyModel) has(e *sourceEntry) bool {
	m := c.recordAt(e.offset)
	return m != nil && e.isCommitted() && e.message.is(0, m.Payload) && m.Timestamp == uint64(e.batch.time*millisecond) && bytes.Equal(m.UserHeaders, e.message.headers(0))
}

// mayDiffer reports whether either side may have lost something that the other has.
func (c *copyModel) mayDiffer() bool {
	p := c.of
	return len(p.former) > 0 || c.end() < p.first || slices.ContainsFunc(p.log, func(e *sourceEntry) bool { return e.expired && !c.has(e) })
}

// compare returns an error unless the copy is the beginning of one history of its source.
func (c *copyModel) compare(log []*sourceEntry) error {
	if c.end() > uint64(len(log)) {
		return fmt.Errorf("it ends at offset %d, and the source at %d", c.end(), len(log))
	}
	skipping, live := true, map[int]bool{} // Offsets that are absent at its beginning are no hole.
	for _, e := range log[max(c.start, c.first):c.end()] {
		copied := c.recordAt(e.offset) != nil
		skipping = !copied && e.offset < c.of.first && (skipping || slices.Contains(c.skips, e.offset))
		switch {
		case e.isUndecided():
			return fmt.Errorf("offset %d is in an open transaction", e.offset)
		case copied && !c.has(e):
			return fmt.Errorf("the source has not committed its record at offset %d", e.offset)
		case copied && e.message.keys != nil:
			live[e.message.keys[0]] = !e.message.isTombstone(0)
		case copied || skipping || !e.isCommitted():
		case !e.compacted:
			return fmt.Errorf("it lacks offset %d", e.offset)
		case e.expired && live[e.message.keys[0]] && !c.accepted:
			return fmt.Errorf("it has missed the tombstone at offset %d, and keeps its key", e.offset)
		}
	}
	return nil
}

// history returns the newest log of the source that the copy fits.
func (c *copyModel) history() (_ []*sourceEntry, all error) {
	for _, log := range slices.Backward(append(slices.Clip(c.of.former), c.of.log)) {
		err := c.compare(log)
		if all = errors.Join(all, err); err == nil {
			return log, nil
		}
	}
	return nil, all
}

// learnCopy applies an OpSource, OpImport or OpImported.
func (c *mirrorCheck) learnCopy(g *groupModel, p *vsr.Prepare) (err error) {
	switch {
	case g.copy.ended || p.Offset != g.next:
		c.fail("M5", "op %d of group %d continues offset %d, but the copy has ended or is at %d", p.Op, g.id, p.Offset, g.next)
	case p.Operation == partition.OpSource:
		err = c.learnStart(g, p)
	case p.Operation == partition.OpImported:
		err = c.learnEnd(g, p)
	default:
		err = c.learnRecords(g, p)
	}
	g.next = g.copy.end()
	g.copy.ends = append(g.copy.ends, copyEnd{p.Op, g.next})
	return err
}

func (c *mirrorCheck) learnStart(g *groupModel, p *vsr.Prepare) error {
	op, err := partition.DecodeImport(p.Operation, p.Body, 0)
	if err != nil {
		return err
	}
	s, thinned := op.Source()
	if thinned > 0 {
		g.copy.thinnings = append(g.copy.thinnings, copyEnd{p.Op, thinned})
	}
	if len(g.copy.records) > 0 || s.Start <= g.next {
		return nil
	}
	if s.Start > g.copy.of.first {
		c.fail("M1", "the copy of %v starts at offset %d, and the source at %d", g.copy.of, s.Start, g.copy.of.first)
	}
	g.copy.start, g.recordsDeleted = s.Start, true
	g.truncations = append(g.truncations, storedTruncation{p.Op, 0, s.Start})
	return nil
}

func (c *mirrorCheck) learnRecords(g *groupModel, p *vsr.Prepare) error {
	to := g.copy
	for b := range batch.All(slices.Clone(p.Body)) {
		d, err := decodeBatch(b)
		if err != nil {
			return err
		}
		if d.Base != to.end() || d.Time <= g.time || d.end > 1<<20 {
			return fmt.Errorf("the batch from offset %d to %d at time %d does not follow offset %d at time %d", d.Base, d.end, d.Time, to.end(), g.time)
		}
		g.time, to.records = d.Time, append(to.records, make([]*galgo.Message, d.end-d.Base)...)
		for i, m := range d.messages {
			to.records[m.Offset-to.start] = &d.messages[i]
		}
	}
	c.w.logf("group %d has copied %v up to offset %d", g.id, to.of, to.end())
	log, err := to.history()
	if err != nil {
		c.fail("M1, M7", "after op %d, group %d fits no history of %v: %v", p.Op, g.id, to.of, err)
		return nil
	}
	for _, e := range log[g.next:to.end()] {
		switch m := to.recordAt(e.offset); {
		case m != nil:
			c.w.cover.MirrorCopied++
			c.checkPrerequisites(to.of, e)
			g.sends = append(g.sends, storedSend{op: p.Op, base: e.offset, time: m.ServerTimestamp, taken: min(c.w.now, int64(m.ServerTimestamp)-epoch), send: e.message})
		case e.compacted:
			c.w.cover.MirrorHoles++
		case e.isCommitted():
			c.w.cover.MirrorSkipped++
		case e.message != nil:
			c.w.cover.MirrorAborted++
		}
	}
	return nil
}

const roundKnownAfter = 10 * second

func (c *mirrorCheck) learnDeletion(g *groupModel, op vsr.Op, below uint64) {
	if to := g.copy; below > min(to.of.first, to.end()) {
		c.fail("M8", "op %d of group %d deletes below offset %d, but the copy ends at %d, and %v begins at %d", op, g.id, below, to.end(), to.of, to.of.first)
	}
	here, exists := c.view().PartitionOf(uint64(g.id))
	// Only a single node is sure to have seen the round by now.
	knowsRound := len(c.w.nodes) == 1 && g.copy.completeAt > 0 && c.source.now() > g.copy.completeAt+roundKnownAfter
	if exists && knowsRound && below > here.DeletedBelow {
		c.fail("M7", "op %d of group %d begins the copy of %v again, although it was complete", op, g.id, g.copy.of)
	}
	g.copy.first = max(g.copy.first, below)
}

func (c *mirrorCheck) learnEnd(g *groupModel, p *vsr.Prepare) error {
	end, err := partition.DecodeImportEnd(p.Body)
	if err != nil {
		return err
	}
	if !g.copy.closed && c.w.model.exists(g.id) {
		c.fail("M13", "op %d ends the copy in group %d, whose topic still follows", p.Op, g.id)
	}
	if here, exists := c.view().PartitionOf(uint64(g.id)); exists && g.copy.closed && max(g.copy.start, g.lowAt(p.Op)) < min(here.DeletedBelow, g.copy.end()) {
		c.fail("M8", "the copy in group %d ends with records below offset %d, which its source has deleted", g.id, here.DeletedBelow)
	}
	g.copy.ended, g.copy.sourceEnd = true, end.SourceEnd
	c.learnHidden(g, p.Op, end.Aborted)
	return nil
}

// checkSend precedes a send to a partition that is or was a copy.
func (c *mirrorCheck) checkSend(g *groupModel, p *vsr.Prepare) {
	switch to := g.copy; {
	case !c.w.model.exists(g.id):
	case !to.ended || c.w.model.metadata.View().IsMirroredGroup(uint64(g.id)):
		c.fail("M6", "op %d of group %d is a send, but its topic is not open", p.Op, g.id)
	case to.written || g.generation() > 0:
	case to.lost && p.Offset <= max(to.end(), to.sourceEnd), !to.lost && p.Offset != to.end():
		c.fail("M14", "the copy in group %d ends at offset %d, and the first send gets %d; that the source was lost is %t", g.id, to.end(), p.Offset, to.lost)
	}
	g.copy.written = true
}

// checkDropped precedes the deletion of the offsets below one.
func (c *mirrorCheck) checkDropped(g *groupModel, op vsr.Op, below uint64) {
	of, t := g.copy.of, c.topic(g.copy.of.topic.name)
	sends, _ := g.at(op)
	expiry := c.w.model.expiryOf(g)
	for offset := max(g.lowAt(op), of.first, g.copy.deletedBelow); offset < below && c.w.model.exists(g.id); offset++ {
		if !g.has(op, offset) {
			continue
		}
		c.w.model.checkNotPaused(g, op)
		if t != nil && t.Phase != mirrors.Open || expiry == 0 {
			c.fail("M4", "op %d of group %d drops offset %d, but %v begins at %d", op, g.id, offset, of, of.first)
		}
		if s, _ := sendAt(sends, offset); s != nil {
			c.w.model.checkAge(g, op, s, expiry)
		}
	}
	if !g.copy.closed {
		c.w.cover.MirrorDropped++
	}
}

// thinnedAtSource returns the offset below which a copy lacks what its source had thinned, as far as it has got by an op.
func (g *groupModel) thinnedAtSource(op vsr.Op) (below uint64) {
	if g.copy == nil {
		return 0
	}
	for _, t := range g.copy.thinnings {
		if t.op <= op {
			below = max(below, min(t.next, g.copiedAt(op), g.readableEnd(op)))
		}
	}
	return below
}
