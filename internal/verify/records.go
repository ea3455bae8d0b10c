package verify

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"galgo/internal/batch"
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
		n := count{uint64(batch.Batch(c.record).MessageCount()), uint64(len(c.record))}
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

// compareRecords reads all messages of a partition from all directories in lockstep. Copies that
// have applied different purges hold different messages, so it compares only copies of the same
// generation. It returns the count of the newest generation.
func (r *run) compareRecords(all []*groupCopy) (counted count) {
	generations := map[uint64]bool{}
	for _, m := range all {
		generations[m.Machine.Generation()] = true
	}
	for _, generation := range slices.Sorted(maps.Keys(generations)) {
		var cursors []*cursor
		for _, m := range all {
			if m.Machine.Generation() == generation {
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
		counted.messages += uint64(batch.Batch(lowest.record).MessageCount())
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
		case b.base() != a.base() && b.started:
			r.problem(a.Group, "at offset %d batches differ: %s has one in %v, but %s continues at offset %d in %v", a.base(), a.name, a.at, b.name, b.base(), b.at)
			return false
		case b.base() != a.base(): // b has already dropped these messages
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
