package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"galgo/internal/backup"
	"galgo/internal/backup/archive"
	"galgo/internal/cli/human"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

const hintLeftOut = "Put the object back from another copy or from the store's older versions, and copy again. " +
	"Or run galgo backup create, and copy that backup with --backup. It is partial unless a node still has those messages."

type copiedBackup struct {
	Backup archive.ID `json:"backup"`
	Bytes  uint64     `json:"copied_bytes"`
}

func backupCopyCommand() *command {
	var f storeFlags
	var choice backupChoice
	var targetSet []string
	var allowUnencrypted bool
	var keep int
	var given *flagSet
	return &command{
		use: "copy [URL] TARGET", short: "Copy a backup to another store", args: between(1, 2),
		long: `Copy a backup, by default the newest, to the store at the URL TARGET. --all goes on past a damaged
one, and then exits with status 1. It copies only what is missing there, and verifies what
it reads. An interrupted copy is no backup; run the command again to continue it. An encrypted
backup stays encrypted with the same key. The copy includes the cold data of topics with
local_retention, with the newest backup also what has become cold since. Nothing in TARGET expires
without --keep, which deletes the older backups of the same series there, pinned or not, and all
that only they needed.` + storeSettingsHelp,
		example: "  galgo backup copy file:///mnt/usb/galgo\n  galgo backup copy /mnt/backups s3://offsite/galgo --all --target-set store.region=eu-west-1",
		flags: func(fs *flagSet) {
			f.register(fs)
			choice.register(fs, true)
			allowUnencryptedFlag(fs, &allowUnencrypted)
			fs.StringArrayVar(&targetSet, "target-set", nil, "key=value: like --set, but only for TARGET")
			fs.IntVar(&keep, "keep", 0, "after the copy, keep only this many of the newest backups in TARGET (default: all)")
			given = fs
		},
		run: func(ctx context.Context, e *env, args []string) error {
			if given.Changed("keep") && (keep < 1 || choice.all || choice.id != "") {
				return usagef("--keep: want at least 1, and neither --all nor --backup, since it would delete what those copy")
			}
			last := len(args) - 1
			target, targetSettings, err := f.open(e, args[last:], targetSet...)
			if err != nil {
				return err
			}
			b, err := f.backups(ctx, e, args[:last])
			if err != nil {
				return err
			}
			switch {
			case targetSettings.KeyFile != b.settings.KeyFile:
				return usagef("--target-set store.key_file: a copy keeps the key of its backup")
			case target.String() == b.store.String() && targetSettings == b.settings:
				return usagef("%v is both the source and the target", target)
			}
			chosen, err := choice.of(e, b)
			if err == nil {
				err = archive.Reach(ctx, target)
			}
			if err != nil {
				return err
			}
			copies, damaged := []copiedBackup{}, []error(nil)
			t := table{{"Backup", inBytes("Copied")}}
			for _, m := range chosen {
				var copied archive.Copied
				series, err := b.series(ctx, &m, allowUnencrypted)
				if err == nil {
					copied, err = series.Copy(ctx, clock.System{}, &m, withRetries(target), byteProgress(e, "Copying", m.ID))
				}
				if err == nil && b.isNewestOfSeries(m.ID) {
					var newer uint64
					newer, err = backup.CopyNewerUploads(ctx, clock.System{}, series, &m, withRetries(target), byteProgress(e, "Copying the cold data after", m.ID))
					copied.Bytes += newer
				}
				if err != nil {
					err = fmt.Errorf("copy backup %v from %v to %v: %w", m.ID, b.store, target, err)
					if errors.Is(err, archive.ErrLeftOut) {
						err = withHint(err, hintLeftOut)
					}
					if len(chosen) == 1 || !archive.IsPermanent(err) {
						return err
					}
					damaged = append(damaged, err)
					continue
				}
				for _, mark := range copied.Marks {
					e.say("Warning: the object is replaced, but %v does not allow deleting its mark %s. Delete that, or each copy writes the object again.", target, mark)
				}
				copies = append(copies, copiedBackup{m.ID, copied.Bytes})
				t.add(m.ID, sizeCell(copied.Bytes))
			}
			err = errors.Join(append(damaged, e.print(copies, t))...)
			if err != nil || keep == 0 {
				return err
			}
			if err := b.expireCopy(ctx, e, withRetries(target), &chosen[0], keep); err != nil {
				return fmt.Errorf("the backup is copied, but the older ones in %v are not all deleted: %w", target, err)
			}
			return nil
		},
	}
}

func (b *storedBackups) isNewestOfSeries(id archive.ID) bool {
	return !slices.ContainsFunc(b.all, func(m archive.Manifest) bool { return m.ID.Series == id.Series && m.ID.Number > id.Number })
}

// expireCopy applies --keep to the series of a backup that has just been copied.
func (b *storedBackups) expireCopy(ctx context.Context, e *env, target objstore.Store, copied *archive.Manifest, keep int) (err error) {
	there := &storedBackups{store: target, settings: b.settings}
	there.all, there.unreadable, err = archive.List(ctx, clock.System{}, target)
	if err = firstError(err, there.unreadableError()); err != nil {
		return err
	}
	there.all = slices.DeleteFunc(there.all, func(m archive.Manifest) bool { return m.ID.Series != copied.ID.Series })
	if len(there.all) == 0 {
		return archive.NoBackups(target)
	}
	series, err := there.series(ctx, copied, true)
	if err != nil {
		return err
	}
	expired, err := backup.ExpireCopy(ctx, clock.System{}, target, series, there.all, keep)
	if expired > 0 {
		e.say("Deleted %s in %v.", human.Count(uint64(expired), "older backup"), target)
	}
	return err
}
