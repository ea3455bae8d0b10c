package archive

import (
	"context"
	"fmt"
	"time"

	"galgo/internal/message/batch"
	"galgo/internal/sys/buffer"
)

// ReadIndex reads an index. See Manifest.IndexObject.
func (s *Series) ReadIndex(ctx context.Context, o Object) (*Index, error) {
	codec := s.blocks(Indexes, o)
	contents, err := s.readObject(ctx, codec, indexMax)
	if err != nil {
		return nil, err
	}
	if len(contents) != 1 || len(contents[0]) == 0 {
		return nil, fmt.Errorf("%s: %w: it has %d blocks, want one that is not empty", codec.name, ErrCorrupt, len(contents))
	}
	if version := contents[0][0]; version < indexVersion || version > indexVersionUploads {
		return nil, fmt.Errorf("%s: %w: version %d, this release reads up to %d; use the release that wrote it", codec.name, ErrFormat, version, indexVersionUploads)
	}
	var x *Index
	plain, err := expandIndex(contents[0][1:])
	if err == nil {
		x, err = decodeIndex(plain)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %v", codec.name, ErrCorrupt, err)
	}
	return x, nil
}

// readObject returns the contents of the blocks of a whole object.
func (s *Series) readObject(ctx context.Context, codec blockCodec, limit int64) (contents [][]byte, err error) {
	_, err = s.getObject(ctx, codec.name, limit, func(object []byte) (err error) {
		contents, err = codec.split(object, 0)
		return err
	})
	return contents, err
}

// getObject returns an object once it has passed verify.
func (s *Series) getObject(ctx context.Context, name string, limit int64, verify func([]byte) error) (object []byte, err error) {
	err = rereading(func() error {
		object, err = s.store.Get(ctx, name, limit)
		switch {
		case err != nil:
			return err
		case len(object) == 0:
			return fmt.Errorf("%w: it is empty", ErrCorrupt)
		}
		return verify(object)
	})
	return object, named(name, err)
}

// turnWait is how long a read waits for memory, before it fails with buffer.ErrNoMemory.
const turnWait = 5 * time.Second

// admit returns the turn for a read of batches. It is one of buffer.Lead, because a restore keeps them until other nodes have them.
func admit(size uint64) (*buffer.Turn, error) {
	turn := buffer.Admit(buffer.Lead, int(size), turnWait)
	if turn == nil {
		return nil, buffer.NoMemory(int(size))
	}
	return turn, nil
}

// ReadPack verifies the blocks of a pack with one request.
func (s *Series) ReadPack(ctx context.Context, p Pack) error {
	turn, err := admit(p.Size)
	if err != nil {
		return err
	}
	defer turn.Bind(nil) // The next turn still needs the room that the garbage takes.
	_, err = s.readObject(ctx, s.blocks(Packs, p.Object), packMax)
	return err
}

// ReadExtent returns the blocks of an extent of p. Each holds whole batches, back to back: about BlockSize bytes, or one
// larger batch alone. Blocks and batches have been verified, and the caller owns the memory.
func (s *Series) ReadExtent(ctx context.Context, p *Partition, e *Extent) (blocks [][]byte, err error) {
	codec := s.blocks(Packs, e.Pack.Object)
	turn, err := admit(e.Length)
	if err != nil {
		return nil, err
	}
	b := turn.Make()
	err = rereading(func() error {
		if err = s.store.ReadAt(ctx, codec.name, int64(e.Position), b); err == nil {
			blocks, err = codec.split(b, e.Position)
		}
		return err
	})
	if err == nil {
		err = e.check(p.ID, blocks)
	}
	if err != nil {
		return nil, named(codec.name, err)
	}
	return blocks, nil
}

// check returns an error unless the blocks hold exactly the valid batches that the extent describes.
func (e *Extent) check(partition uint32, blocks [][]byte) error {
	found := Extent{Pack: e.Pack, Position: e.Position, Length: e.Length, First: e.First, Next: e.First}
	for _, rest := range blocks {
		for len(rest) > 0 {
			b, after, err := batch.Split(rest)
			if err == nil {
				err = b.ValidateStored()
			}
			if err != nil {
				return fmt.Errorf("%w: the batch at offset %d: %v", ErrCorrupt, found.Next, err)
			}
			if b.PartitionID() != uint64(partition) || b.BaseOffset() != found.Next || b.BaseTimestamp() <= found.Last.Time {
				return fmt.Errorf("%w: a batch of partition %d at offset %d does not continue partition %d at offset %d", ErrCorrupt, b.PartitionID(), b.BaseOffset(), partition, found.Next)
			}
			found.add(b)
			rest = after
		}
	}
	if found != *e {
		return fmt.Errorf("%w: the batches at byte %d cover the offsets %d to %d, and are not those of the index", ErrCorrupt, e.Position, found.First, found.Next-1)
	}
	return nil
}

func (e *Extent) add(b batch.Batch) {
	e.Bytes, e.Next, e.Last = e.Bytes+uint64(len(b)), b.BaseOffset()+uint64(b.MessageCount()), IDOf(b)
}

// IDOf returns the identity of a stored batch.
func IDOf(b batch.Batch) BatchID {
	return BatchID{Base: b.BaseOffset(), Length: b.Length(), Time: b.BaseTimestamp(), Checksum: b.Checksum()}
}
