package superblock

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
)

// BootName is the file at the root of the data directory that holds the Boot of a cluster node.
const BootName = layout.Boot

// BootSize is the exact length of the file in bytes.
const BootSize = 32

const (
	bootMagic   = "GALGOLIF"
	bootVersion = 1
)

// ErrBootCorrupt: the boot number file is corrupt or has an unknown version.
var ErrBootCorrupt = errors.New("superblock: the file with the boot number is corrupt")

// Boot holds the boot number, which grows with each start of a replica's process. The number is
// durable before the replica sends a message to its peers. The file exists from the first start
// that takes part in the cluster. All little-endian:
//
//	off  size  field
//	  0     8  magic     "GALGOLIF"
//	  8     2  version   1
//	 10     1  outdated  1: a peer has seen a later boot number, so this disk is an outdated copy
//	 11     5  reserved  zero
//	 16     8  number    the latest boot number
//	 24     8  checksum  XXH3-64 over all before it
type Boot struct {
	Number   uint64
	Outdated bool
}

// Append appends the encoded boot record to b.
func (l Boot) Append(b []byte) []byte {
	start := len(b)
	le := binary.LittleEndian
	b = append(b, bootMagic...)
	b = le.AppendUint16(b, bootVersion)
	var outdated byte
	if l.Outdated {
		outdated = 1
	}
	b = append(b, outdated, 0, 0, 0, 0, 0)
	b = le.AppendUint64(b, l.Number)
	return le.AppendUint64(b, xxh3.Hash(b[start:]))
}

// DecodeBoot decodes the bytes of the file.
func DecodeBoot(b []byte) (Boot, error) {
	le := binary.LittleEndian
	switch {
	case len(b) != BootSize || string(b[:8]) != bootMagic || xxh3.Hash(b[:24]) != le.Uint64(b[24:]):
		return Boot{}, fmt.Errorf("%w: %s does not verify; check the device, and replace this replica's disk", ErrBootCorrupt, BootName)
	case le.Uint16(b[8:]) != bootVersion:
		return Boot{}, fmt.Errorf("%w: %s has version %d, this galgo knows %d; start the version of galgo that wrote it", ErrBootCorrupt, BootName, le.Uint16(b[8:]), bootVersion)
	}
	return Boot{Number: le.Uint64(b[16:]), Outdated: b[10] == 1}, nil
}

// WriteBoot durably writes the boot record, with a second copy.
func WriteBoot(d disk.Disk, l Boot) error {
	if err := disk.Replace(disk.WithCopies(d), BootName, [][]byte{l.Append(nil)}); err != nil {
		return fmt.Errorf("superblock: write %s: %w", BootName, err)
	}
	return nil
}

// ReadBoot reads the boot record. It returns false if the replica has never taken part in a
// cluster. It syncs the directory first, for the same reason as Open.
func ReadBoot(d disk.Disk) (Boot, bool, error) {
	if err := d.SyncDir("."); err != nil {
		return Boot{}, false, fmt.Errorf("superblock: read %s: %w", BootName, err)
	}
	f, err := d.Open(BootName)
	if errors.Is(err, disk.ErrNotExist) {
		return Boot{}, false, nil
	}
	if err != nil {
		return Boot{}, false, fmt.Errorf("superblock: read %s: %w", BootName, err)
	}
	defer f.Close()
	var b [BootSize + 1]byte // one extra byte detects a file that is too long
	n, err := f.ReadAt(b[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return Boot{}, false, fmt.Errorf("superblock: read %s: %w", BootName, err)
	}
	l, err := DecodeBoot(b[:n])
	return l, err == nil, err
}
