package backup

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/sys/buffer"
	"galgo/internal/sys/clock"
)

// defaultPackSize is the size in bytes at which a pack is full.
const defaultPackSize = 16 << 20

// limiter is a clock.Limiter, a pacer, or either of them within the budget of the node.
type limiter interface {
	Wait(ctx context.Context, bytes int) error
}

// packer turns the batches of segments into packs, and uploads those while it reads on.
type packer struct {
	series   *archive.Series
	stored   map[archive.Pack]bool
	flawed   map[archive.Pack]bool
	size     int
	name     func() archive.Object // of a new pack
	limiter  limiter
	comparer *comparer
	progress func(bytes uint64)

	uploads *clock.Group
	open    *archive.PackWriter
	block   []byte
	packs   map[archive.Object]archive.Pack // those that have been closed

	mu   sync.Mutex
	free [][]byte // the buffers of finished uploads
}

// add uploads what a segment lacks. After an error the segment has the extents before the batch that cannot be read.
func (p *packer) add(ctx context.Context, s *segmentPlan) error {
	extents, err := p.addRanges(ctx, s, s.ranges)
	if err != nil && ctx.Err() == nil {
		// The store may still have that batch, in an extent that was to be uploaded again only to save space.
		required, _ := s.divide(s.segment.Extents, func(pack archive.Pack) bool { return p.stored[pack] })
		if !slices.Equal(required, s.ranges) {
			extents, err = p.addRanges(ctx, s, required)
		}
	}
	s.segment.Extents = extents
	return err
}

func (p *packer) addRanges(ctx context.Context, s *segmentPlan, ranges []segmentRange) (extents []archive.Extent, _ error) {
	for _, r := range ranges {
		if r.extent != nil {
			extents = p.takeOver(ctx, s, extents, r.extent)
			continue
		}
		added, err := p.addRange(ctx, s, r)
		if extents = append(extents, added...); err != nil {
			return extents, err
		}
	}
	return extents, nil
}

// takeOver appends an extent of the base. It moves one out of a flawed pack if it can, because no copy of the backups takes that.
func (p *packer) takeOver(ctx context.Context, s *segmentPlan, extents []archive.Extent, e *archive.Extent) []archive.Extent {
	if !p.flawed[e.Pack] {
		return append(extents, *e)
	}
	blocks, err := p.series.ReadExtent(ctx, &archive.Partition{ID: s.id}, e)
	if err != nil {
		return append(extents, *e)
	}
	for _, block := range blocks {
		extents = p.addBlock(ctx, extents, block)
	}
	return extents
}

func (p *packer) addRange(ctx context.Context, s *segmentPlan, r segmentRange) (extents []archive.Extent, err error) {
	pos := r.from
	write := func(block []byte) error {
		if len(block) == 0 {
			return nil
		}
		p.comparer.add(ctx, s, pos, block)
		extents, pos = p.addBlock(ctx, extents, block), pos+uint64(len(block))
		defer p.progress(uint64(len(block)))
		return p.limiter.Wait(ctx, len(block))
	}
	p.block = p.block[:0]
	err = s.state.Read(s.i, r.from, r.offset, r.until, func(b batch.Batch) error {
		limit := min(archive.BlockSize, p.size)
		if len(p.block)+len(b) > limit {
			if err := write(p.block); err != nil {
				return err
			}
			p.block = p.block[:0]
		}
		if len(p.block) == 0 && len(b) > limit/2 {
			return write(b) // It fills a block well enough, so it need not be copied.
		}
		p.block = append(p.block, b...)
		return nil
	})
	if ctx.Err() == nil { // The batches before a corrupt one are sound.
		err = cmp.Or(write(p.block), err)
	}
	return extents, cmp.Or(err, context.Cause(ctx))
}

// addBlock appends a block to the open pack, and to the last of the extents if it continues that.
func (p *packer) addBlock(ctx context.Context, extents []archive.Extent, block []byte) []archive.Extent {
	if p.open == nil {
		p.open = p.series.NewPack(p.name(), p.buffer())
	}
	var last *archive.Extent
	if len(extents) > 0 {
		last = &extents[len(extents)-1]
	}
	if e, isNew := p.open.Append(last, block); isNew {
		extents = append(extents, e)
	} else {
		*last = e
	}
	oversize := buffer.IsOversize(len(block)) // The pack then has the turn, for which the next such block waits.
	if oversize || p.open.Pack().Size >= uint64(p.size) {
		p.closePack(ctx, !oversize)
	}
	return extents
}

// buffer returns memory for a pack. The first one grows with its content, because most backups are small.
func (p *packer) buffer() (b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.free); n > 0 {
		b, p.free = p.free[n-1], p.free[:n-1]
	} else if len(p.packs) > 0 {
		b = make([]byte, 0, p.size+p.size/8)
	}
	return b
}

// closePack starts the upload of the open pack. An upload that fails ends ctx.
func (p *packer) closePack(ctx context.Context, reuse bool) {
	w := p.open
	p.open, p.packs[w.Pack().Object] = nil, w.Pack()
	p.uploads.Go(func() error {
		err := p.series.WritePack(ctx, w)
		p.mu.Lock()
		defer p.mu.Unlock()
		if reuse {
			p.free = append(p.free, w.Buffer())
		}
		return err
	})
}

// finish waits until the store has all packs, and completes the extents of an index with their sizes. It takes the
// segments that have neither an extent nor an upload out of the index.
func (p *packer) finish(ctx context.Context, x *archive.Index) error {
	if p.open != nil && ctx.Err() == nil {
		p.closePack(ctx, false)
	}
	ended := context.Cause(ctx)
	if err := cmp.Or(p.uploads.Wait(), ended); err != nil {
		return err
	}
	for e := range x.Extents() {
		if pack, ok := p.packs[e.Pack.Object]; ok {
			e.Pack = pack
		}
	}
	for i := range x.Partitions {
		part := &x.Partitions[i]
		part.Segments = slices.DeleteFunc(part.Segments, func(s archive.Segment) bool { return len(s.Extents) == 0 && s.Uploaded == nil })
	}
	return nil
}
