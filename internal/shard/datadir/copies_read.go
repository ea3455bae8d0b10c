package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"galgo/internal/replica/corruption"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
)

// copiedNames lists the files that have copies. Those with fixed names need not exist.
func copiedNames(d disk.Disk) ([]string, error) {
	shards, err := disk.Names(d, layout.Shards)
	if err != nil {
		return nil, err
	}
	dirs := []string{layout.MetadataSnapshots}
	for _, s := range shards {
		if i, err := strconv.ParseUint(s, 10, 32); err == nil {
			dirs = append(dirs, layout.ShardCheckpoints(uint32(i)))
		}
	}
	all := append([]string{layout.Identity, layout.Life}, superblock.Names(layout.Metadata)...)
	for _, dir := range dirs {
		names, err := disk.Names(d, dir)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if snapshot.IsName(name) {
				all = append(all, path.Join(dir, name))
			}
		}
	}
	return all, nil
}

// copiedFile is what was read of a file that has a copy, or of that copy.
type copiedFile struct {
	name         string
	kind         corruption.Kind
	bytes        []byte
	err          error // why it cannot be used
	newerVersion bool  // it says that a later galgo wrote it

	verify func(name string, b []byte) (newerVersion bool, err error)
}

// readCopied reads and verifies a file. That needs no key.
func readCopied(d disk.Disk, name string) copiedFile {
	f := copiedFile{name: name, kind: corruption.InSuperblock, verify: superblock.Verify}
	limit := int64(superblock.FileMax)
	original := strings.TrimSuffix(name, disk.CopySuffix)
	if snapshot.IsName(path.Base(original)) {
		f.kind, f.verify, limit = corruption.InCheckpoint, snapshot.Verify, snapshot.SizeMax
	}
	if f.bytes, f.err = readUpTo(d, name, limit+1); f.err == nil { // one more tells a longer file
		f.newerVersion, f.err = f.verify(original, f.bytes)
	}
	return f
}

func readUpTo(d disk.Disk, name string, limit int64) ([]byte, error) {
	f, err := d.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, min(size, limit))
	n, err := f.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return b[:n], nil
}

func (f copiedFile) missing() bool { return errors.Is(f.err, disk.ErrNotExist) }

func (f copiedFile) isSlot() bool { return path.Dir(f.name) == layout.Metadata }

// canReplace reports whether f may take the place of the other one. A missing file is not brought
// back: somebody has removed it, or it never got its name. Only a slot is, as no start would
// miss it.
func (f copiedFile) canReplace(other copiedFile) bool {
	if f.err != nil || other.err == nil || other.missing() && !other.isSlot() {
		return false
	}
	return !other.newerVersion || other.verifiesWithVersionOf(f)
}

// versionEnd is the byte up to which each of these files has had its magic and its version.
const versionEnd = 12

// verifiesWithVersionOf tells a damaged version from a later one: the checksum covers it. The
// two files may differ right behind the version, so the bytes are taken over one by one.
func (f copiedFile) verifiesWithVersionOf(intact copiedFile) bool {
	b := bytes.Clone(f.bytes)
	for i := range min(len(b), versionEnd) {
		b[i] = intact.bytes[i]
		if _, err := f.verify(f.name, b); err == nil {
			return true
		}
	}
	return false
}

func (f copiedFile) repairedFrom(source copiedFile) corruption.Finding {
	return corruption.Finding{Kind: f.kind, File: f.name, Detail: fmt.Sprintf("written again from %s (%s)", source.name, corruption.WithoutAdvice(f.err))}
}

// ReadIdentity reads FORMAT itself, and never its copy.
func ReadIdentity(d disk.Disk) (superblock.Identity, error) {
	return superblock.DecodeIdentity(readCopied(d, layout.Identity).bytes)
}
