package backup

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/clock"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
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

// resembles reports whether a recorded place has the same directory, with the same files or at the same location.
func (p Place) resembles(o archive.Listed) bool {
	return o.Number == p.Disk && (uint32(o.Random>>32) == p.Files || uint32(o.Random) == p.Location)
}

var errCopied = fmt.Errorf("this directory has moved, %w", errShared)

// closingOwner is an attempt that no cluster has made, and that never becomes too old for checkOwners.
var closingOwner = archive.Object{Number: math.MaxUint64}

// copyGuard keeps a copy of a cluster from expiring the backups of the original. Without a place it does nothing.
type copyGuard struct {
	place *Place
	log   *slog.Logger

	// When this process started, in µs, and the latest attempt that it knew then.
	started, inherited uint64

	settled   archive.SeriesID // has this place
	hadPlaces bool             // the series, before the latest call of enter
	retryAt   time.Time
}

func (g *copyGuard) start(records metadata.Backups, c clock.Clock) {
	if g.place != nil {
		g.started, g.inherited = uint64(c.Now().UnixMicro()), records.Last
	}
}

// isDue reports whether a node should call record now. Every node does, because any may be the primary in a copy.
//
// Only an attempt that the series has accepted since the start shows that this node is in the cluster which owns it. The
// number alone does not tell, because a node of a copy may still be catching up with the attempts of the original.
func (g *copyGuard) isDue(records metadata.Backups, now time.Time) bool {
	if g.place == nil || g.settled == archive.SeriesID(records.Series) || now.Before(g.retryAt) {
		return false
	}
	accepted := slices.Contains(records.Attempts, metadata.BackupAttempt{Number: records.Last, Token: records.Token})
	if !accepted || records.Last <= g.inherited || records.Started < g.started {
		return false
	}
	g.retryAt = now.Add(retryInterval)
	return true
}

// enter returns errCopied if a series knows the directory only from other places.
func (g *copyGuard) enter(ctx context.Context, series *archive.Series) error {
	if g.place == nil {
		return nil
	}
	known, err := series.List(ctx, archive.Places)
	if err != nil {
		return err
	}
	g.hadPlaces = len(known) > 0
	if slices.ContainsFunc(known, func(o archive.Listed) bool { return o.Number == g.place.Disk }) && !slices.ContainsFunc(known, g.place.resembles) {
		return fmt.Errorf("series %v knows the data directory from another host or path: %w", series.ID(), errCopied)
	}
	return nil
}

// record adds the place to a series that has accepted an attempt since this process started. It only warns of an error,
// because the backup is worth more than the place.
func (g *copyGuard) record(ctx context.Context, series *archive.Series) {
	if g.place == nil || g.settled == series.ID() {
		return
	}
	known, err := series.List(ctx, archive.Places)
	if err == nil && !slices.ContainsFunc(known, func(o archive.Listed) bool { return o.Object == g.place.object() }) {
		err = series.WritePlace(ctx, g.place.object())
	}
	if err == nil {
		g.settled, g.retryAt = series.ID(), time.Time{}
	} else if ctx.Err() == nil {
		g.log.Warn("cannot record this node in the store, so a copy of it would not be recognized; galgo store check tests the store", "err", err)
	}
}

// closeSeries makes the other writer of a series leave it too. A snapshot of a disk has the inodes of the original, so
// neither knows which of them may expire the older backups.
//
// Below level 5, or in a series without places, the other writer may run an older release. That would not leave a closed
// series, but fail every backup.
func (g *copyGuard) closeSeries(ctx context.Context, series *archive.Series, level schema.Level) {
	if !g.hadPlaces || level < schema.LevelUniqueOffsets {
		return
	}
	if err := series.WriteOwner(ctx, closingOwner); err != nil {
		g.log.Error("cannot keep a copy of this cluster from expiring the older backups; stop the copy, or give it another store.url", "series", series.ID(), "err", err)
	}
}
