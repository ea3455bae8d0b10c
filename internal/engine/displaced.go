package engine

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"galgo/internal/metadata"
	"galgo/internal/shard"
	"galgo/internal/shard/data"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/vsr"
)

// displacement keeps the segments of the copies that a recovery has not chosen, because the winner may turn out to be corrupt.
// They keep no log and no vote, so they can never be a quorum of an old epoch. Each step can be repeated after a crash.
type displacement struct {
	disk  disk.Disk
	owner *shard.Disk
	state *metadata.View // after the recovery
	epoch vsr.Epoch      // of the metadata
}

func (dp displacement) dir() string { return fmt.Sprintf("%s/%d", layout.Displaced, dp.epoch) }

func (dp displacement) loses(id vsr.GroupID) bool {
	_, stays := dp.owner.MemberOf(dp.state, id)
	return !stays
}

// complete writes the newest messages of those copies to their segments. It needs the old metadata, and its directory shows
// that it is done.
func (dp displacement) complete(o Options) error {
	_, err := dp.disk.List(dp.dir())
	if errors.Is(err, disk.ErrNotExist) {
		err = dp.writeOut(o)
	}
	if err != nil {
		return err
	}
	return dp.disk.MkdirAll(dp.dir()) // One that exists may not be durable.
}

func (dp displacement) writeOut(o Options) error {
	e, err := Open(dp.disk, o)
	if err != nil {
		return err
	}
	for i := 0; i < len(e.data) && err == nil; i++ {
		if _, err = data.Survey(e.data[i], nil); err == nil {
			err = data.WriteOut(e.data[i], dp.loses)
		}
	}
	return errors.Join(err, e.Close())
}

// move takes their directories away before a start with the new metadata would delete them.
func (dp displacement) move() error {
	groups, err := disk.Names(dp.disk, layout.Groups)
	if err != nil || len(groups) == 0 {
		return err
	}
	moved, err := disk.Names(dp.disk, dp.dir())
	for _, name := range groups {
		if id, invalid := strconv.ParseUint(name, 10, 64); err == nil && invalid == nil && dp.loses(vsr.GroupID(id)) && !slices.Contains(moved, name) {
			err = dp.disk.Rename(layout.Groups+"/"+name, dp.dir()+"/"+name)
		}
	}
	if err == nil {
		err = dp.disk.SyncDir(dp.dir())
	}
	if err != nil {
		return fmt.Errorf("keep the copies that were not chosen in %s: %w", dp.dir(), err)
	}
	return dp.disk.SyncDir(layout.Groups)
}

// NoteDisplaced reminds the operator of such copies, to which neither retention nor deletions apply.
func NoteDisplaced(d disk.Disk, note func(string, ...any)) {
	recoveries, _ := disk.Names(d, layout.Displaced) // The reminder is no reason to refuse a start.
	for _, name := range recoveries {
		dir := layout.Displaced + "/" + name
		if groups, _ := disk.Names(d, dir); len(groups) > 0 {
			note("the data directory keeps copies that a recovery has not chosen; delete this directory when you have checked the topics", "directory", dir, "partitions", len(groups))
		}
	}
}
