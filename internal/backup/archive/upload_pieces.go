package archive

import (
	"context"
	"fmt"

	"galgo/internal/partition"
)

// Piece is a piece of an upload, for those who read backups. Its Extent has no pack.
type Piece struct {
	Extent
	series *Series
	upload partition.Upload
	m      *Map
	n      uint32
}

// Pieces reads the map of an uploaded segment, which may be in any series of the store.
func (s *Series) Pieces(ctx context.Context, segment *partition.SegmentInfo) (pieces []Piece, _ error) {
	u := segment.Upload
	series, err := s.Sibling(ctx, SeriesID(u.Series))
	if err != nil {
		return nil, err
	}
	m, err := series.ReadMap(ctx, u)
	if err != nil {
		return nil, err
	}
	if n := len(m.Blocks); m.Blocks[n-1].Next != segment.Last+1 || m.Bytes(0, n) != segment.Size || m.Pieces() != u.Pieces {
		return nil, fmt.Errorf("%s: %w: it is not the map of the segment in the index", series.mapObject(u).name, ErrCorrupt)
	}
	for n := range m.Pieces() {
		from, to := m.Piece(n)
		e := Extent{Length: series.StoredBytes(m, from, to), Bytes: m.Bytes(from, to), First: m.Blocks[from].First, Next: m.Blocks[to-1].Next, Last: m.Blocks[to-1].Last}
		pieces = append(pieces, Piece{e, series, u, m, n})
	}
	return pieces, nil
}

// Read is Series.ReadExtent for a piece of a segment of p.
func (k *Piece) Read(ctx context.Context, p *Partition) ([][]byte, error) {
	blocks, err := k.blocks(ctx)
	if err == nil {
		err = k.check(p.ID, blocks)
	}
	if err != nil {
		return nil, named(k.series.pieceObject(k.upload, k.n).name, err)
	}
	return blocks, nil
}

// ReadUpload verifies the blocks of an uploaded segment against its map.
func (s *Series) ReadUpload(ctx context.Context, segment *partition.SegmentInfo) error {
	pieces, err := s.Pieces(ctx, segment)
	for i := 0; err == nil && i < len(pieces); i++ {
		_, err = pieces[i].blocks(ctx)
	}
	return err
}

func (k *Piece) blocks(ctx context.Context) ([][]byte, error) {
	from, to := k.m.Piece(k.n)
	turn, err := admit(k.Length)
	if err != nil {
		return nil, err
	}
	return k.series.ReadBlocks(ctx, k.upload, k.m, from, to, turn.Make())
}
