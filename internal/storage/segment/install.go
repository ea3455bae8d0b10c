package segment

import (
	"errors"
	"fmt"
	"io"
	"path"

	"galgo/internal/storage/disk"
)

// Install durably turns the files that a finished Transfer has staged into those of its manifest. A
// segment that was fetched whole is renamed. The rest of a segment is copied or moved to its place, and its
// staged file stays until DiscardStaged. Install can be repeated after any failure.
//
// No store of the group may have a job in flight. The caller then opens a new store.
func Install(cfg Config, m *Manifest) error { return install(cfg, m, false) }

// ResumeInstall is Install for use at startup. A sync of the directory may have failed in the
// previous process, so it relies on no existing name.
func ResumeInstall(cfg Config, m *Manifest) error { return install(cfg, m, true) }

// Installable reports whether each file of a manifest is staged, in place or uploaded.
func Installable(cfg Config, m *Manifest) (bool, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return false, err
	}
	l, err := listDir(&cfg)
	if err != nil {
		return false, err
	}
	for _, f := range m.Files(cfg.Dir) {
		if _, staged := l.complete(f.Name, uint64(f.Size)); f.log != nil && !f.log.Upload.Exists() && !staged && l.sizes[f.Name] < uint64(f.Size) {
			return false, nil
		}
	}
	return true, nil
}

func install(cfg Config, m *Manifest, resumed bool) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	l, err := listDir(&cfg)
	if err != nil || len(l.sizes) == 0 {
		return err
	}
	for _, f := range m.Files(cfg.Dir) {
		if err := m.installFile(&cfg, l, f, resumed); err != nil {
			return fmt.Errorf("segment: group %d: install %s: %w", cfg.Group, f.Name, err)
		}
		cfg.Files.drop(f.Name) // a reader may have reopened the old file since its store was closed
	}
	if err := m.removeStrays(&cfg, l); err != nil {
		return err
	}
	return syncDir(&cfg)
}

func (m *Manifest) installFile(cfg *Config, l *listing, f ManifestFile, resumed bool) (err error) {
	d, size, kept := cfg.Disk, uint64(f.Size), uint64(f.Size)
	if f.log != nil { // direct writes of later ops may follow
		kept = max(size, cfg.directEnd(m.Generation, f.log.Base, f.log.Edition))
	}
	s, staged := l.complete(f.Name, size)
	have, exists := l.sizes[f.Name]
	switch begun, moving := l.partlyMoved(f.Name, size); {
	case staged && s.from == 0:
		if end := min(kept, have); end > size {
			err = copyRange(d, s.name(), size, f.Name, size, end-size)
		}
		if err == nil {
			err = d.Rename(s.name(), f.Name)
		}
		have = l.sizes[s.name()]
	case staged && cfg.movesRest(s.to-s.from):
		err = moveRest(d, s, s.to-s.from)
	case staged && s.from < s.to:
		if err = ensureFile(d, f.Name); err == nil {
			err = copyRange(d, f.Name, s.from, s.name(), 0, s.to-s.from)
		}
	case moving:
		err = moveRest(d, begun, l.sizes[begun.name()])
	case resumed && exists && have >= size:
		err = renew(d, f.Name, stagedFile{f.Name, 0, size}.name()) // after a crash in between, the file counts as staged
	}
	if err == nil && have > kept {
		err = truncateFile(d, truncation{f.Name, kept})
	}
	return err
}

// copyRange durably copies n bytes at position fromPos of one file to position toPos of another.
func copyRange(d disk.Disk, to string, toPos uint64, from string, fromPos, n uint64) error {
	src, err := d.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	dst, err := d.Open(to)
	if err != nil {
		return err
	}
	defer dst.Close()
	buf := make([]byte, min(WriteMax, n))
	for done := uint64(0); done < n; done += uint64(len(buf)) {
		buf = buf[:min(uint64(len(buf)), n-done)]
		if got, err := src.ReadAt(buf, int64(fromPos+done)); got < len(buf) {
			return errors.Join(err, io.ErrUnexpectedEOF)
		}
		if err := dst.WriteAt(buf, int64(toPos+done)); err != nil {
			return err
		}
		disk.WriteBack(dst, int64(toPos+done), int64(len(buf)))
	}
	return syncFile(dst)
}

// removeStrays removes the segments that start in the middle of a segment of the manifest. A
// diverged replica may have created such segments, and Recover would reject them.
func (m *Manifest) removeStrays(cfg *Config, l *listing) error {
	for _, f := range l.files {
		if i, named := m.search(f.Base); named || i == 0 || f.Base >= m.Next || f.Generation != m.Generation {
			continue
		}
		if err := removeIfExists(cfg.Disk, path.Join(cfg.Dir, f.file)); err != nil {
			return err
		}
	}
	return nil
}
