package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/objstore"
)

// format is the version of markers and manifests, and so of the whole layout.
const format = 1

// documentMax limits a marker, a key or a manifest, in bytes.
const documentMax = 64 << 10

// Manifest describes a backup. It is never encrypted, and names no stream or user.
type Manifest struct {
	ID        ID        `json:"id"`
	Time      time.Time `json:"time"` // of the instant
	Cluster   string    `json:"cluster"`
	Release   string    `json:"release"` // of the galgo that wrote it
	Encrypted bool      `json:"encrypted"`
	Index     uint64    `json:"index,string"` // Object.Random of its index
	// Host has written the backup. RestoredFrom is the backup of which the cluster is a whole restore. Either may be unknown.
	Host         string `json:"host,omitempty"`
	RestoredFrom ID     `json:"restored_from,omitzero"`

	Streams    uint32 `json:"streams"`
	Topics     uint32 `json:"topics"`
	Partitions uint32 `json:"partitions"`
	Partial    uint32 `json:"partial_partitions,omitempty"` // see Partition.Partial; Messages does not count theirs
	Messages   uint64 `json:"messages"`
	Bytes      uint64 `json:"bytes"`    // of all batches
	Uploaded   uint64 `json:"uploaded"` // bytes of batches that earlier attempts had not uploaded
}

// Describe tells the cluster that has made the backup from others of the same name.
func (m *Manifest) Describe() string {
	text := fmt.Sprintf("cluster %q, %s, %d messages", m.Cluster, m.Time.UTC().Format(time.RFC3339), m.Messages)
	if m.Host != "" {
		text += fmt.Sprintf(", on host %q", m.Host)
	}
	if m.RestoredFrom != (ID{}) {
		text += fmt.Sprintf(", a restore of %v", m.RestoredFrom)
	}
	return fmt.Sprintf("%v (%s)", m.ID, text)
}

// IndexObject returns the name of the backup's index.
func (m *Manifest) IndexObject() Object { return Object{m.ID.Number, m.Index} }

// encodeDocument returns a marker or a manifest, which is text so that people can read it: a line with the format, a
// line of JSON, and a line with the XXH3-64 of those two.
func encodeDocument(v any) []byte {
	text, _ := json.Marshal(v) // Its callers pass only plain values.
	return appendDocumentSum(fmt.Appendf(nil, "galgo backup format %d\n%s\n", format, text))
}

func appendDocumentSum(b []byte) []byte { return fmt.Appendf(b, "%016x\n", xxh3.Hash(b)) }

func decodeDocument(b []byte, v any) error {
	text := b[:max(0, len(b)-len("0123456789abcdef\n"))]
	if !bytes.Equal(appendDocumentSum(slices.Clip(text)), b) {
		return fmt.Errorf("%w: it fails its checksum", ErrCorrupt)
	}
	first, rest, _ := bytes.Cut(text, []byte("\n"))
	if want := fmt.Sprintf("galgo backup format %d", format); string(first) != want {
		return fmt.Errorf("%w: it begins with %.40q, and this release reads %q; use the release that wrote it", ErrFormat, first, want)
	}
	if err := json.Unmarshal(rest, v); err != nil {
		return fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	return nil
}

func readDocument(ctx context.Context, store objstore.Store, name string, v any) error {
	return rereading(func() error {
		b, err := store.Get(ctx, name, documentMax)
		if err == nil {
			err = decodeDocument(b, v)
		}
		return named(name, err)
	})
}

// ReadManifest reads the manifest of a backup. It needs no key.
func ReadManifest(ctx context.Context, store objstore.Store, id ID) (m Manifest, err error) {
	name := id.Series.path(Manifests, Object{Number: id.Number})
	if err = readDocument(ctx, store, name, &m); err == nil && m.ID != id {
		err = fmt.Errorf("%s: %w: it is the manifest of backup %v", name, ErrCorrupt, m.ID)
	}
	return m, err
}

// FindBackup returns an error unless the store has the manifest and the index of a backup.
func FindBackup(ctx context.Context, store objstore.Store, id ID) error {
	m, err := ReadManifest(ctx, store, id)
	if err != nil {
		return err
	}
	index := id.Series.path(Indexes, m.IndexObject())
	return named(index, store.ReadAt(ctx, index, 0, make([]byte, 1)))
}

// Matching returns the backups that an id can mean. A number alone may match one in each series.
func Matching(all []Manifest, id ID) []Manifest {
	return slices.DeleteFunc(slices.Clone(all), func(m Manifest) bool {
		return m.ID.Number != id.Number || id.Series != 0 && m.ID.Series != id.Series
	})
}

// sortBackups orders the series by their newest backups, and each series by number, which no clock can disturb.
func sortBackups(all []Manifest) {
	newest := make(map[SeriesID]time.Time)
	for _, m := range all {
		newest[m.ID.Series] = m.Time
	}
	slices.SortFunc(all, func(a, b Manifest) int {
		return cmp.Or(newest[a.ID.Series].Compare(newest[b.ID.Series]), cmp.Compare(a.ID.Series, b.ID.Series), cmp.Compare(a.ID.Number, b.ID.Number))
	})
}
