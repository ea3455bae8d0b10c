package shard

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/vsr"
)

// Standing is what a replica knows of its state of a group, as a set of marks. Usually it has
// none. The numbers travel.
type Standing uint8

// The marks.
const (
	Disputed  Standing = 1 << iota // another replica has another state, and no majority has shown
	Wrong                          // a majority has another state
	Condemned                      // the replica itself has found it damaged, whatever its hash is
	Borrowed                       // it is a copy of a peer's, which nobody else has confirmed
	Trusted                        // an operator has said that it is the right one
	Astray                         // of the metadata: see ErrPartitionsAstray

	marksAll = Disputed | Wrong | Condemned | Borrowed | Trusted | Astray
)

// markNames are the endings of their files, by bit.
var markNames = [...]string{"disputed", "wrong", "condemned", "borrowed", "trusted", "astray"}

// Sound reports whether the state may be used.
func (s Standing) Sound() bool { return s&(Disputed|Wrong|Condemned) == 0 }

// lost reports whether the state is to be replaced by that of a peer.
func (s Standing) lost() bool { return s&(Wrong|Condemned) != 0 }

// markFiles keeps standings as empty files <group>.<mark>. They have no content that could rot,
// and releases that do not compare never look at them.
type markFiles struct {
	disk disk.Disk
	dir  string
}

const metadataMarksDir = layout.Metadata + "/standing"

func marksDir(shard uint32) string { return layout.Shard(shard) + "/standing" }

func (f markFiles) name(group vsr.GroupID, mark string) string {
	return fmt.Sprintf("%s/%020d.%s", f.dir, group, mark)
}

// read returns the standings of the groups that have marks.
func (f markFiles) read() (map[vsr.GroupID]Standing, error) {
	names, err := namesIn(f.disk, f.dir)
	found := make(map[vsr.GroupID]Standing)
	for _, name := range names {
		stem, ending, _ := strings.Cut(name, ".")
		id, bad := strconv.ParseUint(stem, 10, 64)
		for bit, mark := range markNames {
			if bad == nil && mark == ending {
				found[vsr.GroupID(id)] |= 1 << bit
			}
		}
	}
	return found, err
}

// write makes a standing durable. The new marks are before the old ones go, so that a crash in
// between leaves both.
func (f markFiles) write(group vsr.GroupID, s Standing) error {
	if err := f.disk.MkdirAll(f.dir); err != nil {
		_ = f.disk.Remove(f.dir) // if it is new its name may not be durable, and no later sync would tell
		return err
	}
	var gone []string
	for bit, mark := range markNames {
		if s>>bit&1 == 0 {
			gone = append(gone, f.name(group, mark))
		} else if err := disk.Replace(f.disk, f.name(group, mark), nil); err != nil {
			return err
		}
	}
	for _, name := range gone {
		if err := f.disk.Remove(name); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return err
		}
	}
	return f.disk.SyncDir(f.dir)
}

// ErrNotDisputed: there is nothing for an operator to decide.
var ErrNotDisputed = errors.New("its state is neither disputed nor wrong on this node")

// StandingOn reads the standing of a group from the disk of a node.
func StandingOn(d disk.Disk, group vsr.GroupID) (Standing, error) {
	_, s, err := findMarks(d, group)
	return s, err
}

// Trust writes to the disk of a stopped node that its state of a group is the right one.
func Trust(d disk.Disk, group vsr.GroupID) error {
	files, s, err := findMarks(d, group)
	switch {
	case err != nil:
		return err
	case s&(Condemned|Astray) != 0:
		return errors.New("this node has found its own copy damaged; trust another one")
	case s.Sound() && s&Trusted == 0:
		return ErrNotDisputed
	}
	return files.write(group, Trusted)
}

func findMarks(d disk.Disk, group vsr.GroupID) (markFiles, Standing, error) {
	shards, err := namesIn(d, layout.Shards)
	if err != nil {
		return markFiles{}, 0, err
	}
	dirs := []string{metadataMarksDir}
	for i := range shards {
		dirs = append(dirs, marksDir(uint32(i)))
	}
	for _, dir := range dirs {
		files := markFiles{d, dir}
		if all, err := files.read(); err != nil || all[group] != 0 {
			return files, all[group], err
		}
	}
	return markFiles{}, 0, nil
}
