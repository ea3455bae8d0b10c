package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
)

// CountShards returns the number of shards of a directory that Format has accepted.
func CountShards(d disk.Disk) (n int, _ error) {
	names, err := disk.Names(d, layout.Shards)
	for _, name := range names {
		if _, err := strconv.ParseUint(name, 10, 32); err == nil {
			n++
		}
	}
	return n, err
}

// checkShards returns the number of shards, and whether the directory has recorded it. Without that record, a
// lost shard looks like a wish for more of them, so the configuration must agree with what is there.
func checkShards(d disk.Disk, wanted int) (found int, isRecorded bool, err error) {
	if found, err = CountShards(d); err != nil {
		return 0, false, err
	}
	names, err := disk.Names(d, layout.Shard(0))
	if err != nil {
		return 0, false, err
	}
	recorded := 0
	for _, name := range names {
		if digits, ok := strings.CutSuffix(name, layout.ShardCountSuffix); ok {
			n, _ := strconv.Atoi(digits)
			recorded = max(recorded, n)
		}
	}
	switch {
	case found == 0:
		err = fmt.Errorf("%w: there are no shards in %s; if %s or %s exists, keep it, since it may have all data; otherwise restore them, or rebuild this replica from its peers",
			ErrLogLost, layout.Shards, layout.NewShards, layout.OldShards)
	case recorded > 0 && found != recorded:
		err = fmt.Errorf("%w: %s has %d shards, want %d; restore the others, or rebuild this replica from its peers", ErrLogLost, layout.Shards, found, recorded)
	case recorded == 0 && found != cmp.Or(wanted, 1):
		err = fmt.Errorf("%w yet: the data directory has %d shards, the configuration says %d, and the release that wrote it has not recorded their number; "+
			"unless a directory below %s is lost, set system.shards to %d for one start", ErrShardsChanged, found, cmp.Or(wanted, 1), layout.Shards, found)
	}
	return found, recorded > 0, err
}

// recordShards records the number of shards below root, which is layout.Shards or layout.NewShards.
func recordShards(d disk.Disk, root string, n int) error {
	return disk.Replace(d, fmt.Sprintf("%s/0/%d%s", root, n, layout.ShardCountSuffix), nil)
}

// NewShardsName returns the name below layout.NewShards that will replace one below layout.Shards.
func NewShardsName(name string) string {
	return layout.NewShards + strings.TrimPrefix(name, layout.Shards)
}

// ReplaceShards replaces all shards by n others, which write must make durable below layout.NewShards. The change takes
// effect when layout.Shards is renamed. A crash before that leaves the old shards, and after it Format finishes the change.
// In between there is no layout.Shards, so an earlier release refuses the directory.
func ReplaceShards(d disk.Disk, n int, write func() error) error {
	if err := removeReplacedShards(d); err != nil { // An old layout.OldShards would make a part of the new shards look complete.
		return err
	}
	err := write()
	if err == nil {
		err = recordShards(d, layout.NewShards, n)
	}
	if err != nil {
		return errors.Join(err, removeTree(d, layout.NewShards))
	}
	if err := renameDurably(d, layout.Shards, layout.OldShards); err != nil {
		return err
	}
	if err := renameDurably(d, layout.NewShards, layout.Shards); err != nil {
		return err
	}
	return removeReplacedShards(d)
}

// finishReplacingShards completes a ReplaceShards that has taken effect, and reports whether one has left any files.
func finishReplacingShards(d disk.Disk) (leftovers bool, _ error) {
	names, err := disk.Names(d, ".")
	hasNew, hasOld := slices.Contains(names, layout.NewShards), slices.Contains(names, layout.OldShards)
	switch hasShards := slices.Contains(names, layout.Shards); {
	case hasOld && hasShards && !hasNew: // The sync of the last rename may have failed, and no later sync would reveal that.
		if err = renameDurably(d, layout.Shards, layout.NewShards); err == nil {
			err = renameDurably(d, layout.NewShards, layout.Shards)
		}
	case hasOld && hasNew && !hasShards:
		err = renameDurably(d, layout.NewShards, layout.Shards)
	}
	return hasNew || hasOld, err
}

// removeReplacedShards removes what a ReplaceShards has left. layout.Shards must have been checked before.
func removeReplacedShards(d disk.Disk) error {
	if err := d.SyncDir("."); err != nil { // The previous process may have been killed between a rename and its sync.
		return err
	}
	if err := errors.Join(removeTree(d, layout.NewShards), removeTree(d, layout.OldShards)); err != nil {
		return err
	}
	return d.SyncDir(".")
}

func renameDurably(d disk.Disk, from, to string) error {
	if err := d.Rename(from, to); err != nil {
		return err
	}
	return d.SyncDir(".")
}

func removeTree(d disk.Disk, dir string) error {
	entries, err := d.List(dir)
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	for i := 0; i < len(entries) && err == nil; i++ {
		if name := path.Join(dir, entries[i].Name); entries[i].Dir {
			err = removeTree(d, name)
		} else {
			err = d.Remove(name)
		}
	}
	if err != nil {
		return err
	}
	return d.Remove(dir)
}
