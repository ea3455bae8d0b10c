package segment

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
)

// This file reads placed batches for the log, which has no copy of them: at a start, and for
// other replicas. Of a Config it needs Group, Disk and Vault.

// File returns the name of the file in which the batch of a group lies.
func (p Extent) File(group uint64) string { return p.file(&Config{Group: group}) }

// file returns the name of the file in which the batch lies.
func (p Extent) file(cfg *Config) string {
	return path.Join(cmp.Or(cfg.Dir, Dir(cfg.Group)), fileName(p.Generation, p.Base, logSuffix))
}

// ReadExtent returns a placed batch, decrypted. check compares it with what the log says of it:
// a batch that is sound may still be that of an operation which was replaced. The error is a
// *CorruptionError or one of the disk.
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

// RewriteExtents makes placed batches durable of which a start cannot know that they are. To
// sync them is not enough: after a sync that failed in the process before, they can be read and
// will never reach the device. check(i, b) is as for ReadExtent. RewriteExtents stops at the
// first batch that is torn or missing, and returns how many are before it.
func RewriteExtents(cfg Config, all []Extent, check func(i int, b []byte) error) (whole int, err error) {
	for whole < len(all) && err == nil {
		whole, err = rewriteSegment(&cfg, all, whole, check)
	}
	if errors.Is(err, ErrCorrupt) || errors.Is(err, ErrMissing) {
		return whole, nil
	}
	return whole, err
}

// rewriteSegment is RewriteExtents for batch i and those behind it in its segment. It returns the
// index of the first one that it has not made durable.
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

// rewrite writes the very bytes that it has verified.
func rewrite(cfg *Config, f disk.File, p Extent, check func([]byte) error) error {
	stored, err := readStored(cfg, f, p)
	if err != nil {
		return err
	}
	opened := stored
	if cfg.Vault != nil {
		opened = append(make([]byte, 0, cap(stored)), stored...)
	}
	if err := verifyStored(cfg, opened, p, check); err != nil {
		return err
	}
	return f.WriteAt(stored, int64(p.Pos))
}

func openExtent(cfg *Config, p Extent) (disk.File, error) {
	f, err := cfg.Disk.Open(p.file(cfg))
	if errors.Is(err, disk.ErrNotExist) {
		return nil, p.corruption(cfg, ErrMissing, "the file is not there")
	}
	return f, err
}

// readStored reads a batch as the file has it, with the room behind it that the cipher needs.
func readStored(cfg *Config, f disk.File, p Extent) ([]byte, error) {
	b := make([]byte, p.Size, p.Size+cipher.TagSize)
	switch n, err := f.ReadAt(b, int64(p.Pos)); {
	case n == len(b):
		return b, nil
	case errors.Is(err, io.EOF):
		return nil, p.corruption(cfg, ErrMissing, fmt.Sprintf("the file has %d of them", n))
	default:
		return nil, err
	}
}

// verifyStored decrypts a batch in place, and verifies it.
func verifyStored(cfg *Config, b []byte, p Extent, check func([]byte) error) (err error) {
	if s := cfg.encryptor(p.Generation); s != nil {
		if err = checkEncrypted(b); err == nil {
			err = s.decrypt(b)
		}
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
		Reason: fmt.Sprintf("the write-ahead log names a batch of %d bytes here: %s", p.Size, found),
	}
}

// EnsureExtentFiles makes the files of cfg.Placed that are lost, empty and durably, so that RepairExtent and the
// machine find them. It runs before Open.
func EnsureExtentFiles(cfg Config) error {
	last := ""
	for _, p := range cfg.DirectWrites {
		if name := p.file(&cfg); name != last {
			if err := ensureFile(cfg.Disk, name); err != nil {
				return fmt.Errorf("segment: group %d: make %s anew: %w", cfg.Group, name, err)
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

// RepairExtent writes a placed batch over its damaged bytes, and syncs it. Its operation must be in the log and
// not applied: then nothing else writes there. After an error that wraps ErrSync the host must stop.
func RepairExtent(cfg Config, p Extent, body []byte) error {
	j := &DirectWriteJob{Extent: p, cfg: &cfg, name: p.file(&cfg), body: body}
	if err := j.Run(false); err != nil {
		return err
	}
	return SyncDirectWrites([]*DirectWriteJob{j})
}
