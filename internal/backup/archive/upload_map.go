package archive

import (
	"fmt"
	"sort"

	"github.com/zeebo/xxh3"

	"galgo/internal/message/batch"
	"galgo/internal/partition"
)

// The map of an upload is one block. Its content is a version byte, 1, the shifts of block and piece as a byte each, and
// this for each block of the pieces:
//
//	off  size  field
//	  0     8  bytes  of its batches
//	  8     8  next   the offset after them
//	 16     8  hash   XXH3-64 of them
//	 24    32  of the last batch: base, length, time, checksum
//
// A batch begins a new block unless it fits into the block size, and a block a new piece unless it fits into the piece size.
const (
	mapVersion    = 1
	mapHeaderSize = 3
	mapEntrySize  = 56
	mapMax        = 64 << 20
	// blockMax is the size of the largest batch, which has a block and a piece of its own.
	blockMax = 64 << 20
)

// DefaultLayout has blocks of 1 MiB, and pieces of 16 MiB.
var DefaultLayout = partition.UploadLayout{BlockShift: 20, PieceShift: 24}

// Map describes the blocks of an upload. It follows from the batches and the layout alone, so it is equal for all replicas
// and series.
type Map struct {
	Layout partition.UploadLayout
	Blocks []Block
}

// Block describes consecutive batches of an uploaded segment.
type Block struct {
	Position, Bytes uint64 // in the segment
	First, Next     uint64 // the batches cover the offsets from First up to, but not including, Next
	Hash            uint64
	Last            BatchID
	Piece           uint32
	pieceStart      uint32 // the index of the first block of that piece
}

// add appends a block, and derives its place from the one before it.
func (m *Map) add(b Block) {
	if n := len(m.Blocks); n > 0 {
		before := &m.Blocks[n-1]
		b.Position, b.First, b.Piece, b.pieceStart = before.Position+before.Bytes, before.Next, before.Piece, before.pieceStart
		if b.Position+b.Bytes-m.Blocks[b.pieceStart].Position > m.Layout.PieceSize() {
			b.Piece, b.pieceStart = b.Piece+1, uint32(n)
		}
	}
	m.Blocks = append(m.Blocks, b)
}

// Pieces returns the number of pieces.
func (m *Map) Pieces() uint32 { return m.Blocks[len(m.Blocks)-1].Piece + 1 }

// Piece returns the indexes of the first block of a piece, and of the first one after it.
func (m *Map) Piece(n uint32) (from, to int) {
	start := func(n uint32) int {
		return sort.Search(len(m.Blocks), func(i int) bool { return m.Blocks[i].Piece >= n })
	}
	return start(n), start(n + 1)
}

// Bytes returns the size of the batches in the blocks from..to-1.
func (m *Map) Bytes(from, to int) uint64 {
	if from == to {
		return 0
	}
	return m.Blocks[to-1].Position + m.Blocks[to-1].Bytes - m.Blocks[from].Position
}

// Sum returns the hash that an Upload records.
func (m *Map) Sum() [16]byte { return xxh3.Hash128(m.encode()).Bytes() }

func (m *Map) encode() []byte {
	b := append(make([]byte, 0, mapHeaderSize+mapEntrySize*len(m.Blocks)), mapVersion, m.Layout.BlockShift, m.Layout.PieceShift)
	for _, k := range m.Blocks {
		for _, v := range [...]uint64{k.Bytes, k.Next, k.Hash, k.Last.Base, k.Last.Length, k.Last.Time, k.Last.Checksum} {
			b = le.AppendUint64(b, v)
		}
	}
	return b
}

// decodeMap reads the map of a segment that begins at the offset base.
func decodeMap(b []byte, base uint64) (*Map, error) {
	if len(b) > 0 && b[0] != mapVersion {
		return nil, fmt.Errorf("%w: version %d, this release reads %d; use the release that wrote it", ErrFormat, b[0], mapVersion)
	}
	if len(b) <= mapHeaderSize || (len(b)-mapHeaderSize)%mapEntrySize != 0 {
		return nil, fmt.Errorf("%w: no map has %d bytes", ErrCorrupt, len(b))
	}
	m := &Map{partition.UploadLayout{BlockShift: b[1], PieceShift: b[2]}, make([]Block, 0, len(b)/mapEntrySize)}
	for b = b[mapHeaderSize:]; len(b) > 0; b = b[mapEntrySize:] {
		at := func(off int) uint64 { return le.Uint64(b[off:]) }
		k := Block{Bytes: at(0), First: base, Next: at(8), Hash: at(16), Last: BatchID{at(24), at(32), at(40), at(48)}}
		if !m.Layout.Valid() || k.Bytes < batch.HeaderSize || k.Bytes > blockMax || k.Next <= k.First {
			return nil, fmt.Errorf("%w: block %d of the map is not valid", ErrCorrupt, len(m.Blocks))
		}
		m.add(k)
		base = k.Next
	}
	return m, nil
}

// MapBuilder computes the map of a segment from its batches.
type MapBuilder struct {
	m    Map
	open Block
	hash *xxh3.Hasher
}

// NewMapBuilder returns a builder without batches.
func NewMapBuilder(l partition.UploadLayout) *MapBuilder {
	return &MapBuilder{m: Map{Layout: l}, hash: xxh3.New()}
}

// Add takes the next batch, which must be valid.
func (k *MapBuilder) Add(b batch.Batch) {
	if k.open.Bytes > 0 && k.open.Bytes+uint64(len(b)) > k.m.Layout.BlockSize() {
		k.endBlock()
	}
	if k.open.Bytes == 0 {
		k.open.First = b.BaseOffset()
	}
	_, _ = k.hash.Write(b) // It never fails.
	k.open.Bytes, k.open.Next, k.open.Last = k.open.Bytes+uint64(len(b)), b.BaseOffset()+uint64(b.MessageCount()), IDOf(b)
}

func (k *MapBuilder) endBlock() {
	k.open.Hash = k.hash.Sum64()
	k.m.add(k.open)
	k.open = Block{}
	k.hash.Reset()
}

// Finish returns the map. It is called once, after at least one batch.
func (k *MapBuilder) Finish() *Map {
	k.endBlock()
	return &k.m
}
