package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/cli/human"
	"galgo/internal/sys/clock"
)

// recentBackup is the age below which a backup suggests that its series is in use. It covers a daily schedule.
const recentBackup = 48 * time.Hour

func storeDeleteCommand() *command {
	var f storeFlags
	var yes, withPinned, withRecent, withCold bool
	return &command{
		use: "delete SERIES [URL]", short: "Delete a series with all its backups", args: between(1, 2),
		long: `Delete a series with all its backups, such as that of a rehearsal or of a former cluster. SERIES is
the part of a backup's id before the dash. Without --yes the command only describes the series. The
backups of a cluster that still uses it fail until galgo store init. A series from which another
borrows cold data is not deleted.` + storeSettingsHelp,
		example: "  galgo store delete 5e1f0c27a9b3d846 --yes",
		flags: func(fs *flagSet) {
			f.register(fs)
			fs.BoolVar(&yes, "yes", false, "do it")
			fs.BoolVar(&withPinned, "with-pinned", false, "delete the series even if it has pinned backups")
			fs.BoolVar(&withRecent, "with-recent", false, "delete the series even if it has a backup of the last 48 hours")
			fs.BoolVar(&withCold, "with-cold-data", false, "delete the series even if it has or borrows cold data, which its cluster then loses")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			b, id, err := f.describeSeries(ctx, e, args)
			if err != nil {
				return err
			}
			if err := b.checkDeletion(ctx, id, withPinned, withCold); err != nil {
				return err
			}
			if !yes {
				return usagef("nothing is deleted; to delete series %v for good, add --yes", id)
			}
			if !withRecent && b.hasRecent() {
				return fmt.Errorf("series %v has a backup of the last 48 hours, so a cluster may still use it; to delete it all the same, add --with-recent", id)
			}
			if err := archive.DeleteSeries(ctx, clock.System{}, b.store, id, withCold); err != nil {
				return fmt.Errorf("delete series %v in %v: %w; repeat the command to delete the rest", id, b.store, err)
			}
			e.say("Deleted series %v.", id)
			return printIfJSON(e, map[string]any{"series": id.String(), "backups": len(b.all)})
		},
	}
}

// describeSeries takes the arguments SERIES [URL], and returns the store with only the backups of that series.
func (f *storeFlags) describeSeries(ctx context.Context, e *env, args []string) (*storedBackups, archive.SeriesID, error) {
	id, ok := archive.ParseSeriesID(args[0])
	if !ok || id == 0 {
		return nil, 0, usagef("%q is not a series, such as 5e1f0c27a9b3d846; galgo backup list shows each before the dash of an id", args[0])
	}
	b, err := f.backups(ctx, e, args[1:])
	if err != nil {
		return nil, 0, err
	}
	if b.all = slices.DeleteFunc(b.all, func(m archive.Manifest) bool { return m.ID.Series != id }); len(b.all) > 0 {
		e.say("Series %v has %s. The newest is %s.", id, human.Count(uint64(len(b.all)), "backup"), b.all[len(b.all)-1].Describe())
	}
	return b, id, nil
}

func (b *storedBackups) hasRecent() bool {
	return slices.ContainsFunc(b.all, func(m archive.Manifest) bool { return time.Since(m.Time) < recentBackup })
}

func (b *storedBackups) checkDeletion(ctx context.Context, id archive.SeriesID, withPinned, withCold bool) error {
	entries, err := b.store.List(ctx, id.String())
	if err != nil {
		return err
	}
	if len(entries) == 0 {
		return fmt.Errorf("%v has no series %v; galgo backup list shows those that it has", b.store, id)
	}
	if err := archive.CheckDeletion(ctx, b.store, id, withCold); err != nil {
		return fmt.Errorf("nothing is deleted: %w", err)
	}
	pins, err := archive.ListObjects(ctx, b.store, id, archive.Pins)
	if len(pins) > 0 && !withPinned {
		return fmt.Errorf("backup %v is pinned; to delete its series all the same, add --with-pinned", archive.ID{Series: id, Number: pins[0].Number})
	}
	return err
}
