package replica

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/vsr"
)

// Verdict is what a replica knows of its state of a group, as a set of marks. Usually it has
// none. The numbers travel.
type Verdict uint8

// The marks.
const (
	Disputed    Verdict = 1 << iota // another replica has another state, and no majority has shown
	Outvoted                        // a majority has another state
	Corrupt                         // the replica itself has found it damaged, whatever its hash is
	Unconfirmed                     // it is a copy of a peer's, which nobody else has confirmed
	Trusted                         // an operator has said that it is the right one
	Diverged                        // of the metadata: see ErrPartitionsDiverged

	allVerdictFlags = Disputed | Outvoted | Corrupt | Unconfirmed | Trusted | Diverged
)

// verdictNames are the endings of their files, by bit.
var verdictNames = [...]string{"disputed", "wrong", "condemned", "borrowed", "trusted", "astray"}

// Sound reports whether the state may be used.
func (s Verdict) Sound() bool { return s&(Disputed|Outvoted|Corrupt) == 0 }

// NeedsReplacement reports whether the state is to be replaced by that of a peer.
func (s Verdict) NeedsReplacement() bool { return s&(Outvoted|Corrupt) != 0 }

// verdictFiles keeps standings as empty files <group>.<mark>. They have no content that could rot,
// and releases that do not compare never look at them.
type verdictFiles struct {
	disk disk.Disk
	dir  string
}

// MetadataVerdictDir holds the verdict files of the metadata group.
const MetadataVerdictDir = layout.Metadata + "/standing"

// VerdictDir holds the verdict files of the groups of a data shard.
func VerdictDir(shard uint32) string { return layout.Shard(shard) + "/standing" }

func (f verdictFiles) name(group vsr.GroupID, mark string) string {
	return fmt.Sprintf("%s/%020d.%s", f.dir, group, mark)
}

// read returns the standings of the groups that have marks.
func (f verdictFiles) read() (map[vsr.GroupID]Verdict, error) {
	names, err := disk.Names(f.disk, f.dir)
	found := make(map[vsr.GroupID]Verdict)
	for _, name := range names {
		stem, ending, _ := strings.Cut(name, ".")
		id, bad := strconv.ParseUint(stem, 10, 64)
		for bit, mark := range verdictNames {
			if bad == nil && mark == ending {
				found[vsr.GroupID(id)] |= 1 << bit
			}
		}
	}
	return found, err
}

// write makes a standing durable. The new marks are before the old ones go, so that a crash in
// between leaves both.
func (f verdictFiles) write(group vsr.GroupID, s Verdict) error {
	if err := f.disk.MkdirAll(f.dir); err != nil {
		_ = f.disk.Remove(f.dir) // if it is new its name may not be durable, and no later sync would tell
		return err
	}
	var gone []string
	for bit, mark := range verdictNames {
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

// ReadVerdict reads the standing of a group from the disk of a node.
func ReadVerdict(d disk.Disk, group vsr.GroupID) (Verdict, error) {
	_, s, err := findVerdict(d, group)
	return s, err
}

// Trust writes to the disk of a stopped node that its state of a group is the right one.
func Trust(d disk.Disk, group vsr.GroupID) error {
	files, s, err := findVerdict(d, group)
	switch {
	case err != nil:
		return err
	case s&(Corrupt|Diverged) != 0:
		return errors.New("this node has found its own copy damaged; trust another one")
	case s.Sound() && s&Trusted == 0:
		return ErrNotDisputed
	}
	return files.write(group, Trusted)
}

func findVerdict(d disk.Disk, group vsr.GroupID) (verdictFiles, Verdict, error) {
	shards, err := disk.Names(d, layout.Shards)
	if err != nil {
		return verdictFiles{}, 0, err
	}
	dirs := []string{MetadataVerdictDir}
	for i := range shards {
		dirs = append(dirs, VerdictDir(uint32(i)))
	}
	for _, dir := range dirs {
		files := verdictFiles{d, dir}
		if all, err := files.read(); err != nil || all[group] != 0 {
			return files, all[group], err
		}
	}
	return verdictFiles{}, 0, nil
}

// Verdict returns what the state comparison has concluded about this replica.
func (g *Group[R]) Verdict() Verdict { return g.comparer.verdict }

// Contested reports whether a comparison has shown a difference and still waits for a majority.
func (g *Group[R]) Contested() bool { return g.comparer.contested != nil }

// CompareSoon starts a state comparison, unless one has just started.
func (g *Group[R]) CompareSoon() { g.comparer.startRoundSoon() }

// MarkCorrupt declares the state corrupt, whatever its hash is. The replica stops serving and applying, even across a
// restart, until it has installed a peer's checkpoint. It does nothing in a group of one.
func (g *Group[R]) MarkCorrupt(reason string) { g.comparer.markCorrupt(reason) }

// MarkDiverged records that the node must not start again, and calls done once that is durable.
func (g *Group[R]) MarkDiverged(reason string, done func()) { g.comparer.markDiverged(reason, done) }
