package backup

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/sys/clock"
)

// Fingerprint tells a data directory from a copy of its files. The store keeps it as a place. Each field is a hash.
//
// A container gets a new host name at each start, and a move to a larger disk gives new files. So only a directory in which
// both differ counts as a copy.
type Fingerprint struct {
	Disk     uint64 // of the id of the directory, which a copy shares
	Files    uint32 // of its inode
	Location uint32 // of the host name and the path
}

func (p Fingerprint) object() archive.Object {
	return archive.Object{Number: p.Disk, Random: uint64(p.Files)<<32 | uint64(p.Location)}
}

// resembles reports whether a recorded place has the same directory, with the same files or at the same location.
func (p Fingerprint) resembles(o archive.Listed) bool {
	return o.Number == p.Disk && (uint32(o.Random>>32) == p.Files || uint32(o.Random) == p.Location)
}

var errCopied = fmt.Errorf("this directory has moved, %w", errShared)

// findIn reports whether a series has exactly this fingerprint, which may be nil. It returns errCopied if the series knows
// the directory only from other places.
func (p *Fingerprint) findIn(ctx context.Context, series *archive.Series) (recorded bool, _ error) {
	if p == nil {
		return false, nil
	}
	known, err := series.List(ctx, archive.Places)
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(known, func(o archive.Listed) bool { return o.Number == p.Disk }) && !slices.ContainsFunc(known, p.resembles) {
		return false, fmt.Errorf("series %v knows the data directory from another host or path: %w", series.ID(), errCopied)
	}
	return slices.ContainsFunc(known, func(o archive.Listed) bool { return o.Object == p.object() }), nil
}

// copyGuard keeps a copy of a cluster's files out of the series of the original, which need not run for that. Without a place
// it does nothing.
type copyGuard struct {
	place *Fingerprint
	log   *slog.Logger

	// When this process started, in µs, and the latest attempt that it knew then.
	started, inherited uint64

	settled archive.SeriesID // has this place
	retryAt time.Time
}

func (g *copyGuard) start(records metadata.Backups, c clock.Clock) {
	if g.place != nil {
		g.started, g.inherited = uint64(c.Now().UnixMicro()), records.Last
	}
}

// startRecording reports whether a node should call record now, and if so starts the pause before the next try.
// Every node does, because any may be the primary in a copy.
//
// Only an attempt that the series has accepted since the start shows that this node is in the cluster which owns it. The
// number alone does not tell, because a node of a copy may still be catching up with the attempts of the original.
func (g *copyGuard) startRecording(records metadata.Backups, now time.Time) bool {
	if g.place == nil || g.settled == archive.SeriesID(records.Series) || now.Before(g.retryAt) {
		return false
	}
	accepted := slices.ContainsFunc(records.Attempts, func(a metadata.BackupAttempt) bool { return a.Number == records.Last })
	if !accepted || records.Last <= g.inherited || records.Started < g.started {
		return false
	}
	g.retryAt = now.Add(retryInterval)
	return true
}

// enter returns errCopied if a series knows the directory only from other places.
func (g *copyGuard) enter(ctx context.Context, series *archive.Series) error {
	recorded, err := g.place.findIn(ctx, series)
	if recorded {
		g.settled, g.retryAt = series.ID(), time.Time{}
	}
	return err
}

// record adds the place to a series that has accepted an attempt since this process started. It only warns of an error,
// because the backup is worth more than the place.
func (g *copyGuard) record(ctx context.Context, series *archive.Series) {
	if g.place == nil || g.settled == series.ID() {
		return
	}
	if err := series.WritePlace(ctx, g.place.object()); err == nil {
		g.settled, g.retryAt = series.ID(), time.Time{}
	} else if ctx.Err() == nil {
		g.log.Warn("cannot record this node in the store, so a copy of it would not be recognized; galgo store check tests the store", "err", err)
	}
}
