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

// resumeInstall completes, at start, an installation that was cut short, and reports whether
// there was one: the staged checkpoint is complete, newer than the one in the table, and the
// log has its op. row becomes that of the checkpoint.
//
// The bytes are verified first: they may have rotted at the peer, and the crash may have come
// before anybody looked. Such bytes are removed. If the log begins behind them already,
// nothing else has what they cover, and the start is refused.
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
		if rc.log.First(s.ID) > o.Op { // the log begins behind it
			return false, fmt.Errorf("group %d: %w", s.ID, err)
		}
		rc.note("a checkpoint from a peer cannot be used; another will be asked for", "group", s.ID, "op", o.Op, "err", err)
		return false, place.Discard()
	case err != nil:
		return false, fmt.Errorf("group %d: %w", s.ID, err)
	}
	*row = installed
	return true, segment.RestoreByRename(cfg.Config, &c.Manifest, filesOf(r, files, o))
}

// removeStaleStaging removes the staged bytes of groups that are gone, and returns which
// groups still have some.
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
