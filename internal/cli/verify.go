package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/verify"
)

func verifyCommand() *command {
	keyFile, repair := "", false
	return &command{
		use: "verify DIRECTORY...", short: "Verify the data directories of stopped nodes, and compare them", args: atLeast(1),
		long: `Verify the data directories of one or more stopped nodes of a cluster. It checks the checksums
of all files, and that offsets have no gaps, no idempotent send is stored twice, and consumer offsets
are within the log. With several directories it also checks that all have the same committed
operations, the same state at the same operation, and the same messages, byte for byte. It needs as
much memory as starting all these nodes. Log entries that no directory knows to be committed are not
checked. Encrypted data is decrypted with the keys in --key-file, which may have those of several
nodes, or in GALGO_SYSTEM_ENCRYPTION_KEY and _OLDER_KEYS. The exit status is 1 if any check fails.

Nothing is changed without --repair. With it, corrupt messages, indexes, log records and small
files are first repaired from the other directories or from second copies; where messages differ,
the version on a majority of the cluster wins. Run it as the server's user.`,
		example: "  galgo verify /var/lib/galgo\n  galgo verify a/data b/data c/data --output json",
		flags: func(fs *flagSet) {
			keyFileFlag(fs, &keyFile)
			fs.BoolVar(&repair, "repair", false, "first repair corruption from the other directories")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			keys, err := e.keys(keyFile)
			if err != nil {
				return err
			}
			examine := verifyDirectories
			if repair {
				examine = repairDirectories
			}
			report, err := examine(ctx, args, keys)
			if err != nil {
				return err
			}
			return e.printReport(report)
		},
	}
}

// verifyDirectories verifies data directories. It locks them, so that no server starts on one.
func verifyDirectories(ctx context.Context, dirs []string, keys *cipher.Ring) (*verify.Report, error) {
	var sources []verify.Source
	for _, dir := range dirs {
		d, err := openReadOnly(dir)
		if err != nil {
			return nil, err
		}
		defer d.Close()
		release, err := d.lock()
		if err != nil {
			return nil, err
		}
		defer release()
		sources = append(sources, verify.Source{Name: dir, Disk: d, Keys: keys})
	}
	return verify.Run(ctx, sources)
}

// repairDirectories opens the directories as a server does, with its lock.
func repairDirectories(ctx context.Context, dirs []string, keys *cipher.Ring) (*verify.Report, error) {
	var sources []verify.Source
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Join(dir, layout.Metadata)); err != nil { // OpenOS would create it
			return nil, fmt.Errorf("%s is not a data directory: %w", dir, err)
		}
		d, err := disk.OpenOS(dir)
		if err != nil {
			return nil, err
		}
		defer d.Close()
		sources = append(sources, verify.Source{Name: dir, Disk: d, Keys: keys})
	}
	return verify.Repair(ctx, sources)
}

// lock locks the directory against servers. If it has no LOCK file, there is nothing to lock.
func (d *readOnly) lock() (release func(), err error) {
	f, err := d.root.Open(disk.LockName)
	if errors.Is(err, fs.ErrNotExist) {
		return func() {}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.dir, err)
	}
	held, err := lockShared(f)
	if err == nil && !held {
		return func() { f.Close() }, nil
	}
	defer f.Close()
	if held {
		return nil, fmt.Errorf("%w: %s is held by %s; stop that server: files cannot be verified while they are written", disk.ErrLocked, d.dir, holderOf(f))
	}
	return nil, fmt.Errorf("lock %s in %s: %w", disk.LockName, d.dir, err)
}

// holderOf returns the process that holds the lock, as recorded in the LOCK file.
func holderOf(f *os.File) string {
	var buf [32]byte
	n, _ := f.ReadAt(buf[:], 0)
	return "process " + printable(strings.TrimSpace(string(buf[:n])))
}

func (e *env) printReport(r *verify.Report) error {
	for _, d := range r.Directories {
		e.say("%s: replica %d of %d, view %d, metadata up to op %d, %s, %s in %s", d.Name, d.Replica, d.Replicas, d.View, d.Op, count(uint64(d.Groups), "partition"), count(d.Messages, "message"), sizeOf(d.Bytes))
	}
	t := table{{"Group", "Stream", "Topic", "Partition", "Op", "Held by", "Messages", dualCell{"Bytes", "Size"}, "Verdict"}}
	for _, g := range r.Groups {
		held := fmt.Sprintf("%d of %d", g.Held, g.Of)
		if g.Group == 0 {
			t.add(g.Group, "-", "-", "-", g.Op, held, "-", "-", g.Verdict)
			continue
		}
		t.add(g.Group, g.Stream, g.Topic, g.Partition, g.Op, held, numberCell(g.Messages), sizeCell(g.Bytes), g.Verdict)
	}
	if err := e.print(r, t); err != nil {
		return err
	}
	for _, m := range r.Mended {
		e.say("Repaired: %s", printable(m.String()))
	}
	if r.Sound {
		e.say("Nothing is wrong.")
		return nil
	}
	for _, p := range r.Problems {
		e.say("%s", printable(p.String()))
	}
	return fmt.Errorf("%d problems; the first: %s", len(r.Problems), printable(r.Problems[0].String()))
}
