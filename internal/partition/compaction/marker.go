package compaction

import (
	"errors"
	"slices"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/partition"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
)

// Formats are those that an earlier release cannot read.
type Formats struct {
	Times        bool // a block has the highest time of its messages
	RecordBlocks bool
}

// Config holds the resources of a pass.
type Config struct {
	Memory int            // bytes for the hashes of keys
	Salt   [saltSize]byte // of the hashes; unguessable
	Disk   disk.Disk
	Spill  string // name of the temporary file for the hashes that exceed Memory; if empty, they cause ErrNeedsSpill
	// CheckSpace returns an error unless the disk has room for this many more bytes.
	CheckSpace func(bytes uint64) error
	// Formats says what the level of the cluster allows in new segments.
	Formats Formats
	// Reproducible is that of compression.Limits.
	Reproducible bool
}

// ErrNeedsSpill means that a pass has more keys than its memory takes, and no temporary file.
var ErrNeedsSpill = errors.New("the keys do not fit into memory")

// Marker finds the obsolete messages of a pass.
//
// It reads the dirty segments first, and keeps the newest message of each key in a table. The clean segments have each
// key once at most, so their messages only have to be looked up. If the table overflows, all keys go to a spill instead,
// and are compared part by part at the end.
type Marker struct {
	cfg      Config
	work     partition.Cleaning
	inputs   []input
	obsolete bitmap

	reader reader
	hasher hasher
	table  keyTable
	spill  *spill // nil unless the table has overflowed

	// These are only for partitions with queues.
	pins                pinWindow
	pinned, superseding bitmap // see keyTable
	keptKeys            keyFilter
	keptAborted         []segment.Range

	// Tombstones is partition.Cleaned.Tombstones. Keyless counts the messages without a key that no pass has seen before.
	Tombstones bool
	Keyless    uint64
}

// NewMarker returns the marker of a pass. It does no I/O.
func NewMarker(work partition.Cleaning, cfg Config) *Marker {
	m := &Marker{cfg: cfg, work: work, reader: reader{generation: work.Generation}, hasher: hasher{cfg.Salt[:]}, table: newKeyTable(cfg.Memory)}
	number := uint32(0)
	for _, s := range work.Segments {
		m.inputs = append(m.inputs, input{s, number, number + uint32(s.Messages())})
		number += uint32(s.Messages())
	}
	m.obsolete = newBitmap(number)
	order := slices.Concat(m.inputs[work.Clean:], m.inputs[:work.Clean])
	m.pins.pins = work.Pins
	switch {
	case work.KeepsKeys:
		order, m.keptKeys = slices.Clone(m.inputs), newKeyFilter(&work, cfg.Memory)
	case work.Kind == partition.Reviews:
		m.pinned, m.superseding = newBitmap(number), newBitmap(number)
		m.table.superseding = m.superseding
	case work.Pins != nil: // What was spared goes in a review, which restarts the retention of its tombstone.
		m.pinned, m.table.clean = newBitmap(number), m.inputs[work.Clean].first
	}
	m.reader.start(slices.DeleteFunc(order, func(in input) bool {
		return work.Kind == partition.RemovesAborted && len(work.Aborted.Within(in.Base, in.Last+1)) == 0
	}))
	return m
}

// Next returns the position from which Read reads, or false if all segments are read. It passes over the segments below
// the offset low, which retention has dropped.
func (m *Marker) Next(low uint64) (segment.Position, bool) {
	for len(m.reader.left) > 0 && m.reader.left[0].Last < low {
		m.reader.start(m.reader.left[1:])
	}
	return m.reader.at, len(m.reader.left) > 0
}

// Read reads some messages from the segment that Next has returned.
func (m *Marker) Read(from Source) error {
	dirty := m.work.Clean < len(m.inputs) && m.reader.at.Base >= m.inputs[m.work.Clean].Base
	return m.reader.step(from, func(stored batch.Batch, number uint32) error {
		aborted := m.isAborted(stored)
		if aborted && (m.pins.hasAnyOf(stored) || m.work.Kind == partition.Thins && !dirty) {
			m.Leave(stored.BaseOffset(), stored.BaseOffset()+1)
			return nil
		}
		for i := uint32(0); aborted && i < stored.Messages(); i++ {
			m.obsolete.add(number + i)
		}
		if aborted || m.work.Kind == partition.RemovesAborted { // An aborted message must not replace the committed one of its key.
			return nil
		}
		messages, err := m.reader.unpack(stored)
		if err != nil {
			return err
		}
		return messages.EachKey(func(f compression.Keyed, i uint32) error { return m.add(f, number+i, dirty) })
	})
}

func (m *Marker) isAborted(stored batch.Batch) bool {
	if stored.IsBlock() { // Only the promotion of a copy aborts one.
		return stored.Messages() > 0 && m.work.Aborted.Skip(stored.BaseOffset()) >= stored.BaseOffset()+uint64(stored.MessageCount())
	}
	return m.work.Aborted.Has(stored.BaseOffset())
}

func (m *Marker) add(f compression.Keyed, number uint32, dirty bool) error {
	offset := f.Offset
	if m.work.Kind == partition.Thins {
		m.thin(f.Key, offset, number, dirty)
		return nil
	}
	if m.pins.has(offset) {
		m.pinned.add(number)
	}
	if offset < m.work.DeletedBelow && offset != m.work.Newest {
		m.obsolete.add(number)
		return nil
	}
	if f.Key == nil {
		if dirty && m.work.Kind != partition.Reviews {
			m.Keyless++
		}
		return nil
	}
	if f.IsTombstone {
		if offset < m.work.TombstonesBelow && offset != m.work.Newest {
			m.obsolete.add(number)
		}
		m.Tombstones = m.Tombstones || dirty && !(m.work.Kind == partition.Reviews && m.obsolete.has(number))
	}
	h := m.hasher.sum(f.Key)
	if !dirty && m.spill == nil {
		if m.table.find(h).next != 0 {
			m.obsolete.add(number)
		}
		return nil
	}
	if m.table.put(entry{h.slot, h.part, number + 1}, m.obsolete); !m.table.full() {
		return nil
	}
	return m.spillTable()
}

func (m *Marker) spillTable() (err error) {
	if m.cfg.Spill == "" {
		return ErrNeedsSpill
	}
	messages := m.inputs[len(m.inputs)-1].end
	if m.spill == nil {
		if err := m.cfg.CheckSpace(uint64(messages) * entrySize); err != nil {
			return err
		}
		if m.spill, err = newSpill(m.cfg.Disk, m.cfg.Spill, messages, &m.table); err != nil {
			m.spill = nil
			return err
		}
	}
	if err := m.cfg.CheckSpace(uint64(m.table.used) * entrySize); err != nil {
		return err
	}
	return m.spill.take(&m.table)
}

// Merge follows the last Read. It compares one part of the spilled keys, and reports whether the marks are complete.
func (m *Marker) Merge() (complete bool, err error) {
	if m.spill == nil || len(m.spill.parts) == 0 {
		m.spare()
		return true, m.Close()
	}
	if m.table.used > 0 {
		return false, m.spillTable()
	}
	return false, m.spill.mergeNext(&m.table, m.obsolete)
}

// Close frees the table and the buffers, and removes the spill. The marks stay.
func (m *Marker) Close() error {
	s := m.spill
	m.reader.space = nil
	if m.table, m.spill = (keyTable{}), nil; s == nil {
		return nil
	}
	return errors.Join(s.file.Close(), RemoveSpill(m.cfg.Disk, m.cfg.Spill))
}

// Bytes returns the stored bytes that were read.
func (m *Marker) Bytes() uint64 { return m.reader.bytes }

// Obsolete returns the number of messages that are marked.
func (m *Marker) Obsolete() uint64 { return uint64(m.obsolete.count(0, uint32(m.work.Messages()))) }
