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

// Verdict is the result of the state comparison for one replica, as a set of flags. It is normally
// 0. The values are sent to peers, so they must not change.
type Verdict uint8

// The flags of a Verdict.
const (
	Disputed    Verdict = 1 << iota // another replica has a different state, and there is no majority yet
	Outvoted                        // a majority has a different state
	Corrupt                         // the replica has found its own state corrupt, whatever its hash is
	Unconfirmed                     // the state is a copy of a peer's, and no majority has confirmed it yet
	Trusted                         // an operator has declared this state correct
	Diverged                        // metadata only: the wrong state has already changed the node's partitions

	allVerdictFlags = Disputed | Outvoted | Corrupt | Unconfirmed | Trusted | Diverged
)

// verdictNames holds the file name extension of each flag, by bit.
var verdictNames = [...]string{"disputed", "wrong", "condemned", "borrowed", "trusted", "astray"}

// Sound reports whether the state may be served and acted on.
func (s Verdict) Sound() bool { return s&(Disputed|Outvoted|Corrupt) == 0 }

// NeedsReplacement reports whether the replica must install a peer's checkpoint.
func (s Verdict) NeedsReplacement() bool { return s&(Outvoted|Corrupt) != 0 }

// verdictFiles stores verdicts as empty files named <group>.<flag>. Empty files have no content
// that could become corrupt, and releases without the state comparison ignore them.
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

// read returns the verdicts of all groups that have a flag set.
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

// write makes a verdict durable. It creates the new flag files before it removes the old ones, so a
// crash in between leaves both.
func (f verdictFiles) write(group vsr.GroupID, s Verdict) error {
	if err := f.disk.MkdirAll(f.dir); err != nil {
		_ = f.disk.Remove(f.dir) // a new directory may not be durable, and a later sync would not reveal that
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

// ErrNotDisputed means that Trust was called for a group whose state is not in question.
var ErrNotDisputed = errors.New("its state is neither disputed nor wrong on this node")

// ReadVerdict reads the verdict of a group from a data directory.
func ReadVerdict(d disk.Disk, group vsr.GroupID) (Verdict, error) {
	_, s, err := findVerdict(d, group)
	return s, err
}

// Trust records in the data directory of a stopped node that its state of a group is the correct
// one. That state may also be a sound but unconfirmed copy. Only such a vote can end the dispute of a node
// on a new disk, because the vote of its former disk never comes.
func Trust(d disk.Disk, group vsr.GroupID) error {
	files, s, err := findVerdict(d, group)
	switch {
	case err != nil:
		return err
	case s&(Corrupt|Diverged) != 0:
		return errors.New("this node has found its own state corrupt; trust another node")
	case s == 0:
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
