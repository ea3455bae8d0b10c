package broker

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"slices"

	"galgo"
	"galgo/internal/metadata"
)

// Section is a part of a diagnostics snapshot.
type Section uint8

const (
	SectionFilesystem Section = 1
	SectionProcesses  Section = 2
	SectionResources  Section = 3
	SectionTest       Section = 4
	SectionLogs       Section = 5
	SectionConfig     Section = 6
)

// Diagnostics collects the sections of a snapshot, for troubleshooting. They must not contain
// secrets.
type Diagnostics interface {
	// Collect writes a section. It stops when a write fails.
	Collect(section Section, w io.Writer) error
}

const (
	// snapshotSectionMax bounds a section in bytes, before it is compressed.
	snapshotSectionMax = 16 << 20
	// snapshotMax is the memory that is reserved for an archive.
	snapshotMax = 2 * snapshotSectionMax
)

// snapshotEntries names the sections in the archive, in archive order.
var snapshotEntries = []struct {
	section Section
	name    string
}{
	{SectionFilesystem, "filesystem_overview.txt"},
	{SectionProcesses, "process_list.txt"},
	{SectionResources, "resource_usage.txt"},
	{SectionTest, "test.txt"},
	{SectionLogs, "server_logs.txt"},
	{SectionConfig, "server_config.txt"},
}

// Sections returns all sections, in the order of the archive.
func Sections() (all []Section) {
	for _, e := range snapshotEntries {
		all = append(all, e.section)
	}
	return all
}

// CanSnapshot checks that the session may take a snapshot, and that the node offers snapshots.
func (q *Query) CanSnapshot() galgo.Code {
	switch {
	case !q.allows(metadata.RuleDiagnostics, 0, 0):
		return galgo.CodeUnauthorized
	case q.conn.broker.options.Diagnostics == nil:
		return galgo.CodeFeatureUnavailable
	}
	return galgo.CodeOK
}

// Snapshot packs sections into a ZIP archive. It fails while another snapshot is being packed.
func (q *Query) Snapshot(sections []Section, compress bool) ([]byte, galgo.Code) {
	b := q.conn.broker
	if code := q.CanSnapshot(); code != galgo.CodeOK {
		return nil, code
	}
	if !b.snapshot.TryLock() {
		return nil, galgo.CodeSnapshotFileCompletionFailed
	}
	defer b.snapshot.Unlock()
	if !q.Reserve(snapshotMax) {
		return nil, galgo.CodeTransientNotAccepted
	}
	method := zip.Store
	if compress {
		method = zip.Deflate
	}
	archive, err := pack(b.options.Diagnostics, sections, method)
	if err != nil {
		return nil, galgo.CodeSnapshotFileCompletionFailed
	}
	return archive, galgo.CodeOK
}

// pack makes the archive. A section that cannot be collected is left out.
func pack(d Diagnostics, sections []Section, method uint16) ([]byte, error) {
	var packed, section bytes.Buffer
	archive := zip.NewWriter(&packed)
	for _, e := range snapshotEntries {
		if !slices.Contains(sections, e.section) {
			continue
		}
		section.Reset()
		err := d.Collect(e.section, &bounded{&section, snapshotSectionMax})
		if err != nil && !errors.Is(err, errSectionFull) {
			continue
		}
		w, err := archive.CreateHeader(&zip.FileHeader{Name: e.name, Method: method})
		if err != nil {
			return nil, err
		}
		if _, err := w.Write(section.Bytes()); err != nil {
			return nil, err
		}
	}
	err := archive.Close()
	return packed.Bytes(), err
}

// errSectionFull truncates a section at snapshotSectionMax.
var errSectionFull = errors.New("broker: section of the diagnostics snapshot is truncated")

// bounded is a writer that fails with errSectionFull after a number of bytes.
type bounded struct {
	to   *bytes.Buffer
	left int
}

func (b *bounded) Write(p []byte) (int, error) {
	n := min(len(p), b.left)
	b.to.Write(p[:n])
	b.left -= n
	if n < len(p) {
		return n, errSectionFull
	}
	return n, nil
}
