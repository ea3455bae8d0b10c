package segment

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"galgo/internal/storage/disk"
)

// ManifestFile is a file that a manifest lists, and the size of the prefix that the manifest
// covers. After decryption, these bytes are equal on all replicas, and they never change.
type ManifestFile struct {
	Name string
	Size int64 // bytes
	log  int   // for a .log file, the index of its segment plus 1; 0 for an index file
}

// Files lists the files of a manifest in the group's directory dir: for each segment, the .log file
// and then the index.
func (m *Manifest) Files(dir string) []ManifestFile {
	files := make([]ManifestFile, 0, 2*len(m.Segments))
	for i := range m.Segments {
		s := &m.Segments[i]
		files = append(files,
			ManifestFile{path.Join(dir, fileName(m.Generation, s.Base, logSuffix)), int64(s.Size), i + 1},
			ManifestFile{path.Join(dir, fileName(m.Generation, s.Base, indexSuffix)), indexPos(s.Entries), 0})
	}
	return files
}

// Verify reads and verifies the messages of a checkpoint that another replica has sent. Call it
// before Restore changes any file, so that corruption on the sender's disk does not spread. src is
// the same as for Restore. The error is a *CorruptionError or an error of src.
func Verify(cfg Config, m *Manifest, src io.ReaderAt) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	buffer := reusedBuffer()
	pos, time := int64(0), uint64(0)
	for i := range m.Segments {
		s := &m.Segments[i]
		w := walker{
			seg: newSegment(&cfg, m.Generation, s.Base), file: io.NewSectionReader(src, pos, int64(s.Size)),
			partition: uint64(cfg.Partition), end: s.Size, next: s.Base, time: time, readSize: windowMax, buffer: buffer,
		}
		for b := []byte{}; b != nil; {
			if b, _, err = w.record(); err != nil {
				return err
			}
		}
		if !continues(w.next, s.Last+1) {
			return w.corruption(fmt.Sprintf("the segment ends at offset %d, but the checkpoint says %d", w.next, s.Last+1))
		}
		pos, time = pos+int64(s.Size)+indexPos(s.Entries), w.time
	}
	return nil
}

// Restore durably creates the files of a checkpoint that another replica has sent. src holds their
// decrypted bytes, back to back in the order of Manifest.Files.
//
// A crash during Restore does not harm this replica's own checkpoint. Restore overwrites existing
// bytes only with the same bytes; in an encrypted file, it skips the batches that are already
// equal. No store of the group may have a job in flight. The caller then opens a new store.
func Restore(cfg Config, m *Manifest, src io.ReaderAt) error {
	return restore(cfg, m, src, (*Manifest).restoreFile)
}

// RestoreByRename is Restore for use at startup. A sync may have failed in the previous process, so
// it relies on no existing file: it writes each file under a temporary name, syncs it and renames
// it. No file of the group may be open.
func RestoreByRename(cfg Config, m *Manifest, src io.ReaderAt) error {
	return restore(cfg, m, src, (*Manifest).restoreByRename)
}

func restore(cfg Config, m *Manifest, src io.ReaderAt, file func(*Manifest, *Config, ManifestFile, *io.SectionReader) error) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	if err := cfg.Disk.MkdirAll(cfg.Dir); err != nil {
		return fmt.Errorf("segment: group %d: %w", cfg.Group, err)
	}
	pos := int64(0)
	for _, f := range m.Files(cfg.Dir) {
		if err := file(m, &cfg, f, io.NewSectionReader(src, pos, f.Size)); err != nil {
			return fmt.Errorf("segment: group %d: restore %s: %w", cfg.Group, f.Name, err)
		}
		pos += f.Size
	}
	if err := m.removeStrays(&cfg); err != nil {
		return fmt.Errorf("segment: group %d: %w", cfg.Group, err)
	}
	if err := cfg.Disk.SyncDir(cfg.Dir); err != nil {
		return fmt.Errorf("%w: group %d: %s: %w", ErrSync, cfg.Group, cfg.Dir, err)
	}
	return nil
}

// removeStrays removes the segments that start in the middle of a segment of the manifest. A
// diverged replica may have created such segments, and Recover would reject them.
func (m *Manifest) removeStrays(cfg *Config) error {
	entries, err := cfg.Disk.List(cfg.Dir)
	if err != nil {
		return err
	}
	files, _ := sortNames(entries)
	for _, f := range files {
		i, named := slices.BinarySearchFunc(m.Segments, f.Base, func(s Info, base uint64) int { return cmp.Compare(s.Base, base) })
		if named || i == 0 || f.Base >= m.Next || f.Generation != m.Generation {
			continue
		}
		if err := cfg.Disk.Remove(path.Join(cfg.Dir, f.file)); err != nil {
			return err
		}
	}
	return nil
}

// restoreChunk is the number of bytes that are copied at a time.
const restoreChunk = 1 << 20

// restoreName is the temporary file name that RestoreByRename uses in the group's directory.
const restoreName = "restore.tmp"

func (m *Manifest) restoreByRename(cfg *Config, f ManifestFile, src *io.SectionReader) error {
	at := f
	at.Name = path.Join(cfg.Dir, restoreName)
	if err := cfg.Disk.Remove(at.Name); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return err
	}
	if err := m.restoreFile(cfg, at, src); err != nil {
		return err
	}
	if err := copyDirectWrites(cfg, f, at.Name, m.keptSize(cfg, f)); err != nil {
		return err
	}
	return cfg.Disk.Rename(at.Name, f.Name)
}

// keptSize returns the size of a restored file, which includes direct writes after the recovery
// point.
func (m *Manifest) keptSize(cfg *Config, f ManifestFile) int64 {
	if f.log == 0 {
		return f.Size
	}
	return max(f.Size, int64(cfg.directEnd(m.Generation, m.Segments[f.log-1].Base)))
}

// copyDirectWrites copies the bytes of f between the recovery point and end to the named file,
// which will replace f.
func copyDirectWrites(cfg *Config, f ManifestFile, name string, end int64) error {
	if end == f.Size {
		return nil
	}
	from, err := cfg.Disk.Open(f.Name)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := cfg.Disk.Open(name)
	if err != nil {
		return err
	}
	defer to.Close()
	if err := copyRange(to, from, f.Size, end); err != nil {
		return err
	}
	if err := to.Sync(); err != nil {
		return fmt.Errorf("%w: %w", ErrSync, err)
	}
	return nil
}

func (m *Manifest) restoreFile(cfg *Config, f ManifestFile, src *io.SectionReader) error {
	file, err := cfg.Disk.Open(f.Name)
	if errors.Is(err, disk.ErrNotExist) {
		file, err = cfg.Disk.Create(f.Name, 0)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	if encryptor := cfg.encryptor(m.Generation); encryptor != nil && f.log > 0 {
		err = m.restoreEncrypted(cfg, encryptor, file, f.log-1, src)
	} else {
		err = copyRange(file, src, 0, f.Size)
	}
	if err != nil {
		return err
	}
	if err := file.Truncate(m.keptSize(cfg, f)); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return fmt.Errorf("%w: %w", ErrSync, err)
	}
	return nil
}

// copyRange copies the bytes from pos to end to the same positions of a file.
func copyRange(file disk.File, from io.ReaderAt, pos, end int64) error {
	src := io.NewSectionReader(from, pos, end-pos)
	buf := make([]byte, min(restoreChunk, end-pos))
	for pos < end {
		n, err := io.ReadFull(src, buf[:min(int64(len(buf)), end-pos)])
		if err != nil {
			return err
		}
		if err := file.WriteAt(buf[:n], pos); err != nil {
			return err
		}
		pos += int64(n)
	}
	return nil
}

// restoreEncrypted encrypts and writes the batches of a segment, starting at the first batch that
// the file does not already have. It must not rewrite the earlier ones: a new nonce gives other
// bytes, and a crash could leave a mix of both versions.
func (m *Manifest) restoreEncrypted(cfg *Config, encryptor *encryptor, file disk.File, i int, src *io.SectionReader) error {
	w := m.walker(cfg, i, src, nil)
	same, err := m.sameBatches(cfg, encryptor, i, file, src)
	if err != nil {
		return err
	}
	var batches [][]byte
	pos, size := int64(same), 0
	flush := func() error {
		err := encryptor.write(file, batches, pos)
		pos, size, batches = pos+int64(size), 0, nil
		return err
	}
	w.buffer = func(n int) []byte { return make([]byte, n) } // batches are kept until they are written
	for {
		b, _, err := w.record()
		switch {
		case err != nil:
			return err
		case b == nil:
			return flush()
		case w.pos <= same:
			continue
		}
		batches, size = append(batches, b), size+len(b)
		if size >= restoreChunk {
			if err := flush(); err != nil {
				return err
			}
		}
	}
}

// sameBatches returns the length of the prefix in which file and src have the same batches.
func (m *Manifest) sameBatches(cfg *Config, encryptor *encryptor, i int, file disk.File, src *io.SectionReader) (same uint64, err error) {
	size, err := file.Size()
	if err != nil {
		return 0, err
	}
	want, have := m.walker(cfg, i, src, nil), m.walker(cfg, i, file, encryptor)
	have.end = min(have.end, uint64(size))
	for have.pos < have.end {
		b, _, err := want.record()
		if err != nil || b == nil {
			return same, err
		}
		got, _, err := have.record()
		if err == nil && got != nil {
			got, err = have.decrypt(got)
		}
		if _, corrupt := errors.AsType[*CorruptionError](err); err != nil && !corrupt {
			return same, err
		}
		if err != nil || !bytes.Equal(got, b) {
			return same, nil
		}
		same = want.pos
	}
	return same, nil
}

// walker returns a walker at the start of segment i of the manifest.
func (m *Manifest) walker(cfg *Config, i int, file io.ReaderAt, encryptor *encryptor) *walker {
	s := &m.Segments[i]
	return &walker{
		seg: newSegment(cfg, m.Generation, s.Base), file: file, partition: uint64(cfg.Partition),
		end: s.Size, next: s.Base, encryptor: encryptor, readSize: restoreChunk, buffer: reusedBuffer(),
	}
}

// Decrypted returns a reader for the plaintext of a file of the manifest, which is the form that
// Restore needs. It returns nil if the file is not encrypted. Each ReadAt opens the file, and
// starts decrypting at the nearest indexed batch. The reader is not safe for concurrent use.
func (m *Manifest) Decrypted(cfg Config, f ManifestFile) (io.ReaderAt, error) {
	cfg, err := cfg.withDefaults()
	encryptor := cfg.encryptor(m.Generation)
	if err != nil || encryptor == nil || f.log == 0 {
		return nil, err
	}
	return &decryptedLog{cfg: &cfg, manifest: m, at: f.log - 1, encryptor: encryptor}, nil
}

// decryptedLog is the reader that Manifest.Decrypted returns.
type decryptedLog struct {
	cfg       *Config
	manifest  *Manifest
	at        int // index of the segment
	encryptor *encryptor
}

// ReadAt implements io.ReaderAt.
func (o *decryptedLog) ReadAt(b []byte, off int64) (int, error) {
	w := o.manifest.walker(o.cfg, o.at, nil, o.encryptor)
	file, err := o.cfg.source(byName).open(w.seg.logName)
	if err != nil {
		return 0, fmt.Errorf("segment: open %s: %w", w.seg.logName, err)
	}
	defer file.Close()
	w.file, w.readSize = file, min(max(len(b), windowMin), windowMax)
	if e, found := o.entry(w.seg, uint64(off)); found {
		near := *w
		near.pos, near.next, near.time = e.pos, e.offset, e.time-1
		n, err := near.copyFrom(b, off)
		if _, corrupt := errors.AsType[*CorruptionError](err); !corrupt {
			return n, err
		}
	}
	return w.copyFrom(b, off)
}

// copyFrom fills b with the decrypted .log file, starting at byte off. The walker must be at or
// before off.
func (w *walker) copyFrom(b []byte, off int64) (n int, err error) {
	for n < len(b) {
		record, _, err := w.record()
		if err == nil && record == nil {
			err = io.EOF
		}
		if err != nil {
			return n, err
		}
		at := int64(w.pos) - int64(len(record))
		if off+int64(n) >= int64(w.pos) {
			continue // it need not be decrypted
		}
		if record, err = w.decrypt(record); err != nil {
			return n, err
		}
		n += copy(b[n:], record[off+int64(n)-at:])
	}
	return n, nil
}

// entry returns the last index entry at or before byte off of the .log file. found is false if the
// index has no such valid entry.
func (o *decryptedLog) entry(s *segment, off uint64) (e indexEntry, found bool) {
	f, err := o.cfg.source(byName).open(s.indexName)
	if err != nil {
		return indexEntry{}, false
	}
	defer f.Close()
	e, found, err = searchIndexFile(f, s.indexIdentity(o.cfg.IndexInterval).seed(), o.manifest.Segments[o.at].Entries, target{byPosition: true, value: off})
	return e, found && err == nil
}

// SegmentBytes returns how many bytes a state transfer sends for segment i: its .log file and its index.
func (m *Manifest) SegmentBytes(i int) int64 {
	return int64(m.Segments[i].Size) + indexPos(m.Segments[i].Entries)
}

// ReadLocal reads the local copy of segment i of another replica's manifest, so that a state
// transfer can skip those bytes. It passes the bytes of the .log file and then those of the index
// to write, in order; they are valid only during the call. It verifies every record, and derives
// the index from the records.
//
// ReadLocal stops without an error where the .log file ends or is corrupt, and at the offset below
// (see Store.WrittenBelow). The rest must come from the other replica. It returns only the errors
// of write.
func (m *Manifest) ReadLocal(cfg Config, i int, below uint64, write func(b []byte) error) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil // the caller installs the checkpoint next, which reports the invalid Config
	}
	seg := newSegment(&cfg, m.Generation, m.Segments[i].Base)
	file, err := cfg.source(byName).open(seg.logName)
	if err != nil {
		return nil
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return nil
	}
	want := &m.Segments[i]
	w := walker{
		seg: seg, file: file, partition: uint64(cfg.Partition), end: min(uint64(size), want.Size), next: want.Base, readSize: windowMax, buffer: reusedBuffer(),
	}
	for {
		b, head, err := w.record()
		if err != nil || b == nil || head.base >= below {
			break
		}
		seg.append(head.length, head.base, head.count, head.time, cfg.IndexInterval)
		if err := write(b); err != nil {
			return err
		}
	}
	if seg.size != want.Size || seg.entries() != want.Entries {
		return nil
	}
	id := seg.indexIdentity(cfg.IndexInterval)
	index := id.appendHeader(make([]byte, 0, indexPos(want.Entries)))
	return write(appendEntries(index, id.seed(), 0, seg.memIndex))
}
