package snapshot

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
)

// Extensions of the files of the metadata and of partitions.
const (
	ExtMetadata  = ".snap" // metadata/snapshot/<op>.snap
	ExtPartition = ".ckpt" // shards/<n>/checkpoint/<number>.ckpt

	// digits is the width of the number in a file name. It fits every uint64, so that names sort in
	// numeric order.
	digits = 20
)

// Store is a directory of checkpoints, each under its number: the op for the metadata, a
// counter for partitions.
type Store struct {
	d     disk.Disk
	dir   string
	ext   string
	vault *cipher.Vault // nil if files are not encrypted
}

// NewStore returns a store for the files with the given extension in dir, which must exist before
// the first use. With a vault it writes and reads only encrypted files.
func NewStore(d disk.Disk, dir, ext string, vault *cipher.Vault) *Store {
	return &Store{d: d, dir: dir, ext: ext, vault: vault}
}

// Name returns the name of the file with a number.
func (s *Store) Name(number uint64) string {
	return path.Join(s.dir, fmt.Sprintf("%0*d%s", digits, number, s.ext))
}

// Write makes a checkpoint durable under a number and returns its checksum, for the superblock. An
// existing file with that number is replaced. The data of the sections is not copied and must not
// change until Write returns.
//
// The error is ErrLimit, before anything is written, or a *disk.ReplaceError. After an error the
// older checkpoints are untouched and still needed: the caller must not free them or the WAL.
func (s *Store) Write(number uint64, h Header, sections []Section) (Sum, error) {
	name := s.Name(number)
	c, err := build(h, sections, s.vault)
	if err != nil {
		return Sum{}, fmt.Errorf("%w (%s)", err, name)
	}
	if err := disk.Replace(s.d, name, c.pieces); err != nil {
		return Sum{}, fmt.Errorf("snapshot: write checkpoint %d: %w", number, err)
	}
	return c.sum, nil
}

// Read returns the checkpoint with a number, verified and decrypted. The error comes from the disk
// (disk.ErrNotExist if there is no such file), from Decode, or from Snapshot.Open.
func (s *Store) Read(number uint64) (*Snapshot, error) {
	found, err := s.ReadClosed(number)
	if err == nil {
		err = found.Open(s.vault)
	}
	if err != nil {
		return nil, err
	}
	return found, nil
}

// ReadClosed is Read without decryption, so it needs no key. It still verifies the checksums.
func (s *Store) ReadClosed(number uint64) (*Snapshot, error) {
	name := s.Name(number)
	b, err := readFile(s.d, name)
	if err != nil {
		return nil, err
	}
	return Decode(name, b)
}

// readFile reads a whole file. It verifies the header first, so that no memory is allocated
// for a length that was not checked.
func readFile(d disk.Disk, name string) ([]byte, error) {
	f, err := d.Open(name)
	if err != nil {
		return nil, fmt.Errorf("snapshot: read %s: %w", name, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, fmt.Errorf("snapshot: read %s: %w", name, err)
	}
	var head [headerSize]byte
	n, err := f.ReadAt(head[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("snapshot: read %s: %w", name, err)
	}
	if _, err := decodeHeader(name, head[:n], size); err != nil {
		return nil, err
	}
	b := make([]byte, size)
	if n, err := f.ReadAt(b, 0); err != nil {
		return nil, fmt.Errorf("snapshot: read %s: byte %d of %d: %w", name, n, size, err)
	}
	return b, nil
}

// Renew durably rewrites a checkpoint that the caller has verified. The directory fsync may have
// failed after the first write, and no later fsync would make that name durable.
func (s *Store) Renew(number uint64) error {
	b, err := readFile(s.d, s.Name(number))
	if err != nil {
		return err
	}
	if err := disk.Replace(s.d, s.Name(number), [][]byte{b}); err != nil {
		return fmt.Errorf("snapshot: renew checkpoint %d: %w", number, err)
	}
	return nil
}

// Generation is a checkpoint file that exists. It was not verified: Read does that.
type Generation struct {
	Number uint64
	Name   string
	Size   int64 // bytes
}

// List returns the checkpoints in the directory, newest first. It first syncs the directory,
// because the previous process may have been killed between a rename and its sync. That file would
// be readable now, but a power loss could remove it after the superblock refers to it.
func (s *Store) List() ([]Generation, error) {
	if err := s.d.SyncDir(s.dir); err != nil {
		return nil, fmt.Errorf("snapshot: list %s: %w", s.dir, err)
	}
	entries, err := s.d.List(s.dir)
	if err != nil {
		return nil, fmt.Errorf("snapshot: list %s: %w", s.dir, err)
	}
	var found []Generation
	for _, e := range slices.Backward(entries) {
		if number, ok := s.number(e.Name); ok && !e.Dir {
			found = append(found, Generation{Number: number, Name: path.Join(s.dir, e.Name), Size: e.Size})
		}
	}
	return found, nil
}

// number returns the number in a name of this store: 20 digits and the extension.
func (s *Store) number(base string) (uint64, bool) {
	stem, ok := strings.CutSuffix(base, s.ext)
	if !ok || len(stem) != digits {
		return 0, false
	}
	var n uint64
	for _, c := range []byte(stem) {
		d := uint64(c - '0')
		if c < '0' || c > '9' || n > (1<<64-1-d)/10 {
			return 0, false
		}
		n = n*10 + d
	}
	return n, true
}

// Prune removes all but the newest keep checkpoints, oldest first, along with their second copies
// and the temporary files of interrupted writes. Call it only when the superblock refers to the
// newest checkpoint. If it fails, the next Prune removes the rest. It ignores other files.
func (s *Store) Prune(keep int) error {
	if keep < 1 {
		panic(fmt.Sprintf("snapshot: bug: prune %s down to %d: the newest is needed", s.dir, keep))
	}
	entries, err := s.d.List(s.dir)
	if err != nil {
		return fmt.Errorf("snapshot: prune %s: %w", s.dir, err)
	}
	doomed := s.unneeded(entries, keep)
	for _, base := range doomed {
		if err := s.d.Remove(path.Join(s.dir, base)); err != nil {
			return fmt.Errorf("snapshot: prune %s: %w", s.dir, err)
		}
	}
	if len(doomed) == 0 {
		return nil
	}
	return s.d.SyncDir(s.dir)
}

// unneeded returns the names that Prune removes, in order.
func (s *Store) unneeded(entries []disk.Entry, keep int) []string {
	with := func(suffixes ...string) (names []string) {
		for _, e := range entries {
			end := min(len(e.Name), digits+len(s.ext))
			if _, ok := s.number(e.Name[:end]); ok && !e.Dir && slices.Contains(suffixes, e.Name[end:]) {
				names = append(names, e.Name)
			}
		}
		return names
	}
	generations := with("")
	old := max(0, len(generations)-keep)
	copies := slices.DeleteFunc(with(disk.CopySuffix), func(name string) bool {
		return slices.Contains(generations[old:], strings.TrimSuffix(name, disk.CopySuffix))
	})
	return slices.Concat(with(disk.TmpSuffix, disk.NewSuffix, disk.CopySuffix+disk.TmpSuffix), generations[:old], copies)
}
