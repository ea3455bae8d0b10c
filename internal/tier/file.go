package tier

import (
	"context"
	"errors"
	"sort"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/partition"
	"galgo/internal/sys/buffer"
	"galgo/internal/sys/clock"
)

// replicaTimeout limits the waits for the local replicas.
const replicaTimeout = 30 * time.Second

var errNoFile = errors.New("the replica on this node is behind, or is being repaired")

// file is a segment of a local replica.
type file struct {
	*mover
	segmentID
	state *partition.Export
	i     int // of the segment in state
	// anyFile also reads one that is not Local, for a caller that verifies it against the upload.
	anyFile bool
}

// openFile returns a segment if it has the given size. It need not be sealed, because a backup learns that later than its primary.
func (v *mover) openFile(ctx context.Context, id segmentID, size uint64) (*file, error) {
	states, ok := clock.Await(ctx, v.Clock, v.deadline(), func(done func([]*partition.Export)) { v.Replicas.Current([]uint64{id.group}, done) })
	if !ok || states[0] == nil {
		return nil, errNoFile
	}
	all := states[0].Segments
	i := sort.Search(len(all), func(i int) bool { return all[i].Base >= id.at.Base })
	if i == len(all) || all[i].Start(states[0].Generation) != id.at || all[i].Size != size {
		return nil, errNoFile
	}
	return &file{mover: v, segmentID: id, state: states[0], i: i}, nil
}

func (f *file) size() uint64 { return f.state.Segments[f.i].Size }

// read visits the batches from a position, at which an offset begins, up to another. It starts the repair of a corrupt one.
func (f *file) read(ctx context.Context, from, offset, until uint64, visit func(batch.Batch)) error {
	var unpaid uint64
	read := f.state.Read
	if f.anyFile {
		read = f.state.ReadAnyFile
	}
	err := read(f.i, from, offset, until, func(b batch.Batch) error {
		visit(b)
		if unpaid += uint64(len(b)); unpaid >= archive.BlockSize {
			f.useDisk(ctx, unpaid)
			unpaid = 0
		}
		return context.Cause(ctx)
	})
	f.useDisk(ctx, unpaid)
	if corrupt, ok := errors.AsType[*partition.CorruptionError](err); ok {
		at := f.at
		at.Pos, at.Offset = corrupt.Pos, 0
		f.Replicas.Repair(f.group, at)
	}
	return err
}

// computeMap also passes each batch to visit, unless that is nil.
func (f *file) computeMap(ctx context.Context, l partition.UploadLayout, visit func(batch.Batch)) (*archive.Map, error) {
	builder := archive.NewMapBuilder(l)
	err := f.read(ctx, 0, f.at.Base, f.size(), func(b batch.Batch) {
		if builder.Add(b); visit != nil {
			visit(b)
		}
	})
	if err != nil {
		return nil, err
	}
	return builder.Finish(), nil
}

// mapOf computes the map of an upload, or fails with archive.ErrOtherBatches.
func (f *file) mapOf(ctx context.Context, u partition.Upload) (*archive.Map, error) {
	m, err := f.computeMap(ctx, u.Layout, nil)
	if err == nil && m.Sum() != u.Sum {
		return nil, archive.ErrOtherBatches
	}
	return m, err
}

// describe returns the upload that the file would be in a series, and its map.
func (f *file) describe(ctx context.Context, series archive.SeriesID) (partition.Upload, *archive.Map, error) {
	u := f.named(partition.Upload{Newest: compression.NoTime, Layout: f.Layout}, series)
	var expander compression.Expander
	m, err := f.computeMap(ctx, u.Layout, func(b batch.Batch) { u.Newest = max(u.Newest, expander.NewestTime(b)) })
	if err == nil {
		u.Sum, u.Pieces = m.Sum(), m.Pieces()
	}
	return u, m, err
}

// named returns an upload with the name that the segment has in a series.
func (id segmentID) named(u partition.Upload, series archive.SeriesID) partition.Upload {
	u.Series, u.Group, u.Generation, u.Base, u.Edition = uint64(series), id.group, id.at.Generation, id.at.Base, id.at.Edition
	return u
}

// asSource makes the file the source of the objects with a map.
func (f *file) asSource(m *archive.Map) source {
	return func(ctx context.Context, _ uint32) (func(int) ([]byte, error), error) {
		var batches []byte
		return func(i int) ([]byte, error) {
			k := m.Blocks[i]
			if batches = batches[:0]; uint64(cap(batches)) < k.Bytes {
				batches = buffer.Make(int(max(k.Bytes, m.Layout.BlockSize())))[:0]
			}
			err := f.read(ctx, k.Position, k.First, k.Position+k.Bytes, func(b batch.Batch) { batches = append(batches, b...) })
			return batches, err
		}, nil
	}
}

// contest has the replicas vote on all batches of the segment.
func (f *file) contest() { f.Replicas.Contest(f.group, f.at, f.size()) }
