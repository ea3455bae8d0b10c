package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/buffer"
	"galgo/internal/sys/clock"
)

// The tasks of a node have up to piecesMax pieces in memory together, and with little memory up to piecesMin.
const piecesMin, piecesMax = 2, 6

// buffers hands out the memory for pieces.
type buffers struct {
	room *clock.Semaphore
	size uint64 // of a piece, with the headers of its blocks
	pool sync.Pool
}

func newBuffers(c clock.Clock, l partition.UploadLayout, memory uint64) *buffers {
	size := l.PieceSize() + l.PieceSize()/64
	room := max(min(cmp.Or(memory, math.MaxUint64), piecesMax*size), piecesMin*size)
	return &buffers{room: clock.NewSemaphore(c, room), size: size}
}

// turnWait is how long a piece with a very large batch waits for memory, before its task fails and is repeated.
const turnWait = 30 * time.Second

// with calls use with a buffer of n bytes, and counts as much again for each further copy that use makes.
func (b *buffers) with(ctx context.Context, n, copies uint64, use func([]byte) error) error {
	if err := b.room.Acquire(ctx, n*(1+copies)); err != nil {
		return err
	}
	defer b.room.Release(n * (1 + copies))
	if n > b.size || n < b.size/2 {
		memory := buffer.Admit(buffer.Lead, int(n), turnWait).Make()
		if memory == nil {
			return buffer.NoMemory(int(n))
		}
		return use(memory)
	}
	pooled, ok := b.pool.Get().(*[]byte)
	if !ok {
		pooled = new(buffer.Make(int(b.size)))
	}
	defer b.pool.Put(pooled)
	return use(*pooled)
}

// objects are the map and the pieces of an upload, which the store may or may not have.
type objects struct {
	*mover
	series *archive.Series
	upload partition.Upload
	m      *archive.Map
}

// source returns the function that reads the blocks of one piece, for archive.Series.WritePiece.
type source func(ctx context.Context, piece uint32) (read func(block int) ([]byte, error), _ error)

// isDamage reports whether an error says that an object must be written again.
func isDamage(err error) bool {
	return errors.Is(err, objstore.ErrNotFound) || errors.Is(err, archive.ErrCorrupt) || errors.Is(err, objstore.ErrArchived) || errors.Is(err, objstore.ErrTooLarge)
}

// require calls read, whose object this node cannot write again.
func (o objects) require(ctx context.Context, read func() error) error {
	err := o.series.ConfirmAbsence(ctx, read)
	if isDamage(err) {
		return fmt.Errorf("%w, and %w", err, errLost)
	}
	return err
}

// loadMap reads the map, for a segment without a file.
func (o *objects) loadMap(ctx context.Context) error {
	return o.require(ctx, func() (err error) {
		o.m, err = o.series.ReadMap(ctx, o.upload)
		return err
	})
}

// readPiece returns the blocks of a piece, which may share memory with buffer.
func (o objects) readPiece(ctx context.Context, n uint32, buffer []byte) ([][]byte, error) {
	from, to := o.m.Piece(n)
	return o.series.ReadBlocks(ctx, o.upload, o.m, from, to, buffer)
}

// withBuffer calls use with the memory for a piece.
func (o objects) withBuffer(ctx context.Context, n uint32, copies uint64, use func([]byte) error) error {
	from, to := o.m.Piece(n)
	return o.buffers.with(ctx, o.series.StoredBytes(o.m, from, to), copies, use)
}

// retryFailed reads the piece that has failed the last download block by block. So a loss that lasts costs each try one block.
func (o objects) retryFailed(ctx context.Context) error {
	block, failed := o.trust.takeFailedBlock(o.upload)
	if !failed {
		return nil
	}
	n := o.m.Blocks[block].Piece
	return o.withBuffer(ctx, n, 0, func(buffer []byte) error {
		read := func() error {
			_, err := o.series.ReadBlocks(ctx, o.upload, o.m, block, block+1, buffer)
			return err
		}
		for _, end := o.m.Piece(n); block < end; block++ {
			if err := o.require(ctx, read); err != nil {
				o.trust.noteFailedBlock(o.upload, block)
				return err
			}
		}
		return nil
	})
}

// download passes the blocks to visit, in order.
func (o objects) download(ctx context.Context, visit func(batches []byte) error) error {
	err := o.retryFailed(ctx)
	for n := uint32(0); n < o.m.Pieces() && err == nil; n++ {
		if err = o.limiter.Wait(ctx, int(o.m.Bytes(o.m.Piece(n)))); err != nil {
			break
		}
		err = o.withBuffer(ctx, n, 0, func(buffer []byte) error {
			var blocks [][]byte
			err := o.require(ctx, func() (err error) {
				blocks, err = o.readPiece(ctx, n, buffer)
				return err
			})
			if first, _ := o.m.Piece(n); errors.Is(err, errLost) {
				o.trust.noteFailedBlock(o.upload, first)
			}
			for i := 0; i < len(blocks) && err == nil; i++ {
				err = visit(blocks[i])
			}
			return err
		})
	}
	return err
}

// asSource makes the objects the source of others with the same map.
func (o objects) asSource(ctx context.Context, n uint32) (func(int) ([]byte, error), error) {
	var blocks [][]byte
	err := o.require(ctx, func() (err error) {
		blocks, err = o.readPiece(ctx, n, nil)
		return err
	})
	from, _ := o.m.Piece(n)
	return func(i int) ([]byte, error) { return blocks[i-from], nil }, err
}

// find returns an error unless the store has the map, and pieces of full length.
func (o objects) find(ctx context.Context) (err error) {
	if o.m, err = o.series.ReadMap(ctx, o.upload); err != nil {
		return err
	}
	return o.eachPiece(ctx, func(ctx context.Context, n uint32) error { return o.series.FindPiece(ctx, o.upload, o.m, n) })
}

// eachPiece calls f for some pieces at a time. It reads the marker before and after, because a directory that has lost
// its mount also returns what was written to it.
func (o objects) eachPiece(ctx context.Context, f func(context.Context, uint32) error) error {
	if err := o.checkMount(ctx); err != nil {
		return err
	}
	group, inner := clock.NewGroup(ctx, o.Clock, piecesMax/2)
	for n := range o.m.Pieces() {
		group.Go(func() error { return f(inner, n) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return o.checkMount(ctx)
}

func (o objects) checkMount(ctx context.Context) error {
	err := o.series.CheckMarker(ctx)
	if isDamage(err) {
		return fmt.Errorf("%w %v (%v); %s", archive.ErrNoSeries, o.series.ID(), err, archive.MountAdvice)
	}
	return err
}

// complete returns nil once it has read all objects intact. It writes only those that are missing or corrupt. copies is the
// memory that the source needs, in pieces.
func (o objects) complete(ctx context.Context, from source, copies uint64) error {
	return o.eachPiece(ctx, func(ctx context.Context, n uint32) error {
		if n == 0 {
			read := func() error {
				_, err := o.series.ReadMap(ctx, o.upload)
				return err
			}
			if err := o.ensure(ctx, read, func() error { return o.series.WriteMap(ctx, o.upload, o.m) }); err != nil {
				return err
			}
		}
		if err := o.limiter.Wait(ctx, int(o.m.Bytes(o.m.Piece(n)))); err != nil {
			return err
		}
		return o.withBuffer(ctx, n, copies, func(buffer []byte) error { return o.completePiece(ctx, n, buffer, from) })
	})
}

func (o objects) completePiece(ctx context.Context, n uint32, buffer []byte, from source) error {
	read := func() error {
		_, err := o.readPiece(ctx, n, buffer)
		return err
	}
	return o.ensure(ctx, read, func() error {
		blocks, err := from(ctx, n)
		if err != nil {
			return err
		}
		return o.series.WritePiece(ctx, o.upload, o.m, n, buffer, blocks)
	})
}

// ensure writes an object unless it can be read, and then reads it back.
func (o objects) ensure(ctx context.Context, read, write func() error) error {
	if err := read(); !isDamage(err) {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	if err := o.checkMount(ctx); err != nil {
		return err
	}
	if err := read(); err != nil {
		return fmt.Errorf("the store does not return what was written to it: %w", err)
	}
	return nil
}
