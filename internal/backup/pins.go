package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
)

// pinMirror keeps the pins of the metadata in the store too. A copy of the cluster lacks the pins that were made after the
// copying, and would otherwise let those backups expire.
type pinMirror struct {
	metadata metadataLog
	log      *slog.Logger

	pinned []archive.Object // as last observed
	// unpinned has the pins whose end this process has observed. Only those are removed from the store, because any other
	// may be that of a copy.
	unpinned []archive.Object
}

// observe reports whether the pins have changed. Every node calls it, because any may be the next primary.
func (p *pinMirror) observe(records metadata.Backups) (changed bool) {
	var pinned, unpinned []archive.Object
	for _, b := range records.Kept {
		if index := archive.Object(b.Index); b.Pinned {
			pinned = append(pinned, index)
		} else if hasObject(p.pinned, index) || hasObject(p.unpinned, index) {
			unpinned = append(unpinned, index)
		}
	}
	changed = !slices.Equal(pinned, p.pinned)
	p.pinned, p.unpinned = pinned, unpinned
	return changed
}

// hasObject searches objects with ascending numbers.
func hasObject(sorted []archive.Object, o archive.Object) bool {
	i, ok := slices.BinarySearchFunc(sorted, o, func(a, b archive.Object) int { return cmp.Compare(a.Number, b.Number) })
	return ok && sorted[i] == o
}

// sync makes the store and the metadata agree. Unless it returns nil, no backup may expire.
func (p *pinMirror) sync(ctx context.Context, series *archive.Series) error {
	stored, err := series.List(ctx, archive.Pins)
	records := p.metadata.View().Backups()
	if err != nil || archive.SeriesID(records.Series) != series.ID() {
		return err
	}
	p.observe(records)
	for _, o := range stored {
		switch i, kept := records.Find(o.Number); {
		case hasObject(p.unpinned, o.Object):
			p.warn(series.Delete(ctx, archive.Pins, o.Object))
		case kept && !records.Kept[i].Pinned && archive.Object(records.Kept[i].Index) == o.Object:
			p.log.Warn("pinning a backup that the store shows as pinned, perhaps by a copy of this cluster; galgo backup unpin releases it", "id", archive.ID{Series: series.ID(), Number: o.Number})
			if err := p.metadata.propose(ctx, metadata.BackupOp{Step: metadata.BackupPin, Number: o.Number}); err != nil {
				return fmt.Errorf("pin backup %d, which the store shows as pinned: %w", o.Number, err)
			}
		}
	}
	p.observe(p.metadata.View().Backups())
	for _, index := range p.pinned {
		if !slices.ContainsFunc(stored, func(o archive.Listed) bool { return o.Object == index }) {
			p.warn(series.WritePin(ctx, index))
		}
	}
	return nil
}

// warn logs an error, which may be nil. A store that is full or refuses deletions must still get its backups and their expiry.
func (p *pinMirror) warn(err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		p.log.Warn("cannot update the pins in the store; they hold in this cluster, and the next backup tries again", "err", err)
	}
}
