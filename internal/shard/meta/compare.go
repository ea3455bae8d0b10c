package meta

import (
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"

	"galgo/internal/metadata"
	"galgo/internal/vsr"
)

// hashOfMetadata hashes the sections of a snapshot, so that it follows what they hold.
func hashOfMetadata(view *metadata.View) vsr.Identity {
	var h xxh3.Hasher
	for _, section := range snapshotSections(vsr.Header{}, view) {
		for _, b := range section.Data {
			_, _ = h.Write(b) // it never fails
		}
	}
	return h.Sum128().Bytes()
}

// Sound reports whether the metadata here may be acted on. Any goroutine may call it.
func (m *Shard) Sound() bool { return !m.unsound.Load() }

// ErrPartitionsDiverged: wrong metadata has changed the partitions of this node.
var ErrPartitionsDiverged = errors.New("shard: the metadata of this node was wrong about its partitions; move its data directory away and start it with --replace")

// checkPartitions refuses later metadata that the partitions of the former cannot have led to. A
// group that was removed in error would begin anew, and have forgotten what it acknowledged.
func checkPartitions(former, later *metadata.View) error {
	if former.GroupsIssued() > later.GroupsIssued() {
		return fmt.Errorf("%w: it has made %d groups, the others %d", ErrPartitionsDiverged, former.GroupsIssued(), later.GroupsIssued())
	}
	for p := range later.AllPartitions() {
		if p.Group > former.GroupsIssued() {
			continue
		}
		was, ok := former.PartitionOf(p.Group)
		if !ok || was.ID != p.ID || was.CreatedRevision != p.CreatedRevision || was.PurgeGeneration > p.PurgeGeneration ||
			was.PurgeGeneration == p.PurgeGeneration && was.DeletedBelow > p.DeletedBelow {
			return fmt.Errorf("%w: group %d", ErrPartitionsDiverged, p.Group)
		}
	}
	return nil
}
