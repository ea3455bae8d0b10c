package segment

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/sys/buffer"
)

// The write-ahead log has no copy of a batch that was written directly. The functions in this file
// read and repair such batches on its behalf: during recovery, and when another replica requests
// the prepare. They need no Store.

// File returns the name of the .log file of a group that holds the extent.
func (p Extent) File(group uint64) string { return p.file(&Config{Group: group}) }

func (p Extent) file(cfg *Config) string {
	return path.Join(cmp.Or(cfg.Dir, Dir(cfg.Group)), fileName(p.Generation, p.Base, p.Edition, logSuffix))
}

// ReadExtent returns the decrypted batch in an extent. check compares it with the prepare's header
// in the write-ahead log, because a valid batch may still belong to an operation that a view change
// has replaced. The error is a *CorruptionError or an I/O error.
func ReadExtent(cfg Config, p Extent, check func([]byte) error) ([]byte, error) {
	f, err := openExtent(&cfg, p)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := readStored(&cfg, f, p)
	if err != nil {
		return nil, err
	}
	return b, verifyStored(&cfg, b, p, check)
}

// RewriteExtents is for direct writes that recovery cannot prove to be durable: it reads, verifies,
// rewrites and syncs each batch. A sync alone is not enough. If a sync failed in the previous
// process, the kernel has marked the pages clean, so they can be read but will never reach the
// device.
//
// check(i, b) works as in ReadExtent. RewriteExtents stops at the first batch that is torn or
// missing, and returns the number of batches before it.
func RewriteExtents(cfg Config, all []Extent, check func(i int, b []byte) error) (whole int, err error) {
	for whole < len(all) && err == nil {
		whole, err = rewriteSegment(&cfg, all, whole, check)
	}
	if errors.Is(err, ErrCorrupt) || errors.Is(err, ErrMissing) {
		return whole, nil
	}
	return whole, err
}

// rewriteSegment rewrites batch i and the following batches in the same segment. It returns the
// index of the first batch that it has not made durable.
func rewriteSegment(cfg *Config, all []Extent, i int, check func(int, []byte) error) (int, error) {
	first := all[i]
	f, err := openExtent(cfg, first)
	if err != nil {
		return i, err
	}
	defer f.Close()
	for ; i < len(all) && all[i].Generation == first.Generation && all[i].Base == first.Base; i++ {
		if err = rewrite(cfg, f, all[i], func(b []byte) error { return check(i, b) }); err != nil {
			break
		}
	}
	if err := f.Sync(); err != nil {
		return i, fmt.Errorf("%w: group %d: %s: %w", ErrSync, cfg.Group, f.Name(), err)
	}
	return i, err
}

// rewrite writes back exactly the bytes that it has verified.
func rewrite(cfg *Config, f disk.File, p Extent, check func([]byte) error) error {
	stored, err := readStored(cfg, f, p)
	if err != nil {
		return err
	}
	decrypted := stored
	if cfg.Vault != nil {
		decrypted = append(make([]byte, 0, cap(stored)), stored...)
	}
	if err := verifyStored(cfg, decrypted, p, check); err != nil {
		return err
	}
	return f.WriteAt(stored, int64(p.Pos))
}

func openExtent(cfg *Config, p Extent) (disk.File, error) {
	f, err := cfg.Disk.Open(p.file(cfg))
	if errors.Is(err, disk.ErrNotExist) {
		return nil, p.corruption(cfg, ErrMissing, "the file does not exist")
	}
	return f, err
}

// readStored reads a batch without decrypting it. The result has the spare capacity that the cipher
// needs.
func readStored(cfg *Config, f disk.File, p Extent) ([]byte, error) {
	b := buffer.Make(int(p.Size) + cipher.TagSize)[:p.Size]
	switch n, err := f.ReadAt(b, int64(p.Pos)); {
	case n == len(b):
		return b, nil
	case errors.Is(err, io.EOF):
		return nil, p.corruption(cfg, ErrMissing, fmt.Sprintf("the file has only %d bytes of the batch", n))
	default:
		return nil, err
	}
}

// verifyStored decrypts the batches of an extent in place, and verifies them.
func verifyStored(cfg *Config, b []byte, p Extent, check func([]byte) error) (err error) {
	if s := cfg.encryptor(p.Generation); s != nil {
		err = s.decryptAll(b)
	}
	if err == nil {
		err = check(b)
	}
	if err != nil {
		return p.corruption(cfg, errorKind(err), err.Error())
	}
	return nil
}

func (p Extent) corruption(cfg *Config, kind error, found string) error {
	return &CorruptionError{
		Kind: kind, Group: cfg.Group, File: p.file(cfg), Pos: p.Pos,
		Reason: fmt.Sprintf("the write-ahead log refers to a batch of %d bytes at this position: %s", p.Size, found),
	}
}

// EnsureExtentFiles durably creates an empty file for each missing file of cfg.DirectWrites, so
// that RepairExtent and the store can open it. Call it before Store.Recover.
func EnsureExtentFiles(cfg Config) error {
	last := ""
	for _, p := range cfg.DirectWrites {
		if name := p.file(&cfg); name != last {
			if err := ensureFile(cfg.Disk, name); err != nil {
				return fmt.Errorf("segment: group %d: recreate %s: %w", cfg.Group, name, err)
			}
			last = name
		}
	}
	return nil
}

func ensureFile(d disk.Disk, name string) error {
	f, err := d.Open(name)
	if err == nil {
		return f.Close()
	}
	if errors.Is(err, disk.ErrNotExist) {
		err = d.MkdirAll(path.Dir(name))
	}
	if err == nil {
		f, err = d.Create(name, 0)
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), d.SyncDir(path.Dir(name)))
}

// RepairExtent overwrites the corrupt bytes of an extent with its batch, and syncs the file. The
// batch's operation must be in the write-ahead log and not yet applied, so that nothing else writes
// to the extent. After an error that wraps ErrSync, the caller must stop the process.
func RepairExtent(cfg Config, p Extent, body []byte) error {
	j := &DirectWriteJob{Extent: p, cfg: &cfg, name: p.file(&cfg), body: body}
	if err := j.Run(false); err != nil {
		return err
	}
	return SyncDirectWrites([]*DirectWriteJob{j})
}
