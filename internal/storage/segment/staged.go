package segment

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk"
)

// stagedFile holds bytes from a peer that are not installed yet: those from position from up to
// position to of the file target. It lies beside its target, and is named
// <target>.<from>-<to>.staged.
//
// The name counts only bytes that a successful sync has covered, and changes after each sync. The
// file may be longer. A later process must not use that rest even if it verifies, because after a
// failed sync the page cache returns bytes that will never reach the device.
type stagedFile struct {
	target   string // with its directory
	from, to uint64
}

const stagedSuffix = ".staged"

func (f stagedFile) name() string {
	return fmt.Sprintf("%s.%d-%d%s", f.target, f.from, f.to, stagedSuffix)
}

// parseStaged parses the name of a file in dir. It accepts only what stagedFile.name produces.
func parseStaged(dir, name string) (f stagedFile, ok bool) {
	stem, ok := strings.CutSuffix(name, stagedSuffix)
	target, span, found := strings.CutLast(stem, ".")
	if !ok || !found {
		return f, false
	}
	f.target = path.Join(dir, target)
	_, err := fmt.Sscanf(span, "%d-%d", &f.from, &f.to)
	_, ours := ParseName(target)
	return f, err == nil && ours && f.from <= f.to && f.name() == path.Join(dir, name)
}

// IsStaged reports whether a file in the directory of a group holds bytes of an unfinished transfer.
func IsStaged(name string) bool {
	_, ok := parseStaged("", name)
	return ok
}

// listing is the content of a group's directory.
type listing struct {
	sizes  map[string]uint64 // of all files, by path
	files  []namedFile
	staged []stagedFile
	of     map[string][]stagedFile // by target
}

// listDir lists the directory of a group, which need not exist.
func listDir(cfg *Config) (*listing, error) {
	entries, err := cfg.Disk.List(cfg.Dir)
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		return nil, fmt.Errorf("segment: group %d: list %s: %w", cfg.Group, cfg.Dir, err)
	}
	l := &listing{sizes: make(map[string]uint64, len(entries)), of: map[string][]stagedFile{}}
	l.files, _ = sortNames(entries)
	for _, e := range entries {
		l.sizes[path.Join(cfg.Dir, e.Name)] = uint64(e.Size)
		if f, ok := parseStaged(cfg.Dir, e.Name); ok {
			l.staged, l.of[f.target] = append(l.staged, f), append(l.of[f.target], f)
		}
	}
	return l, nil
}

// complete returns the staged file that brings a file to the given size.
func (l *listing) complete(target string, size uint64) (stagedFile, bool) {
	for _, f := range l.of[target] {
		if f.to == size && l.sizes[f.name()] >= f.to-f.from {
			return f, true
		}
	}
	return stagedFile{}, false
}

// ignoreOlderKeys makes a transfer ignore, and so remove, the staged files of the segments that were
// staged before the key was rotated. The operator may have dropped the old key, or may do so at any time,
// because galgo inspect does not count staged files. Since no transfer continues such a file, the key of
// the first batch is that of all.
func (l *listing) ignoreOlderKeys(cfg *Config) error {
	var head [batch.HeaderSize]byte
	withoutKey := func(f stagedFile) bool {
		return cfg.Vault == nil || !strings.HasSuffix(f.target, logSuffix) || l.sizes[f.name()] < batch.HeaderSize
	}
	for _, f := range slices.DeleteFunc(slices.Clone(l.staged), withoutKey) {
		file, err := cfg.Disk.Open(f.name())
		if err != nil {
			return err
		}
		n, err := file.ReadAt(head[:], 0)
		if file.Close(); n < len(head) {
			return errors.Join(err, io.ErrUnexpectedEOF)
		}
		if encryptionKey(head[:]) != cfg.Vault.Current() {
			delete(l.of, f.target)
		}
	}
	return nil
}

// DiscardStaged removes the staged files of a group.
func DiscardStaged(cfg Config) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	l, err := listDir(&cfg)
	if err != nil {
		return err
	}
	for _, f := range l.staged {
		if err := removeIfExists(cfg.Disk, f.name()); err != nil {
			return err
		}
	}
	return nil
}

func removeIfExists(d disk.Disk, name string) error {
	if err := d.Remove(name); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return fmt.Errorf("segment: remove %s: %w", name, err)
	}
	return nil
}

// renew renames a file to via and back, so that the next sync of the directory covers its name. An
// earlier process may have failed to sync that name, and then no later sync alone would.
func renew(d disk.Disk, name, via string) error {
	if err := d.Rename(name, via); err != nil {
		return err
	}
	return d.Rename(via, name)
}

func syncDir(cfg *Config) error {
	if err := cfg.Disk.SyncDir(cfg.Dir); err != nil {
		return fmt.Errorf("%w: group %d: %s: %w", ErrSync, cfg.Group, cfg.Dir, err)
	}
	return nil
}

func syncFile(f disk.File) error {
	if err := f.Sync(); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrSync, f.Name(), err)
	}
	return nil
}
