// Package inspect checks data directories offline, for galgo inspect and galgo verify.
//
// An [Inspector] checks the files of one directory, one kind at a time. It never writes and takes no
// lock, so it also works next to a running server. [Verify] and [Repair] lock the directories of
// stopped nodes and pass them to package verify. The report types are the JSON output of the
// commands, so their members are stable.
package inspect

import (
	"errors"
	"iter"
	"maps"
	"path"
	"slices"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
)

// Inspector is an open data directory and the problems found in it. Its checks return an error only
// if they cannot continue; corruption goes into their reports and into Problems.
type Inspector struct {
	disk      *readOnly
	vault     *cipher.Vault        // nil: encrypted data is not decrypted
	encrypted map[cipher.ID]uint64 // number of items encrypted with each key
	problems  []error
}

// Open opens a data directory for reading.
func Open(dir string) (*Inspector, error) {
	d, err := openReadOnly(dir)
	if err != nil {
		return nil, err
	}
	return &Inspector{disk: d}, nil
}

func (in *Inspector) Close() error { return in.disk.Close() }

// UseKeys makes later checks decrypt the data, if the directory is encrypted. keys may be nil.
func (in *Inspector) UseKeys(keys *cipher.Ring) {
	id, err := superblock.ReadIdentity(in.disk) // the check of the superblock reports the error
	if err == nil && cipher.ID(id.Key) != (cipher.ID{}) {
		in.vault = keys.Vault(id.Node)
	}
}

// Decrypts reports whether the checks decrypt encrypted data, in addition to verifying its
// checksums.
func (in *Inspector) Decrypts() bool { return in.vault != nil }

// Problems returns the corruption that the checks have found so far.
func (in *Inspector) Problems() []error { return in.problems }

// KeysInUse yields each encryption key that the checks have seen, in order, and the number of items
// that are encrypted with it.
func (in *Inspector) KeysInUse() iter.Seq2[cipher.ID, uint64] {
	return func(yield func(cipher.ID, uint64) bool) {
		for _, id := range slices.SortedFunc(maps.Keys(in.encrypted), func(a, b cipher.ID) int { return slices.Compare(a[:], b[:]) }) {
			if !yield(id, in.encrypted[id]) {
				return
			}
		}
	}
}

// countKey counts n items that are encrypted with key.
func (in *Inspector) countKey(key cipher.ID, n uint64) {
	if key == (cipher.ID{}) {
		return
	}
	if in.encrypted == nil {
		in.encrypted = map[cipher.ID]uint64{}
	}
	in.encrypted[key] += n
}

// problem records a problem and returns its text for the report; "" if err is nil.
func (in *Inspector) problem(err error) string {
	if err == nil {
		return ""
	}
	in.problems = append(in.problems, err)
	return err.Error()
}

// dirs lists the directories in dir. There are none if dir does not exist.
func (in *Inspector) dirs(dir string) ([]string, error) {
	entries, err := in.disk.List(dir)
	if errors.Is(err, disk.ErrNotExist) {
		return nil, nil
	}
	var all []string
	for _, e := range entries {
		if e.Dir {
			all = append(all, path.Join(dir, e.Name))
		}
	}
	return all, err
}
