package inspect

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"galgo/internal/cli/escape"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/verify"
)

// Verify checks the data directories of stopped nodes. It locks the directories, so that no server
// starts on them meanwhile.
func Verify(ctx context.Context, dirs []string, keys *cipher.Ring) (*verify.Report, error) {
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

// Repair repairs data directories from each other. It locks them exclusively, as a server does.
func Repair(ctx context.Context, dirs []string, keys *cipher.Ring) (*verify.Report, error) {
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
	return "process " + escape.Text(strings.TrimSpace(string(buf[:n])))
}
