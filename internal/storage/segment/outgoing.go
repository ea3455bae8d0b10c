package segment

import (
	"errors"
	"fmt"
	"io"
	"path"
)

// ManifestFile is a file that a manifest lists, and the size of the prefix that the manifest
// covers. After decryption, these bytes are equal on all replicas, and they never change.
type ManifestFile struct {
	Name string
	Size int64 // bytes
	log  *Info // the segment of a .log file; nil for an index file
}

// Files lists the files of a manifest in the group's directory dir: for each of Stored, the .log file
// and then the index.
func (m *Manifest) Files(dir string) []ManifestFile {
	stored := m.Stored()
	files := make([]ManifestFile, 0, 2*len(stored))
	for i := range stored {
		s := &stored[i]
		files = append(files,
			ManifestFile{path.Join(dir, fileName(m.Generation, s.Base, s.Edition, logSuffix)), int64(s.Size), s},
			ManifestFile{path.Join(dir, fileName(m.Generation, s.Base, s.Edition, indexSuffix)), indexPos(s.Entries), nil})
	}
	return files
}

// walker returns a walker at the start of a segment of the manifest.
func (m *Manifest) walker(cfg *Config, s *Info, file io.ReaderAt, encryptor *encryptor) *walker {
	return &walker{
		seg: newSegment(cfg, m.Generation, s.Base, s.Edition), file: file, partition: uint64(cfg.Partition),
		end: s.Size, next: s.Base, encryptor: encryptor, readSize: windowMax, buffer: reusedBuffer(),
	}
}

// Decrypted returns a reader for the plaintext of a file of the manifest, which is the form that
// a peer gets. It returns nil if the file is not encrypted. Each ReadAt opens the file, and
// starts decrypting at the nearest indexed batch. The reader is not safe for concurrent use.
func (m *Manifest) Decrypted(cfg Config, f ManifestFile) (io.ReaderAt, error) {
	cfg, err := cfg.withDefaults()
	encryptor := cfg.encryptor(m.Generation)
	if err != nil || encryptor == nil || f.log == nil {
		return nil, err
	}
	return &decryptedLog{cfg: &cfg, manifest: m, info: f.log, encryptor: encryptor}, nil
}

// decryptedLog is the reader that Manifest.Decrypted returns.
type decryptedLog struct {
	cfg       *Config
	manifest  *Manifest
	info      *Info
	encryptor *encryptor
}

// ReadAt implements io.ReaderAt.
func (o *decryptedLog) ReadAt(b []byte, off int64) (int, error) {
	w := o.manifest.walker(o.cfg, o.info, nil, o.encryptor)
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
	e, found, err = searchIndexFile(f, s.indexIdentity(o.cfg.IndexInterval).seed(), o.info.Entries, target{byPosition: true, value: off})
	return e, found && err == nil
}
