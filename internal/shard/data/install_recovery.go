package data

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// resumeInstall completes an installation that a crash interrupted, and reports whether there was
// one. That is the case if the staged checkpoint is complete, is newer than the one in the
// checkpoint table, and has its op in the WAL. It then sets row to the new checkpoint.
//
// It verifies the data first, because the peer's files may have been corrupt and the crash may have
// preceded the verification. Corrupt data is removed. But if the WAL already starts after the
// checkpoint, nothing else holds those ops, and the start fails.
func (rc *recovery) resumeInstall(s shard.GroupSpec, row *tableRow) (bool, error) {
	place := rc.host.Staging(s.ID)
	o, ok, err := place.Finished()
	if err != nil || !ok || o.Op <= row.head.Op {
		return false, err
	}
	if id, known := rc.log.Identity(s.ID, o.Op); !known || id != o.Identity {
		return false, nil
	}
	r := place.Open(o)
	defer r.Close()
	cfg := rc.bodies.configAbove(s, o.Op)
	installed, c, files, err := decodeStaged(r, s, o)
	if err == nil {
		err = segment.Verify(cfg.Config, &c.Manifest, filesOf(r, files, o))
	}
	switch {
	case isCorruption(err) || errors.Is(err, replica.ErrStaged):
		if rc.log.First(s.ID) > o.Op { // the WAL starts after the checkpoint
			return false, fmt.Errorf("group %d: %w", s.ID, err)
		}
		rc.note("a checkpoint from a peer is unusable and was discarded before it changed this replica; requesting another", "group", s.ID, "op", o.Op, "err", err)
		return false, place.Discard()
	case err != nil:
		return false, fmt.Errorf("group %d: %w", s.ID, err)
	}
	*row = installed
	return true, segment.RestoreByRename(cfg.Config, &c.Manifest, filesOf(r, files, o))
}

// removeStaleStaging removes the staged files of deleted groups, and returns the groups that still
// have staged files.
func (rc *recovery) removeStaleStaging(known map[vsr.GroupID]bool) (left map[vsr.GroupID]bool, err error) {
	names, err := disk.Names(rc.cfg.Disk, transferDir(rc.cfg.Shard))
	left = make(map[vsr.GroupID]bool)
	for _, n := range names {
		stem, _, _ := strings.Cut(n, ".")
		id, bad := strconv.ParseUint(stem, 10, 64)
		if bad != nil {
			continue
		}
		if known[vsr.GroupID(id)] {
			left[vsr.GroupID(id)] = true
			continue
		}
		if err := rc.cfg.Disk.Remove(transferDir(rc.cfg.Shard) + "/" + n); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return nil, err
		}
	}
	return left, err
}
