package partition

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

// CheckpointFile is a file that a checkpoint names, and how many bytes of it the checkpoint
// covers. Decrypted, these bytes are the same on every replica, and they never change.
type CheckpointFile struct {
	Name string
	Size int64 // bytes
	log  int   // number of the segment whose log it is, from 1; 0: it is an index
}

// Files lists the files of a checkpoint, in order: of each segment the log and then the
// index. dir is the directory of the group.
func (c *Checkpoint) Files(dir string) []CheckpointFile {
	files := make([]CheckpointFile, 0, 2*len(c.segments))
	for i := range c.segments {
		s := &c.segments[i]
		files = append(files,
			CheckpointFile{path.Join(dir, fileName(c.Generation, s.base, logSuffix)), int64(s.size), i + 1},
			CheckpointFile{path.Join(dir, fileName(c.Generation, s.base, indexSuffix)), indexPos(s.entries), 0})
	}
	return files
}

// Verify reads and verifies the messages of a checkpoint that came from another replica. It
// is called before Restore changes anything here, so that damage on the other replica's disk
// does not spread. src is as for Restore. The error is a *CorruptionError or one of src.
func Verify(cfg Config, c *Checkpoint, src io.ReaderAt) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	buffer := reusedBuffer()
	pos, time := int64(0), uint64(0)
	for i := range c.segments {
		s := &c.segments[i]
		w := walker{
			seg: newSegment(&cfg, c.Generation, s.base), file: io.NewSectionReader(src, pos, int64(s.size)),
			partition: uint64(cfg.Partition), end: s.size, next: s.base, time: time, readSize: windowMax, buffer: buffer,
		}
		for b := []byte{}; b != nil; {
			if b, _, err = w.record(); err != nil {
				return err
			}
		}
		if w.next != s.last+1 {
			return w.corruption(fmt.Sprintf("it ends at offset %d, the checkpoint says %d", w.next, s.last+1))
		}
		pos, time = pos+int64(s.size)+indexPos(s.entries), w.time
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
func Restore(cfg Config, c *Checkpoint, src io.ReaderAt) error {
	return restore(cfg, c, src, (*Checkpoint).restoreFile)
}

// RestoreByRename is Restore for the start of a process. Syncs may have failed in the process
// before, so it does not rely on any file that is there: it makes each one anew under another
// name, syncs it, and renames it. No file of the group may be open.
func RestoreByRename(cfg Config, c *Checkpoint, src io.ReaderAt) error {
	return restore(cfg, c, src, (*Checkpoint).restoreByRename)
}

func restore(cfg Config, c *Checkpoint, src io.ReaderAt, file func(*Checkpoint, *Config, CheckpointFile, *io.SectionReader) error) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	if err := cfg.Disk.MkdirAll(cfg.Dir); err != nil {
		return fmt.Errorf("partition: group %d: %w", cfg.Group, err)
	}
	pos := int64(0)
	for _, f := range c.Files(cfg.Dir) {
		if err := file(c, &cfg, f, io.NewSectionReader(src, pos, f.Size)); err != nil {
			return fmt.Errorf("partition: group %d: restore %s: %w", cfg.Group, f.Name, err)
		}
		pos += f.Size
	}
	if err := c.removeStrays(&cfg); err != nil {
		return fmt.Errorf("partition: group %d: %w", cfg.Group, err)
	}
	if err := cfg.Disk.SyncDir(cfg.Dir); err != nil {
		return fmt.Errorf("%w: group %d: %s: %w", ErrSync, cfg.Group, cfg.Dir, err)
	}
	return nil
}

// removeStrays removes the segments that begin within one of the checkpoint. A replica whose
// state was wrong may have begun such, and Open would refuse them.
func (c *Checkpoint) removeStrays(cfg *Config) error {
	entries, err := cfg.Disk.List(cfg.Dir)
	if err != nil {
		return err
	}
	files, _ := sortNames(entries)
	for _, f := range files {
		i, named := slices.BinarySearchFunc(c.segments, f.Base, func(s segmentState, base uint64) int { return cmp.Compare(s.base, base) })
		if named || i == 0 || f.Base >= c.Next || f.Generation != c.Generation {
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

func (c *Checkpoint) restoreByRename(cfg *Config, f CheckpointFile, src *io.SectionReader) error {
	at := f
	at.Name = path.Join(cfg.Dir, restoreName)
	if err := cfg.Disk.Remove(at.Name); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return err
	}
	if err := c.restoreFile(cfg, at, src); err != nil {
		return err
	}
	if err := copyDirectWrites(cfg, f, at.Name, c.keptSize(cfg, f)); err != nil {
		return err
	}
	return cfg.Disk.Rename(at.Name, f.Name)
}

// keptSize is the length of a restored file: batches may be placed behind the checkpoint.
func (c *Checkpoint) keptSize(cfg *Config, f CheckpointFile) int64 {
	if f.log == 0 {
		return f.Size
	}
	return max(f.Size, int64(cfg.directEnd(c.Generation, c.segments[f.log-1].base)))
}

// copyDirectWrites copies what a file has between the checkpoint and end to the file that replaces it.
func copyDirectWrites(cfg *Config, f CheckpointFile, name string, end int64) error {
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

func (c *Checkpoint) restoreFile(cfg *Config, f CheckpointFile, src *io.SectionReader) error {
	file, err := cfg.Disk.Open(f.Name)
	if errors.Is(err, disk.ErrNotExist) {
		file, err = cfg.Disk.Create(f.Name, 0)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	if encryptor := cfg.encryptor(c.Generation); encryptor != nil && f.log > 0 {
		err = c.restoreEncrypted(cfg, encryptor, file, f.log-1, src)
	} else {
		err = copyRange(file, src, 0, f.Size)
	}
	if err != nil {
		return err
	}
	if err := file.Truncate(c.keptSize(cfg, f)); err != nil {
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
func (c *Checkpoint) restoreEncrypted(cfg *Config, encryptor *encryptor, file disk.File, i int, src *io.SectionReader) error {
	w := c.walker(cfg, i, src, nil)
	same, err := c.sameBatches(cfg, encryptor, i, file, src)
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
func (c *Checkpoint) sameBatches(cfg *Config, encryptor *encryptor, i int, file disk.File, src *io.SectionReader) (same uint64, err error) {
	size, err := file.Size()
	if err != nil {
		return 0, err
	}
	want, have := c.walker(cfg, i, src, nil), c.walker(cfg, i, file, encryptor)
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
func (c *Checkpoint) walker(cfg *Config, i int, file io.ReaderAt, encryptor *encryptor) *walker {
	s := &c.segments[i]
	return &walker{
		seg: newSegment(cfg, c.Generation, s.base), file: file, partition: uint64(cfg.Partition),
		end: s.size, next: s.base, encryptor: encryptor, readSize: restoreChunk, buffer: reusedBuffer(),
	}
}

// Decrypted returns a reader that decrypts a file of a checkpoint, as Restore needs it; nil if
// the file is not encrypted. Each ReadAt opens the file, and decrypts from the batch on that
// the index names. The reader may be used by one goroutine at a time.
func (c *Checkpoint) Decrypted(cfg Config, f CheckpointFile) (io.ReaderAt, error) {
	cfg, err := cfg.withDefaults()
	encryptor := cfg.encryptor(c.Generation)
	if err != nil || encryptor == nil || f.log == 0 {
		return nil, err
	}
	return &decryptedLog{cfg: &cfg, ckpt: c, at: f.log - 1, encryptor: encryptor}, nil
}

// decryptedLog is the result of Opened: the decrypted log of a segment.
type decryptedLog struct {
	cfg       *Config
	ckpt      *Checkpoint
	at        int // index of the segment
	encryptor *encryptor
}

// ReadAt implements io.ReaderAt.
func (o *decryptedLog) ReadAt(b []byte, off int64) (int, error) {
	w := o.ckpt.walker(o.cfg, o.at, nil, o.encryptor)
	file, err := o.cfg.Disk.Open(w.seg.logName)
	if err != nil {
		return 0, fmt.Errorf("partition: open %s: %w", w.seg.logName, err)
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
	f, err := o.cfg.Disk.Open(s.indexName)
	if err != nil {
		return indexEntry{}, false
	}
	defer f.Close()
	e, found, err = searchIndexFile(f, s.indexIdentity(o.cfg.IndexInterval).seed(), o.ckpt.segments[o.at].entries, target{byPosition: true, value: off})
	return e, found && err == nil
}
