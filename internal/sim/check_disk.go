package sim

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path"
	"strings"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// The functions in this file read a node's files directly, to verify what the node reports.

// logDirs returns the WAL directories of a node: one for the metadata and one for each shard.
func logDirs(shards int) []string {
	dirs := []string{"metadata/wal"}
	for i := range shards {
		dirs = append(dirs, logDir(i))
	}
	return dirs
}

func logDir(shard int) string { return fmt.Sprintf("shards/%d/wal", shard) }

func isSegment(name string) bool {
	return strings.HasPrefix(name, "groups/") && strings.HasSuffix(name, ".log")
}

// errNoState means that the WAL has no state record of the group.
var errNoState = errors.New("the WAL has no state record of the group")

// durableState reads the view and log_view of a group from an image of the node's disk.
func (n *node) durableState(d *memdisk.Disk, group vsr.GroupID) (vsr.State, error) {
	dir := logDirOf(group, n.shards)
	n.removeReturnedSpares(d, dir)
	s, err := stateRecord(d, dir, group)
	if errors.Is(err, errNoState) {
		// The first view of a group needs no record, because it follows from the group ID.
		first := n.w.firstView(group)
		return vsr.State{View: first, LogView: first}, nil
	}
	return s, err
}

// removeReturnedSpares does to a copy of the durable disk what a start would tell the operator. A spare file that the node has
// removed comes back if that sync of its directory has failed. Behind a gap, it hides the files that have the records.
func (n *node) removeReturnedSpares(image *memdisk.Disk, dir string) {
	if !n.w.plan.faults[faultSyncDir] {
		return
	}
	isLog := func(name string) bool { return path.Dir(name) == dir && path.Ext(name) == ".wal" }
	last := ""
	for _, name := range n.disk.Names() {
		if isLog(name) {
			last = max(last, name)
		}
	}
	for _, name := range image.Names() {
		if isLog(name) && name > last {
			_ = image.Remove(name) // If it stays, the check fails.
		}
	}
}

// logDirOf returns the directory of the WAL that holds a group. The superblock also has the state
// of the metadata group, but is written later, so recovery takes the state from the WAL.
func logDirOf(group vsr.GroupID, shards int) string {
	if group == vsr.MetadataGroup {
		return "metadata/wal"
	}
	return logDir(int(uint64(group) % uint64(shards)))
}

// stateRecord reads the newest state record of a group in a WAL.
func stateRecord(d *memdisk.Disk, dir string, group vsr.GroupID) (state vsr.State, err error) {
	found := false
	_ = wal.Inspect(d, dir, nil, func(i wal.Item) error {
		if i.Record && i.Kind == wal.KindState && i.Group == group && !i.Torn { // Records after a corrupt range count too.
			found = true
			state, err = decodeState(i.State)
		}
		return nil
	})
	if !found {
		return state, errNoState
	}
	return state, err
}

// decodeState reads the state of a group from its WAL record: view, log_view, vsr.State.Doubt and epoch,
// little-endian (docs/internals/formats.md).
func decodeState(b []byte) (vsr.State, error) {
	if len(b) < 16 {
		return vsr.State{}, fmt.Errorf("a state record in the WAL is too short: %d bytes", len(b))
	}
	le := binary.LittleEndian
	s := vsr.State{View: vsr.View(le.Uint32(b)), LogView: vsr.View(le.Uint32(b[4:])), Doubt: vsr.Op(le.Uint64(b[8:]))}
	if len(b) >= 52 {
		s.Epoch = vsr.Epoch(le.Uint32(b[48:]))
	}
	return s, nil
}
