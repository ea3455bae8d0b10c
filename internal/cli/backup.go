package cli

import (
	"context"
	"fmt"
	"sync"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/cli/human"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

func backupCommand() *command {
	return &command{
		use: "backup", short: "Make, list and verify backups",
		long: `Make, list and verify backups. create, status, pin and unpin talk to the running cluster. list, show,
verify and copy open the store themselves, and need no cluster. galgo restore brings a backup back.`,
		subs: []*command{
			backupCreateCommand(), backupStatusCommand(), backupPinCommand(), backupUnpinCommand(),
			backupListCommand(), backupShowCommand(), backupVerifyCommand(), backupCopyCommand(),
		},
	}
}

// storedBackups is an open store, and the backups that it had then.
type storedBackups struct {
	store      objstore.Store
	settings   config.Store
	all        []archive.Manifest // oldest first
	unreadable []error
}

func (f *storeFlags) backups(ctx context.Context, e *env, args []string) (*storedBackups, error) {
	store, settings, err := f.open(e, args)
	if err != nil {
		return nil, err
	}
	b := &storedBackups{store: withRetries(store), settings: settings}
	if err = archive.Reach(ctx, store); err != nil {
		return nil, err
	}
	if b.all, b.unreadable, err = archive.List(ctx, clock.System{}, b.store); err != nil {
		return nil, fmt.Errorf("%v: %w", store, err)
	}
	return b, nil
}

// series opens the series of a backup. With a key it must be encrypted, as for a restore, unless allowUnencrypted is set.
func (b *storedBackups) series(ctx context.Context, m *archive.Manifest, allowUnencrypted bool) (*archive.Series, error) {
	keys, err := node.StoreKeys(b.settings)
	if err != nil && m.Encrypted {
		return nil, err
	}
	series, err := archive.Open(ctx, b.store, m.ID.Series, keys)
	if err == nil && b.settings.KeyFile != "" && !allowUnencrypted {
		err = series.RequireEncrypted()
	}
	return series, err
}

func allowUnencryptedFlag(fs *flagSet, allow *bool) {
	fs.BoolVar(allow, "allow-unencrypted", false, "accept a backup without a key, although store.key_file is set")
}

// unreadableError returns an error if a manifest could not be read.
func (b *storedBackups) unreadableError() error {
	if len(b.unreadable) == 0 {
		return nil
	}
	return fmt.Errorf("%v has %s; the first: %w", b.store, human.Count(uint64(len(b.unreadable)), "unreadable manifest"), b.unreadable[0])
}

// backupChoice is the flags that select backups.
type backupChoice struct {
	id  string
	all bool
}

func (c *backupChoice) register(fs *flagSet, several bool) {
	fs.StringVar(&c.id, "backup", "", "id or number of the backup (default: the newest)")
	refuseEmpty(fs, "backup")
	if several {
		fs.BoolVar(&c.all, "all", false, "every backup in the store")
	}
}

// open opens the store, and returns the backups that the flags select in it.
func (c *backupChoice) open(ctx context.Context, e *env, f *storeFlags, args []string) (*storedBackups, []archive.Manifest, error) {
	b, err := f.backups(ctx, e, args)
	if err != nil {
		return nil, nil, err
	}
	chosen, err := c.of(e, b)
	return b, chosen, err
}

// of returns at least one backup. If it has chosen one of several series, it says so.
func (c *backupChoice) of(e *env, b *storedBackups) ([]archive.Manifest, error) {
	chosen, err := c.selected(b)
	if id, _ := archive.ParseID(c.id); err != nil || c.all || id.Series != 0 {
		return chosen, err
	}
	m := &chosen[0]
	if others := archive.DescribeSeries(b.all, m.ID.Series); others != "" {
		e.say("This is backup %v, of the cluster %q. The store also has other series, which --backup selects: %s.", m.ID, m.Cluster, others)
	}
	return chosen, nil
}

// selected applies the flags. An unreadable manifest may be that of the newest backup, so only an id gets past one.
func (c *backupChoice) selected(b *storedBackups) ([]archive.Manifest, error) {
	switch {
	case c.id != "" && c.all:
		return nil, usagef("give either --backup or --all")
	case c.id != "":
		return b.find(c.id)
	case len(b.unreadable) > 0:
		return nil, withHint(b.unreadableError(), "Choose a backup with --backup; galgo backup list shows the readable ones.")
	case len(b.all) == 0:
		return nil, archive.NoBackups(b.store)
	case c.all:
		return b.all, nil
	}
	return b.all[len(b.all)-1:], nil
}

func parseBackupFlag(text string) (archive.ID, error) {
	id, err := archive.ParseID(text)
	if err != nil {
		return id, withHint(usagef("--backup: %v", err), "For the newest backup, leave --backup out.")
	}
	return id, nil
}

func (b *storedBackups) find(text string) ([]archive.Manifest, error) {
	id, err := parseBackupFlag(text)
	if err != nil {
		return nil, err
	}
	found := archive.Matching(b.all, id)
	switch {
	case len(found) > 1:
		return nil, usagef("--backup: several series have a backup %d; give its id, such as %v or %v", id.Number, found[0].ID, found[1].ID)
	case len(found) == 0 && len(b.unreadable) > 0:
		return nil, fmt.Errorf("backup %s is missing or unreadable: %w", text, b.unreadableError())
	case len(found) == 0:
		return nil, fmt.Errorf("%v has no backup %s; galgo backup list shows those that it has", b.store, text)
	}
	return found, nil
}

// byteProgress returns a function that reports progress on stderr.
func byteProgress(e *env, verb string, id archive.ID) archive.Progress {
	var mu sync.Mutex
	done, printedAt := uint64(0), time.Now()
	return func(n, total uint64) {
		mu.Lock()
		defer mu.Unlock()
		if done += n; done < total && time.Since(printedAt) >= progressEvery {
			printedAt = time.Now()
			e.say("%s %v: %s", verb, id, human.Progress(done, total))
		}
	}
}
