package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"galgo/internal/broker"
	"galgo/internal/config"
	"galgo/internal/node/host"
	"galgo/internal/storage/disk"
)

const (
	// listedMax limits the lines of the file list.
	listedMax = 20_000
	// logTail is how many of the newest bytes of the log files a diagnostic snapshot includes.
	logTail = 8 << 20
)

// errNoSection is returned for a section that this node does not have.
var errNoSection = errors.New("node: no such section of diagnostics")

// diagnostics implements broker.Diagnostics.
type diagnostics struct {
	cfg   *config.Config
	bound *config.Bound
	dir   *disk.OS // Nil if the node has no directory of its own.
}

// Collect writes one section of a diagnostic snapshot. It runs no program, and reads only the
// node's own directory and the kernel's files about processes. Command lines, environments and
// secrets of the configuration are left out.
func (s diagnostics) Collect(section broker.Section, w io.Writer) error {
	switch section {
	case broker.SectionFilesystem:
		return s.listFiles(w)
	case broker.SectionProcesses:
		return host.ListProcesses(w)
	case broker.SectionResources:
		return host.WriteResources(w)
	case broker.SectionTest:
		_, err := io.WriteString(w, "test\n")
		return err
	case broker.SectionLogs:
		return s.writeLogs(w)
	case broker.SectionConfig:
		_, err := io.WriteString(w, config.CurrentTOML(*s.cfg, *s.bound))
		return err
	}
	return errNoSection
}

// listFiles lists the data directory.
func (s diagnostics) listFiles(w io.Writer) error {
	if s.dir == nil {
		return errNoSection
	}
	if free, total, err := s.dir.Free(); err == nil {
		fmt.Fprintf(w, "%s: %d bytes free of %d\n\n", s.cfg.System.Path, free, total)
	}
	left := listedMax
	return filepath.WalkDir(s.dir.Dir(), func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			_, err = fmt.Fprintf(w, "%s: %v\n", path, err)
			return err
		}
		info, err := d.Info()
		if err != nil {
			return nil // removed meanwhile
		}
		if left--; left < 0 {
			_, err = fmt.Fprintf(w, "more than %d entries: the rest is left out\n", listedMax)
			return errors.Join(err, fs.SkipAll)
		}
		_, err = fmt.Fprintf(w, "%s %14d %s %s\n", info.Mode(), info.Size(), info.ModTime().UTC().Format(time.RFC3339), path)
		return err
	})
}

// writeLogs writes the newest part of the log files, oldest line first.
func (s diagnostics) writeLogs(w io.Writer) error {
	if !s.cfg.System.Logging.FileEnabled {
		return errNoSection
	}
	dir := filepath.Join(s.cfg.System.Path, s.cfg.System.Logging.Path)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var files []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			files = append(files, info)
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	left := int64(logTail)
	var tails [][]byte // newest first
	for _, f := range files {
		if left <= 0 {
			break
		}
		tail, err := readTail(filepath.Join(dir, f.Name()), left)
		if err != nil {
			return err
		}
		left -= int64(len(tail))
		tails = append(tails, tail)
	}
	for _, tail := range slices.Backward(tails) {
		for line := range bytes.Lines(tail) {
			if bytes.Contains(line, []byte(generatedMark)) {
				continue // it contains a password
			}
			if _, err := w.Write(line); err != nil {
				return err
			}
		}
	}
	return nil
}

// readTail reads up to the given number of bytes from the end of a file, and drops a partial first
// line.
func readTail(name string, most int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	skip := max(0, info.Size()-most)
	tail, err := io.ReadAll(io.NewSectionReader(f, skip, min(most, info.Size())))
	if skip > 0 {
		_, tail, _ = bytes.Cut(tail, []byte("\n"))
	}
	return tail, err
}
