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

// BootName is the file at the root of the data directory that holds the Life of a replica
// in a cluster.
const BootName = layout.Life

// BootSize is the exact length of the file in bytes.
const BootSize = 32

const (
	lifeMagic   = "GALGOLIF"
	lifeVersion = 1
)

// ErrBootCorrupt: the file does not verify.
var ErrBootCorrupt = errors.New("superblock: file of the replica's lives is corrupt")

// Boot numbers the lives of a replica; a life is one run of its process. The number is
// durable before the replica speaks to others. The file exists from the first life on
// that takes part in the cluster. All little-endian:
//
//	off  size  field
//	  0     8  magic     "GALGOLIF"
//	  8     2  version   1
//	 10     1  past      1: another node has heard a life that this disk does not know of
//	 11     5  reserved  zero
//	 16     8  number    of the latest life, growing
//	 24     8  checksum  XXH3-64 over all before it
type Boot struct {
	Number   uint64
	Outdated bool
}

// Append appends the encoded life to b.
func (l Boot) Append(b []byte) []byte {
	start := len(b)
	le := binary.LittleEndian
	b = append(b, lifeMagic...)
	b = le.AppendUint16(b, lifeVersion)
	var past byte
	if l.Outdated {
		past = 1
	}
	b = append(b, past, 0, 0, 0, 0, 0)
	b = le.AppendUint64(b, l.Number)
	return le.AppendUint64(b, xxh3.Hash(b[start:]))
}

// DecodeBoot decodes the bytes of the file.
func DecodeBoot(b []byte) (Boot, error) {
	le := binary.LittleEndian
	switch {
	case len(b) != BootSize || string(b[:8]) != lifeMagic || xxh3.Hash(b[:24]) != le.Uint64(b[24:]):
		return Boot{}, fmt.Errorf("%w: %s does not verify; check the device, and replace this replica's disk", ErrBootCorrupt, BootName)
	case le.Uint16(b[8:]) != lifeVersion:
		return Boot{}, fmt.Errorf("%w: %s has version %d, this galgo knows %d; start the version of galgo that wrote it", ErrBootCorrupt, BootName, le.Uint16(b[8:]), lifeVersion)
	}
	return Boot{Number: le.Uint64(b[16:]), Outdated: b[10] == 1}, nil
}

// WriteBoot makes a life durable, with a second copy.
func WriteBoot(d disk.Disk, l Boot) error {
	if err := disk.Replace(disk.WithCopies(d), BootName, [][]byte{l.Append(nil)}); err != nil {
		return fmt.Errorf("superblock: write %s: %w", BootName, err)
	}
	return nil
}

// ReadBoot reads the latest life; false if the replica has never taken part in a cluster.
// It syncs the directory first, for the same reason as Open.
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
	var b [BootSize + 1]byte // one more tells a longer file
	n, err := f.ReadAt(b[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return Boot{}, false, fmt.Errorf("superblock: read %s: %w", BootName, err)
	}
	l, err := DecodeBoot(b[:n])
	return l, err == nil, err
}
