package snapshot

import (
	"errors"
	"path"
)

// IsName reports whether a base name is the name of a checkpoint file.
func IsName(base string) bool {
	s := Store{ext: path.Ext(base)}
	_, numbered := s.number(base)
	return numbered && (s.ext == ExtMetadata || s.ext == ExtPartition)
}

// Verify checks the bytes of a file as Decode does. If it fails, later reports whether they appear
// to come from a later release.
func Verify(name string, b []byte) (later bool, err error) {
	_, err = Decode(name, b)
	version, ok := errors.AsType[*VersionError](err)
	return ok && version.Found > version.Expected || errors.Is(err, ErrLimit), err
}
