package archive

import (
	"context"
	"fmt"

	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// Copy copies the objects of a backup that another store lacks, and returns the bytes of the packs among them. It verifies
// what it reads. The manifest goes last, so an interrupted copy is no backup, and running it again continues it.
func (s *Series) Copy(ctx context.Context, c clock.Clock, m *Manifest, to objstore.Store, progress Progress) (copied uint64, err error) {
	x, err := s.ReadIndex(ctx, m.IndexObject())
	if err != nil {
		return 0, err
	}
	target := &Series{store: to, id: s.id}
	missing, _, err := target.missingPacks(ctx, x)
	if err != nil {
		return 0, err
	}
	for _, p := range missing {
		copied += p.Size
	}
	group, groupCtx := clock.NewGroup(ctx, c, readers)
	for _, p := range missing {
		group.Go(func() error {
			defer progress.report(p.Size, copied)
			return s.copyObject(groupCtx, s.blocks(Packs, p.Object), int64(p.Size), target)
		})
	}
	if err := group.Wait(); err != nil {
		return 0, err
	}
	if err := s.copyObject(ctx, s.blocks(Indexes, m.IndexObject()), indexMax, target); err != nil {
		return 0, err
	}
	if err := s.copyMarker(ctx, target); err != nil {
		return 0, err
	}
	if err := target.CheckPacks(ctx, x); err != nil {
		return 0, fmt.Errorf("the copy in %v is incomplete: %w", to, err)
	}
	return copied, target.WriteManifest(ctx, m)
}

func (s *Series) copyObject(ctx context.Context, codec blockCodec, limit int64, target *Series) error {
	object, _, err := s.readObject(ctx, codec, limit)
	if err != nil {
		return err
	}
	return target.put(ctx, codec.name, object)
}

// copyMarker copies the marker, and the data key under the key that has opened the series.
func (s *Series) copyMarker(ctx context.Context, target *Series) error {
	if s.Encrypted() {
		if err := target.put(ctx, s.keyPath(s.opened), s.encryptedSecret); err != nil {
			return err
		}
	}
	return target.put(ctx, s.path(markerName), encodeDocument(marker{s.id.String(), s.Encrypted()}))
}
