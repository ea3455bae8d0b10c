package meta

import (
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"

	"galgo/internal/metadata"
	"galgo/internal/shard"
	"galgo/internal/vsr"
)

// hashOfMetadata hashes the sections of a snapshot, so that the hash covers everything that a
// snapshot stores.
func hashOfMetadata(view *metadata.View) vsr.Identity {
	var h xxh3.Hasher
	for _, section := range snapshotSections(position{}, view) {
		for _, b := range section.Data {
			_, _ = h.Write(b) // it never fails
		}
	}
	return h.Sum128().Bytes()
}

// Sound reports whether this node may act on its metadata; see replica.Verdict.Sound. It is safe
// for concurrent use.
func (m *Shard) Sound() bool { return !m.unsound.Load() }

// ErrPartitionsDiverged means that the node has changed its partitions on the basis of wrong
// metadata.
var ErrPartitionsDiverged = errors.New("the partitions of this node have diverged because its metadata was wrong; move its data directory away and start it with --replace")

// checkPartitions checks that the partitions of this node's outvoted metadata, former, can be
// carried over to the correct metadata, later. Otherwise a group that was removed by mistake would
// restart empty, and forget what it had acknowledged.
func checkPartitions(d *shard.Disk, former, later *metadata.View) error {
	if former.GroupsIssued() > later.GroupsIssued() {
		return fmt.Errorf("%w: it has created %d groups, the other nodes %d", ErrPartitionsDiverged, former.GroupsIssued(), later.GroupsIssued())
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
		had, present := d.MemberOf(former, vsr.GroupID(p.Group))
		if id, ok := d.MemberOf(later, vsr.GroupID(p.Group)); ok && (present && had > id || former.IsMemberIDIssued(id) && (!present || had != id)) {
			return fmt.Errorf("%w: member %d of group %d", ErrPartitionsDiverged, id, p.Group)
		}
	}
	return nil
}
