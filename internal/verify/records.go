package verify

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
)

// cursor reads the messages of a partition from one directory.
type cursor struct {
	*groupCopy
	reader  *segment.Reader
	record  []byte // the current batch; nil at the end
	at      segment.Location
	started bool // an earlier batch has been compared
}

func (c *cursor) base() uint64 { return batch.Batch(c.record).BaseOffset() }

// step reads the next batch. After an error, record is nil, as at the end.
func (c *cursor) step() {
	if c.record != nil {
		c.started = true
		n := count{uint64(batch.Batch(c.record).Messages()), uint64(len(c.record))}
		c.counted.messages += n.messages
		c.counted.bytes += n.bytes
	}
	var err error
	if c.record, c.at, err = c.reader.Next(); err != nil {
		if errors.Is(err, disk.ErrNotExist) {
			err = fmt.Errorf("%w; the checkpoint lists this file: replace this replica's disk", err)
		}
		c.problem("%v", err)
	}
}

// history identifies the last purge and the last swap of compaction that a copy has applied.
type history struct{ generation, edition uint64 }

func historyOf(m *groupCopy) history {
	h := history{generation: m.Machine.Generation()}
	for _, s := range m.Machine.Store().Manifest().Segments {
		h.edition = max(h.edition, s.Edition)
	}
	return h
}

// compareRecords reads all messages of a partition from all directories in lockstep. Copies that
// have applied different purges or swaps hold different messages, so it compares only copies with the
// same history. It returns the count of the newest.
func (r *run) compareRecords(all []*groupCopy) (counted count) {
	histories := map[history]bool{}
	for _, m := range all {
		histories[historyOf(m)] = true
	}
	older := func(a, b history) int {
		return cmp.Or(cmp.Compare(a.generation, b.generation), cmp.Compare(a.edition, b.edition))
	}
	for _, h := range slices.SortedFunc(maps.Keys(histories), older) {
		var cursors []*cursor
		for _, m := range all {
			if historyOf(m) == h {
				c := &cursor{groupCopy: m, reader: m.Machine.Store().Reader(func(err error) { m.problem("%v", err) })}
				defer c.reader.Close()
				c.step()
				cursors = append(cursors, c)
			}
		}
		counted = r.walk(cursors)
	}
	return counted
}

// walk compares the records of all cursors in the order of their offsets, and counts each
// record once.
func (r *run) walk(cursors []*cursor) (counted count) {
	for r.ctx.Err() == nil {
		live := slices.DeleteFunc(slices.Clone(cursors), func(c *cursor) bool { return c.record == nil })
		if len(live) == 0 {
			break
		}
		lowest := slices.MinFunc(live, func(a, b *cursor) int { return cmp.Compare(a.base(), b.base()) })
		here := slices.DeleteFunc(slices.Clone(live), func(c *cursor) bool { return c.base() != lowest.base() })
		if !r.agree(lowest, live) {
			break
		}
		counted.messages += uint64(batch.Batch(lowest.record).Messages())
		counted.bytes += uint64(len(lowest.record))
		for _, c := range here {
			c.step()
		}
	}
	return counted
}

// agree compares the batch at the lowest offset with the batches that the other cursors have at
// that offset, including their file positions. In directories that a server has written, positions
// can differ only if the checkpoints differ too, which compareStates also reports.
func (r *run) agree(a *cursor, live []*cursor) bool {
	for _, b := range live {
		switch {
		case a == b:
		case b.base() != a.base() && b.started && b.Machine.Store().Tier().IsLocal(a.base()):
			r.problem(a.Group, "at offset %d batches differ: %s has one in %v, but %s continues at offset %d in %v", a.base(), a.name, a.at, b.name, b.base(), b.at)
			return false
		case b.base() != a.base(): // b has already dropped or evicted these messages
		case !bytes.Equal(a.record, b.record):
			n := firstDifference(a.record, b.record)
			r.problem(a.Group, "the batches at offset %d differ from their byte %d on: %s in %v, %s in %v", a.base(), n, a.name, a.at, b.name, b.at)
			return false
		case path.Base(a.at.File) != path.Base(b.at.File) || a.at.Pos != b.at.Pos:
			r.problem(a.Group, "the batch at offset %d is at different file positions: %s has it in %v, %s in %v", a.base(), a.name, a.at, b.name, b.at)
			return false
		}
	}
	return true
}

// firstDifference returns the index of the first byte at which two slices differ.
func firstDifference(a, b []byte) int {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}

// coldBytes returns the size of the segments of which no directory has a file, going by the copy that has applied the most.
func coldBytes(all []*groupCopy) (bytes uint64) {
	if len(all) == 0 {
		return 0
	}
	newest := slices.MaxFunc(all, func(a, b *groupCopy) int { return cmp.Compare(a.Machine.Op(), b.Machine.Op()) }).Machine
	for _, s := range newest.Store().Tier().Sealed() {
		hasFile := func(m *groupCopy) bool {
			own, ok := m.Machine.Store().Tier().At(s.Start(newest.Generation()))
			return ok && own.Residence == segment.Local
		}
		if !slices.ContainsFunc(all, hasFile) {
			bytes += s.Size
		}
	}
	return bytes
}
