package archive

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"galgo/internal/partition"
	"galgo/internal/storage/cipher"
	"galgo/internal/sys/buffer"
)

// uploadsDir has a directory for each group. The objects of an upload in it are <stem>.map and <stem>.<piece>, and the stem
// is <generation>-<base>-<edition>-<sum>.
const uploadsDir = "segments"

// ErrOtherBatches means that the batches for a piece are not those from which its map was computed.
var ErrOtherBatches = errors.New("the batches are not those of the map")

func (s *Series) uploadDir(group uint64) string {
	return s.path(fmt.Sprintf("%s/%d", uploadsDir, group))
}

// uploadStem hides the sum in an encrypted series, because it would confirm a guess of the messages.
func (s *Series) uploadStem(u partition.Upload) string {
	sum := u.Sum[:]
	if s.secret != nil {
		mac := hmac.New(sha256.New, s.secret)
		mac.Write(append([]byte("galgo upload name "), sum...))
		sum = mac.Sum(nil)[:len(u.Sum)]
	}
	return fmt.Sprintf("%d-%020d-%d-%x", u.Generation, u.Base, u.Edition, sum)
}

func (s *Series) mapObject(u partition.Upload) blockCodec {
	return blockCodec{s.key, s.uploadDir(u.Group) + "/" + s.uploadStem(u) + ".map"}
}

func (s *Series) pieceObject(u partition.Upload, n uint32) blockCodec {
	return blockCodec{s.key, fmt.Sprintf("%s/%s.%d", s.uploadDir(u.Group), s.uploadStem(u), n)}
}

// StoredBytes returns the size that the blocks from..to-1 have in their piece.
func (s *Series) StoredBytes(m *Map, from, to int) uint64 {
	return m.Bytes(from, to) + s.blockOverhead()*uint64(to-from)
}

func (s *Series) blockOverhead() uint64 {
	if s.key != nil {
		return blockLengthSize + cipher.Overhead
	}
	return blockLengthSize + blockSumSize
}

// WriteMap stores the map of an upload.
func (s *Series) WriteMap(ctx context.Context, u partition.Upload, m *Map) error {
	codec := s.mapObject(u)
	return s.put(ctx, codec.name, codec.append(nil, m.encode()))
}

// ReadMap returns the map of an upload, which it has verified against the upload's sum.
func (s *Series) ReadMap(ctx context.Context, u partition.Upload) (*Map, error) {
	codec := s.mapObject(u)
	contents, err := s.readObject(ctx, codec, mapMax)
	if err != nil {
		return nil, err
	}
	if len(contents) != 1 || xxh3.Hash128(contents[0]).Bytes() != u.Sum {
		return nil, fmt.Errorf("%s: %w: it is not the map that was uploaded", codec.name, ErrCorrupt)
	}
	m, err := decodeMap(contents[0], u.Base)
	return m, named(codec.name, err)
}

// WritePiece stores piece n. It calls read for the batches of each block in turn, and keeps none of them. It builds the
// object in buffer if that has room. Since the object may be the only copy already, it writes nothing but what the map describes.
func (s *Series) WritePiece(ctx context.Context, u partition.Upload, m *Map, n uint32, buffer []byte, read func(block int) ([]byte, error)) error {
	codec := s.pieceObject(u, n)
	from, to := m.Piece(n)
	object := slices.Grow(buffer[:0], int(s.StoredBytes(m, from, to)))
	for i := from; i < to; i++ {
		batches, err := read(i)
		if err != nil {
			return err
		}
		if object = codec.append(object, batches); !m.Blocks[i].describes(batches) {
			return fmt.Errorf("%s, offset %d: %w", codec.name, m.Blocks[i].First, ErrOtherBatches)
		}
	}
	return s.put(ctx, codec.name, object)
}

func (k Block) describes(batches []byte) bool {
	return uint64(len(batches)) == k.Bytes && xxh3.Hash(batches) == k.Hash
}

// ReadBlocks returns the batches of the blocks from..to-1, which must be of one piece, with one request. It has verified them
// against the map. They share memory with into, if that has room for StoredBytes.
func (s *Series) ReadBlocks(ctx context.Context, u partition.Upload, m *Map, from, to int, into []byte) ([][]byte, error) {
	length := int(s.StoredBytes(m, from, to))
	return s.ReadBlocksInto(ctx, u, m, from, to, buffer.Grow(into[:0], length)[:length])
}

// ReadBlocksInto is ReadBlocks with buffers that each have the exact StoredBytes of the next one or more blocks.
func (s *Series) ReadBlocksInto(ctx context.Context, u partition.Upload, m *Map, from, to int, buffers ...[]byte) (blocks [][]byte, err error) {
	codec := s.pieceObject(u, m.Blocks[from].Piece)
	position := s.StoredBytes(m, int(m.Blocks[from].pieceStart), from)
	err = rereading(func() error {
		blocks, err = nil, s.store.ReadAt(ctx, codec.name, int64(position), buffers...)
		for i, at := 0, position; i < len(buffers) && err == nil; i++ {
			var some [][]byte
			some, err = codec.split(buffers[i], at)
			blocks, at = append(blocks, some...), at+uint64(len(buffers[i]))
		}
		if err == nil && !slices.EqualFunc(m.Blocks[from:to], blocks, Block.describes) {
			return fmt.Errorf("%w: the blocks at byte %d are not those of the map", ErrCorrupt, position)
		}
		return err
	})
	if err != nil {
		return nil, named(codec.name, err)
	}
	return blocks, nil
}

// FindPiece returns an error unless the store can read the last byte of piece n.
func (s *Series) FindPiece(ctx context.Context, u partition.Upload, m *Map, n uint32) error {
	name := s.pieceObject(u, n).name
	from, to := m.Piece(n)
	return named(name, s.store.ReadAt(ctx, name, int64(s.StoredBytes(m, from, to)-1), make([]byte, 1)))
}
