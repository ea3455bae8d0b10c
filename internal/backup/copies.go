package backup

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"galgo/internal/backup/archive"
)

// Place tells a data directory from a copy of it. Each field is a hash.
//
// A container gets a new host name at each start, and a move to a larger disk gives new files. So only a directory in which
// both differ counts as a copy.
type Place struct {
	Disk     uint64 // of the id of the directory, which a copy shares
	Files    uint32 // of its inode
	Location uint32 // of the host name and the path
}

func (p Place) object() archive.Object {
	return archive.Object{Number: p.Disk, Random: uint64(p.Files)<<32 | uint64(p.Location)}
}

// isCopy reports whether a series knows the directory only from other places.
func (p Place) isCopy(known []archive.Listed) (elsewhere bool) {
	for _, o := range known {
		if o.Number != p.Disk {
			continue
		}
		if uint32(o.Random>>32) == p.Files || uint32(o.Random) == p.Location {
			return false
		}
		elsewhere = true
	}
	return elsewhere
}

var errCopied = fmt.Errorf("this directory has moved, %w", errShared)

// closingOwner is an attempt that no cluster has made, and that never becomes too old for checkOwners.
var closingOwner = archive.Object{Number: math.MaxUint64}

// copyGuard keeps a copy of a cluster from expiring the backups of the original. Without a place it does nothing.
type copyGuard struct {
	place *Place
	log   *slog.Logger

	settled archive.SeriesID // has this place, or belongs to the original
	retryAt time.Time
}

// isDue reports whether a node should call enter now. Every node does, because any may be the primary in a copy.
func (g *copyGuard) isDue(id archive.SeriesID, now time.Time) bool {
	if g.place == nil || g.settled == id || now.Before(g.retryAt) {
		return false
	}
	g.retryAt = now.Add(retryInterval)
	return true
}

// enter records the place in a series, or returns errCopied.
func (g *copyGuard) enter(ctx context.Context, series *archive.Series) error {
	if g.place == nil {
		return nil
	}
	known, err := series.List(ctx, archive.Places)
	switch {
	case err != nil:
		return err
	case g.place.isCopy(known):
		err = fmt.Errorf("series %v knows the data directory from another host or path: %w", series.ID(), errCopied)
	case !slices.ContainsFunc(known, func(o archive.Listed) bool { return o.Object == g.place.object() }):
		if err := series.WritePlace(ctx, g.place.object()); err != nil { // A full store must still get its expiry.
			g.log.Warn("cannot record this node in the store, so a copy of it would not be recognized; galgo store check tests the store", "err", err)
			return nil
		}
	}
	g.settled, g.retryAt = series.ID(), time.Time{}
	return err
}

// closeSeries makes the other writer of a series leave it too. A snapshot of a disk has the inodes of the original, so
// neither knows which of them may expire the older backups.
func (g *copyGuard) closeSeries(ctx context.Context, series *archive.Series) {
	if g.place == nil {
		return
	}
	if err := series.WriteOwner(ctx, closingOwner); err != nil {
		g.log.Error("cannot keep a copy of this cluster from expiring the older backups; stop the copy, or give it another store.url", "series", series.ID(), "err", err)
	}
}
