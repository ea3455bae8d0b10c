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

// copiedNames lists the files that have second copies. It includes the files with fixed names even
// if they do not exist.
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
	all := append([]string{layout.Identity, layout.Boot}, superblock.Names(layout.Metadata)...)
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

// copiedFile is the result of reading a file that has a second copy, or of reading that copy.
type copiedFile struct {
	name         string
	kind         corruption.Kind
	bytes        []byte
	err          error // why the file is unusable
	newerVersion bool  // its header claims a newer format version

	verify func(name string, b []byte) (newerVersion bool, err error)
}

// readCopied reads and verifies a file. Verification needs no encryption key.
func readCopied(d disk.Disk, name string) copiedFile {
	f := copiedFile{name: name, kind: corruption.InSuperblock, verify: superblock.Verify}
	limit := int64(superblock.FileMax)
	original := strings.TrimSuffix(name, disk.CopySuffix)
	if snapshot.IsName(path.Base(original)) {
		f.kind, f.verify, limit = corruption.InCheckpoint, snapshot.Verify, snapshot.SizeMax
	}
	f.bytes, f.err = readUpTo(d, name, limit+1) // the extra byte reveals a file that is too long
	if f.err == nil {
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

// canReplace reports whether f may overwrite other. A missing file is not restored, because it was
// either deleted or never committed by a rename. The exception is a superblock slot, whose loss
// startup would not notice.
func (f copiedFile) canReplace(other copiedFile) bool {
	if f.err != nil || other.err == nil || other.missing() && !other.isSlot() {
		return false
	}
	return !other.newerVersion || other.verifiesWithVersionOf(f)
}

// versionEnd is the offset within which every version of these files has its magic and its version
// number.
const versionEnd = 12

// verifiesWithVersionOf distinguishes a corrupt version number from a really newer file: if the
// checksum matches with the version of the intact copy, the number was corrupt. The two files may
// differ right after the version, so it copies one byte at a time.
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
	return corruption.Finding{Kind: f.kind, File: f.name, Detail: fmt.Sprintf("restored from %s (%s)", source.name, corruption.WithoutAdvice(f.err))}
}

// ReadIdentity reads FORMAT itself, and never its copy.
func ReadIdentity(d disk.Disk) (superblock.Identity, error) {
	return superblock.DecodeIdentity(readCopied(d, layout.Identity).bytes)
}
