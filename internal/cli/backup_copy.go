package cli

import (
	"context"
	"errors"
	"fmt"

	"galgo/internal/backup/archive"
	"galgo/internal/sys/clock"
)

const hintLeftOut = "Put the object back from another copy or from the store's older versions, and copy again. " +
	"Or run galgo backup create, and copy that backup with --backup. It is partial unless a node still has those messages. " +
	"A server of an earlier release ignores marks; for that, move the object out of the store first."

type copiedBackup struct {
	Backup archive.ID `json:"backup"`
	Bytes  uint64     `json:"copied_bytes"`
}

func backupCopyCommand() *command {
	var f storeFlags
	var choice backupChoice
	var targetSet []string
	var allowUnencrypted bool
	return &command{
		use: "copy [URL] TARGET", short: "Copy a backup to another store", args: between(1, 2),
		long: `Copy a backup, by default the newest, to the store at the URL TARGET. --all goes on past a damaged
one, and then exits with status 1. It copies only what is missing there, and verifies what
it reads. An interrupted copy is no backup; run the command again to continue it. An encrypted
backup stays encrypted with the same key. Nothing in TARGET ever expires. The copy includes the
cold data of topics with local_retention.` + storeSettingsHelp,
		example: "  galgo backup copy file:///mnt/usb/galgo\n  galgo backup copy /mnt/backups s3://offsite/galgo --all --target-set store.region=eu-west-1",
		flags: func(fs *flagSet) {
			f.register(fs)
			choice.register(fs, true)
			allowUnencryptedFlag(fs, &allowUnencrypted)
			fs.StringArrayVar(&targetSet, "target-set", nil, "key=value: like --set, but only for TARGET")
		},
		run: func(ctx context.Context, e *env, args []string) error {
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
			return errors.Join(append(damaged, e.print(copies, t))...)
		},
	}
}
