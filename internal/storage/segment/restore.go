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

// ManifestFile is a file that a checkpoint names, and how many bytes of it the checkpoint
// covers. Decrypted, these bytes are the same on every replica, and they never change.
type ManifestFile struct {
	Name string
	Size int64 // bytes
	log  int   // number of the segment whose log it is, from 1; 0: it is an index
}

// Files lists the files of a checkpoint, in order: of each segment the log and then the
// index. dir is the directory of the group.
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

// Verify reads and verifies the messages of a checkpoint that came from another replica. It
// is called before Restore changes anything here, so that damage on the other replica's disk
// does not spread. src is as for Restore. The error is a *CorruptionError or one of src.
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
			return w.corruption(fmt.Sprintf("it ends at offset %d, the checkpoint says %d", w.next, s.Last+1))
		}
		pos, time = pos+int64(s.Size)+indexPos(s.Entries), w.time
	}
	return nil
}

// Restore makes the files of a checkpoint that came from another replica, durably. src has
// their bytes, decrypted, back to back in the order of Files.
//
// A crash during Restore does not harm the checkpoint that this replica has: where files are
// there already, Restore writes the same bytes over them or, if they are encrypted, leaves the
// batches that are equal as they are. No machine of the group may have a job in flight. The
// host calls Open next.
func Restore(cfg Config, m *Manifest, src io.ReaderAt) error {
	return restore(cfg, m, src, (*Manifest).restoreFile)
}

// RestoreByRename is Restore for the start of a process. Syncs may have failed in the process
// before, so it does not rely on any file that is there: it makes each one anew under another
// name, syncs it, and renames it. No file of the group may be open.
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

// removeStrays removes the segments that begin within one of the checkpoint. A replica whose
// state was wrong may have begun such, and Open would refuse them.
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

// restoreChunk is how much is copied at a time, in bytes.
const restoreChunk = 1 << 20

// restoreName is the name under which RestoreByRename makes a file, in the directory of the
// group.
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

// keptSize is the length of a restored file: batches may be placed behind the checkpoint.
func (m *Manifest) keptSize(cfg *Config, f ManifestFile) int64 {
	if f.log == 0 {
		return f.Size
	}
	return max(f.Size, int64(cfg.directEnd(m.Generation, m.Segments[f.log-1].Base)))
}

// copyDirectWrites copies what a file has between the checkpoint and end to the file that replaces it.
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

// restoreEncrypted encrypts the batches of a segment and writes them, from the first one on
// that the file does not have. Those before it are not written again: encrypted again they
// would be other bytes, and a crash could leave a mixture of both.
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

// sameBatches returns up to which byte a file has the same batches as src.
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

// walker walks the log of the i-th segment of a checkpoint, from its beginning.
func (m *Manifest) walker(cfg *Config, i int, file io.ReaderAt, encryptor *encryptor) *walker {
	s := &m.Segments[i]
	return &walker{
		seg: newSegment(cfg, m.Generation, s.Base), file: file, partition: uint64(cfg.Partition),
		end: s.Size, next: s.Base, encryptor: encryptor, readSize: restoreChunk, buffer: reusedBuffer(),
	}
}

// Decrypted returns a reader that decrypts a file of a checkpoint, as Restore needs it; nil if
// the file is not encrypted. Each ReadAt opens the file, and decrypts from the batch on that
// the index names. The reader may be used by one goroutine at a time.
func (m *Manifest) Decrypted(cfg Config, f ManifestFile) (io.ReaderAt, error) {
	cfg, err := cfg.withDefaults()
	encryptor := cfg.encryptor(m.Generation)
	if err != nil || encryptor == nil || f.log == 0 {
		return nil, err
	}
	return &decryptedLog{cfg: &cfg, manifest: m, at: f.log - 1, encryptor: encryptor}, nil
}

// decryptedLog is the result of Opened: the decrypted log of a segment.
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

// copyFrom fills b with the decrypted log, from byte off on. The walker must be at off or
// before it.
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

// entry returns the index entry from which byte off of the log is reached; found is false if
// the index has none that verifies.
func (o *decryptedLog) entry(s *segment, off uint64) (e indexEntry, found bool) {
	f, err := o.cfg.source(byName).open(s.indexName)
	if err != nil {
		return indexEntry{}, false
	}
	defer f.Close()
	e, found, err = searchIndexFile(f, s.indexIdentity(o.cfg.IndexInterval).seed(), o.manifest.Segments[o.at].Entries, target{byPosition: true, value: off})
	return e, found && err == nil
}

// SegmentBytes returns how many bytes of segment i are sent to another replica: those of
// the log and then those of the index.
func (m *Manifest) SegmentBytes(i int) int64 {
	return int64(m.Segments[i].Size) + indexPos(m.Segments[i].Entries)
}

// ReadLocal reads what this replica has of segment i of a checkpoint that another replica made,
// so that it need not be sent over the network. It passes the bytes of the log and then those
// of the index to write, in order. Each record of the log is verified, and the index is derived
// from them. Present stops without an error where the log ends or does not verify, and at
// the offset below (see Store.WrittenBelow): the rest has to come from others. The bytes are
// valid during the call of write. The only errors are those of write.
func (m *Manifest) ReadLocal(cfg Config, i int, below uint64, write func(b []byte) error) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil // the caller installs the checkpoint next, which refuses this Config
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
