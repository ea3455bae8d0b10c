package superblock

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"path"
)

// FileMax is the length of the longest file of this package.
const FileMax = recordMax

// Names returns the names of the two slots in dir.
func Names(dir string) []string {
	return []string{path.Join(dir, slotNames[0]), path.Join(dir, slotNames[1])}
}

// Verify checks the bytes of FORMAT, LIFE or a slot, according to the name. If it fails, later
// reports whether they have a version above those that this release knows.
func Verify(name string, b []byte) (later bool, err error) {
	switch name {
	case IdentityName:
		_, err = DecodeIdentity(b)
		version, ok := errors.AsType[*IdentityVersionError](err)
		return ok && version.Found > version.Expected, err
	case BootName:
		_, err = DecodeBoot(b)
		version, ok := bytes.CutPrefix(b, []byte(bootMagic))
		return ok && len(version) >= 2 && binary.LittleEndian.Uint16(version) > bootVersion, err
	}
	if slot := DecodeSlot(b); slot.State != SlotValid {
		return slot.Version > recordVersion, fmt.Errorf("%w: %s: %v", ErrUnreadable, name, slot)
	}
	return false, nil
}
