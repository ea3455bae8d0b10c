package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"galgo/internal/backup/archive"
	"galgo/internal/cli/human"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

type backupVerdict struct {
	Backup   archive.ID `json:"backup"`
	Sound    bool       `json:"sound"`
	Problems []string   `json:"problems"`
}

func backupVerifyCommand() *command {
	var f storeFlags
	var choice backupChoice
	var read, allowUnencrypted bool
	return &command{
		use: "verify [URL]", short: "Verify a backup", args: between(0, 1),
		long: `Verify that the index of a backup is sound, and that the store has all its objects with the right
sizes. With --read it also reads and checks every message. The exit status is 1 if an object is
missing, archived or corrupt. It changes nothing, except that it marks corrupt messages in the
store, so that the cluster learns of it with its next backup.` + storeSettingsHelp,
		example: "  galgo backup verify --all\n  galgo backup verify file:///mnt/backups --read",
		flags: func(fs *flagSet) {
			f.register(fs)
			choice.register(fs, true)
			allowUnencryptedFlag(fs, &allowUnencrypted)
			fs.BoolVar(&read, "read", false, "read and check every message")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			b, chosen, err := choice.open(ctx, e, &f, args)
			if err != nil {
				return err
			}
			var verdicts []backupVerdict
			for _, m := range chosen {
				problems, err := b.verify(ctx, &m, read, allowUnencrypted, byteProgress(e, "Reading", m.ID))
				if err != nil {
					return fmt.Errorf("verify backup %v: %w", m.ID, err)
				}
				v := backupVerdict{m.ID, len(problems) == 0, []string{}}
				for _, p := range problems {
					v.Problems = append(v.Problems, p.Error())
				}
				verdicts = append(verdicts, v)
			}
			return printVerdicts(e, verdicts, read)
		},
	}
}

func (b *storedBackups) verify(ctx context.Context, m *archive.Manifest, read, allowUnencrypted bool, progress archive.Progress) (problems []error, _ error) {
	series, err := b.series(ctx, m, allowUnencrypted)
	switch {
	case archive.IsPermanent(err) && !errors.Is(err, archive.ErrKey):
		return []error{err}, nil
	case err != nil:
		return nil, err
	}
	return series.Verify(ctx, clock.System{}, m, read, progress)
}

func printVerdicts(e *env, verdicts []backupVerdict, read bool) error {
	t := table{{"Backup", "Verdict"}}
	var bad []backupVerdict
	for _, v := range verdicts {
		if v.Sound {
			t.add(v.Backup, map[bool]string{true: "sound", false: "complete"}[read])
		} else {
			bad = append(bad, v)
		}
		for _, p := range v.Problems {
			t.add(v.Backup, p)
		}
	}
	if err := e.print(verdicts, t); err != nil {
		return err
	}
	if len(bad) > 0 {
		if advice := archive.AdviceFor(bad[0].Problems[0]); advice == archive.UploadAdvice {
			e.say("%s.", advice)
		} else if strings.Contains(bad[0].Problems[0], objstore.ErrArchived.Error()) {
			e.say("galgo backup create uploads again what the cluster still has.")
		} else if strings.Contains(bad[0].Problems[0], "/"+string(archive.Packs)+"/") {
			e.say("%s.", archive.RepairAdvice)
		}
		return fmt.Errorf("%s cannot be restored in full; the first is %v: %s", human.Count(uint64(len(bad)), "backup"), bad[0].Backup, bad[0].Problems[0])
	}
	if !read {
		e.say("All objects are there. With --read their contents are checked too.")
	}
	return nil
}
