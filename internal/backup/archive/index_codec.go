package archive

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"galgo"
	"galgo/internal/partition"
)

// An index object is one block. Its content is a version byte, which is 2 if it has uploads and else 1, and a zstd frame of these unsigned varints:
//
//	time
//	state, clients   each a length and the bytes
//	packs            count; each, ascending: number, random, size
//	partitions       count; each, ascending by group: group, id, generation, first, next, time,
//	  offsets        count; each: kind, key, offset
//	  segments       count; each: base, edition, kind: 0 open, 1 sealed, 2 uploaded, 3 uploaded and lost; from level 7 plus 4 if an upload has a shrinkage,
//	    upload       only for 2 and 3: last offset, bytes, time, indexed, entries, removed, a length, and the upload as in a checkpoint
//	    shrinkage    only with the 4
//	    extents      count; each: the pack's place in the list, position, length, bytes, next,
//	                 and of the last batch: base, length, time, checksum
//	partial          the group of each partial partition, ascending, up to the end or to a 0
//	transactional    only if there are any, or a later list: 0, and for each such partition, ascending, up to the end or to a 0: its group,
//	  aborted        count; each: the distance from the end of the range before, and its length
//	queues           only if there are any, or a later list: 0, and for each partition with queues, ascending: its group, a length, and their state as in a checkpoint
//	current          only in version 2, and if there are any, or a later list: 0, and the group of each partial partition whose state is of the instant, ascending
//	thinned          from level 7, if there are any: 0, and for each thinned partition, ascending: its group, and the offset
const (
	indexVersion        = 1
	indexVersionUploads = 2
	// indexMax limits an index before and after compression, in bytes.
	indexMax = 2<<30 - 1
	// packMax limits a pack, in bytes. One that is almost full may still take a batch of the largest size.
	packMax = 256 << 20
)

// The kinds of segments.
const (
	segmentOpen = iota
	segmentSealed
	segmentUploaded
	segmentLost

	segmentShrunk = 4 // a flag
)

func (s *Segment) kind() (flags uint64) {
	if s.Uploaded != nil && s.Uploaded.Shrinkage > 0 {
		flags = segmentShrunk
	}
	switch {
	case s.Lost:
		return segmentLost | flags
	case s.Uploaded != nil:
		return segmentUploaded | flags
	case s.Sealed:
		return segmentSealed
	}
	return segmentOpen
}

func (x *Index) version() byte {
	for range x.Uploads() {
		return indexVersionUploads
	}
	return indexVersion
}

func (x *Index) encode() []byte {
	var b []byte
	add := func(values ...uint64) {
		for _, v := range values {
			b = binary.AppendUvarint(b, v)
		}
	}
	add(x.Time)
	for _, part := range [][]byte{x.State, x.Clients} {
		add(uint64(len(part)))
		b = append(b, part...)
	}
	packs := x.Packs()
	add(uint64(len(packs)))
	for _, p := range packs {
		add(p.Number, p.Random, p.Size)
	}
	add(uint64(len(x.Partitions)))
	for _, p := range x.Partitions {
		add(p.Group, uint64(p.ID), p.Generation, p.First, p.Next, p.Time, uint64(len(p.Offsets)))
		for _, o := range p.Offsets {
			add(uint64(o.Kind), uint64(o.Key), o.Offset)
		}
		add(uint64(len(p.Segments)))
		for _, s := range p.Segments {
			add(s.Base, s.Edition, s.kind())
			if u := s.Uploaded; u != nil {
				add(u.Last, u.Size, u.Time, u.Indexed, uint64(u.Entries), u.Removed, partition.UploadSize)
				b = u.Upload.Append(b)
			}
			if s.kind()&segmentShrunk != 0 {
				add(s.Uploaded.Shrinkage)
			}
			add(uint64(len(s.Extents)))
			for _, e := range s.Extents {
				pack, _ := slices.BinarySearchFunc(packs, e.Pack, comparePacks)
				add(uint64(pack), e.Position, e.Length, e.Bytes, e.Next, e.Last.Base, e.Last.Length, e.Last.Time, e.Last.Checksum)
			}
		}
	}
	for _, p := range x.Partitions {
		if p.Partial {
			add(p.Group)
		}
	}
	later := x.encodeLaterLists()
	if later != nil || slices.ContainsFunc(x.Partitions, func(p Partition) bool { return p.Transactional || p.hasQueues() }) {
		add(0)
	}
	for _, p := range x.Partitions {
		if p.Transactional {
			add(p.Group, uint64(len(p.Aborted)))
			end := uint64(0)
			for _, r := range p.Aborted {
				add(r.From-end, r.To-r.From)
				end = r.To
			}
		}
	}
	if later != nil || slices.ContainsFunc(x.Partitions, Partition.hasQueues) {
		add(0)
	}
	return append(x.appendQueues(b), later...)
}

// encodeLaterLists returns the lists after that of the queues, or nil if they are empty.
func (x *Index) encodeLaterLists() []byte {
	var current, thinned []byte
	for _, p := range x.Partitions {
		if p.Current {
			current = binary.AppendUvarint(current, p.Group)
		}
		if p.Thinned > 0 {
			thinned = binary.AppendUvarint(binary.AppendUvarint(thinned, p.Group), p.Thinned)
		}
	}
	var b []byte
	if x.version() == indexVersionUploads && (current != nil || thinned != nil) {
		b = append([]byte{0}, current...)
	}
	if thinned != nil {
		b = append(append(b, 0), thinned...)
	}
	return b
}

func (p Partition) hasQueues() bool { return len(p.Queues) > 0 }

func (x *Index) appendQueues(b []byte) []byte {
	for _, p := range x.Partitions {
		if p.hasQueues() {
			b = append(binary.AppendUvarint(binary.AppendUvarint(b, p.Group), uint64(len(p.Queues))), p.Queues...)
		}
	}
	return b
}

// indexDecoder reads varints. After the first error it returns zeros.
type indexDecoder struct {
	rest  []byte
	packs []Pack
	err   error
}

func (d *indexDecoder) check(ok bool, problem string) {
	if !ok && d.err == nil {
		d.rest, d.err = nil, errors.New(problem)
	}
}

func (d *indexDecoder) upTo(limit uint64) uint64 {
	v, n := binary.Uvarint(d.rest)
	d.check(n > 0 && v <= limit, "a number is cut short or out of range")
	if d.err != nil {
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *indexDecoder) u64() uint64 { return d.upTo(math.MaxUint64) }

// count reads the number of the records that follow, which take at least size bytes each.
func (d *indexDecoder) count(size int) int {
	n := d.u64()
	d.check(n <= uint64(len(d.rest)/size), "a list is longer than the index")
	if d.err != nil {
		return 0
	}
	return int(n)
}

func (d *indexDecoder) bytes() []byte {
	n := d.count(1)
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func decodeIndex(b []byte) (*Index, error) {
	d := &indexDecoder{rest: b}
	x := &Index{Time: d.u64(), State: d.bytes(), Clients: d.bytes()}
	for range d.count(3) {
		d.packs = append(d.packs, Pack{Object{d.u64(), d.u64()}, d.upTo(packMax)})
	}
	for i := range d.count(8) {
		p := d.partition()
		d.check(i == 0 || p.Group > x.Partitions[i-1].Group, "the partitions are out of order")
		if d.err != nil {
			return nil, fmt.Errorf("group %d: %w", p.Group, d.err)
		}
		x.Partitions = append(x.Partitions, p)
	}
	for i := range x.Partitions {
		p := &x.Partitions[i]
		if group, n := binary.Uvarint(d.rest); n > 0 && group == p.Group {
			p.Partial, d.rest = true, d.rest[n:]
		}
		if x.Time != 0 && !p.Partial && !p.isComplete() {
			return nil, fmt.Errorf("group %d: its segments have a gap, or do not end where it does", p.Group)
		}
	}
	d.trailer(x, d.transactions)
	d.trailer(x, func(p *Partition) { p.Queues = d.bytes() })
	if x.version() == indexVersionUploads {
		d.trailer(x, func(p *Partition) { p.Current = true })
	}
	d.trailer(x, func(p *Partition) { p.Thinned = d.upTo(p.Next) })
	d.check(len(d.rest) == 0, "bytes follow the last partition")
	return x, d.err
}

// trailer reads an optional list that begins with a 0, and has an entry after the group of some partitions.
func (d *indexDecoder) trailer(x *Index, entry func(*Partition)) {
	if len(d.rest) < 2 || d.rest[0] != 0 {
		return
	}
	d.rest = d.rest[1:]
	for i := range x.Partitions {
		if group, n := binary.Uvarint(d.rest); n > 0 && group == x.Partitions[i].Group {
			d.rest = d.rest[n:]
			entry(&x.Partitions[i])
		}
	}
}

// transactions reads the aborted offsets of a partition.
func (d *indexDecoder) transactions(p *Partition) {
	p.Transactional = true
	end := uint64(0)
	for i := range d.count(2) {
		from := end + d.upTo(p.Next-end)
		to := from + d.upTo(p.Next-from)
		d.check(to > from && (from > end || i == 0), "its aborted offsets are out of order")
		p.Aborted, end = append(p.Aborted, partition.Range{From: from, To: to}), to
	}
}

func (p *Partition) isComplete() bool {
	next := p.First
	for i, s := range p.Segments {
		end, _ := s.End()
		if s.Base > next || s.Base < next && i > 0 || end == s.Base {
			return false
		}
		next = end
	}
	return next == p.Next
}

func (d *indexDecoder) partition() Partition {
	p := Partition{Group: d.u64(), ID: uint32(d.upTo(math.MaxUint32)), Generation: d.u64(), First: d.u64(), Next: d.u64(), Time: d.u64()}
	for range d.count(3) {
		p.Offsets = append(p.Offsets, StoredOffset{galgo.ConsumerKind(d.upTo(math.MaxUint8)), uint32(d.upTo(math.MaxUint32)), d.u64()})
	}
	var next uint64
	for range d.count(4) {
		s := d.segment()
		d.check(s.Base >= next, "its segments overlap")
		next, _ = s.End()
		p.Segments = append(p.Segments, s)
	}
	d.check(max(p.First, next) <= p.Next, "its segments end after it")
	return p
}

func (d *indexDecoder) segment() Segment {
	s := Segment{Base: d.u64(), Edition: d.u64()}
	flagged := d.upTo(segmentLost | segmentShrunk)
	kind := flagged &^ segmentShrunk
	if s.Sealed, s.Lost = kind != segmentOpen, kind == segmentLost; kind >= segmentUploaded {
		info := partition.SegmentInfo{
			Base: s.Base, Edition: s.Edition, Sealed: true,
			Last: d.upTo(math.MaxUint64 - 1), Size: d.u64(), Time: d.u64(), Indexed: d.u64(), Entries: uint32(d.upTo(math.MaxUint32)), Removed: d.u64(),
		}
		info.Upload, _ = partition.DecodeUpload(d.bytes()) // It is zero after an error.
		d.check(info.Upload.Exists() && info.Upload.Base == s.Base && info.Last >= s.Base, "an upload is not valid")
		if flagged != kind {
			info.Shrinkage = d.u64()
		}
		s.Uploaded = &info
	}
	d.check(s.kind() == flagged, "a segment has the flag of a shrinkage, and none")
	next := s.Base
	for range d.count(9) {
		s.Extents = append(s.Extents, d.extent(next))
		next = s.Extents[len(s.Extents)-1].Next
	}
	d.check(s.Lost || s.InUpload() == (len(s.Extents) == 0), "a segment is empty, or has both an upload and extents")
	return s
}

func (d *indexDecoder) extent(first uint64) Extent {
	pack := d.u64()
	d.check(pack < uint64(len(d.packs)), "an extent has no pack")
	if d.err != nil {
		return Extent{}
	}
	e := Extent{d.packs[pack], d.upTo(packMax), d.upTo(packMax), d.upTo(packMax), first, d.u64(), BatchID{d.u64(), d.u64(), d.u64(), d.u64()}}
	d.check(e.Position+e.Length <= e.Pack.Size && e.Last.Length <= e.Bytes && e.Bytes < e.Length, "an extent does not fit its pack")
	d.check(first <= e.Last.Base && e.Last.Base < e.Next, "an extent has no batch")
	return e
}
