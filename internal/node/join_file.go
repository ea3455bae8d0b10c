package node

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/zeebo/xxh3"

	"galgo/internal/cluster/peer"
	"galgo/internal/storage/disk"
)

const (
	joinFileName    = "JOIN"
	joinFileMagic   = "GALGOJOI"
	joinFileVersion = 1
	joinFileMin     = 34
	joinFileMax     = 64 << 10
)

// joinFile is what a node that is no founder knows before it has the metadata. It is written before the node asks to be
// admitted, and again with the response.
//
//	off  size  field
//	  0     8  magic      "GALGOJOI"
//	  8     2  version    1
//	 10    16  disk       the id that formatting gives it
//	 26     n  admission  as in the handshake; nothing before the response
//	        8  checksum   XXH3-64 over all before it
type joinFile struct {
	disk peer.DiskID
	peer.Admission
}

func (f *joinFile) admitted() bool { return f.MemberID > 0 }

func (f *joinFile) encode() []byte {
	b := append(binary.LittleEndian.AppendUint16([]byte(joinFileMagic), joinFileVersion), f.disk[:]...)
	if f.admitted() {
		b = f.Append(b)
	}
	return binary.LittleEndian.AppendUint64(b, xxh3.Hash(b))
}

func decodeJoinFile(b []byte) (f joinFile, err error) {
	le, end := binary.LittleEndian, len(b)-8
	switch {
	case len(b) < joinFileMin || string(b[:8]) != joinFileMagic || xxh3.Hash(b[:end]) != le.Uint64(b[end:]):
		return f, fmt.Errorf("%s is corrupt; check the device, and join with an empty data directory", joinFileName)
	case le.Uint16(b[8:]) != joinFileVersion:
		return f, fmt.Errorf("%s has version %d, this galgo knows %d; start the version of galgo that wrote it", joinFileName, le.Uint16(b[8:]), joinFileVersion)
	}
	if f.disk = peer.DiskID(b[10:26]); len(b) == joinFileMin {
		return f, nil
	}
	f.Admission, err = peer.DecodeAdmission(b[26:end])
	if _, named := f.WithDisk(f.disk); err != nil || !named || !f.admitted() {
		return joinFile{}, fmt.Errorf("%s has no valid admission of its disk; join with an empty data directory", joinFileName)
	}
	return f, nil
}

// readJoinFile returns the zero value if there is no file.
func readJoinFile(d disk.Disk) (joinFile, error) {
	f, err := d.Open(joinFileName)
	if errors.Is(err, disk.ErrNotExist) {
		return joinFile{}, nil
	}
	if err != nil {
		return joinFile{}, fmt.Errorf("read %s: %w", joinFileName, err)
	}
	defer f.Close()
	b := make([]byte, joinFileMax)
	n, err := f.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return joinFile{}, fmt.Errorf("read %s: %w", joinFileName, err)
	}
	return decodeJoinFile(b[:n])
}

func (f *joinFile) write(d disk.Disk) error {
	return disk.Replace(d, joinFileName, [][]byte{f.encode()})
}

func removeJoinFile(d disk.Disk) error {
	if err := d.Remove(joinFileName); err != nil {
		return err
	}
	return d.SyncDir(".")
}
