package segment

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
)

// Transfer stages the segments that a replica lacks to reach the manifest of a peer's checkpoint.
// The committed bytes of a file never change, so whatever an earlier transfer has staged stays valid for any later
// manifest and any source. The steps are PlanTransfer, Incoming.Verify and Incoming.Write for each
// missing segment, Finish, and Install. Before Install, no file of the replica's own checkpoint is
// changed.
type Transfer struct {
	// Missing lists the segments that need bytes from the peer. The newest is first, because
	// retention may drop the oldest before their turn comes.
	Missing []*Incoming
	// Staged lists all segments of which the installation needs a staged file, complete or not.
	Staged []*Incoming

	cfg *Config
}

// PlanTransfer finds out which bytes of want are neither in the files of local, the manifest of the
// replica's durable checkpoint, nor staged. It removes the staged files that want has no use for.
//
// A segment that both manifests describe alike stays as it is; the scrub verifies it like any other.
// With extend, only the rest of a segment is fetched if local has its beginning. Otherwise such a
// segment is fetched whole.
func PlanTransfer(cfg Config, local, want *Manifest, extend bool) (*Transfer, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	l, err := listDir(&cfg)
	if err != nil {
		return nil, err
	}
	if err := l.ignoreOlderKeys(&cfg); err != nil {
		return nil, fmt.Errorf("segment: group %d: resume a transfer: %w", cfg.Group, err)
	}
	t, used, at := &Transfer{cfg: &cfg}, map[stagedFile]bool{}, uint64(0)
	for _, info := range want.Stored() {
		in := &Incoming{At: at, cfg: &cfg, want: info, seg: newSegment(&cfg, want.Generation, info.Base, info.Edition)}
		at += info.Size + uint64(indexPos(info.Entries))
		have, found := local.find(want.Generation, info.Base, info.Edition)
		found = found && l.sizes[in.seg.logName] >= have.Size
		if found && have.hasBatchesOf(info) {
			continue
		}
		if !found || !extend || have.Size >= info.Size || have.Entries > info.Entries {
			have = Info{}
		}
		if err := t.add(in, have, l, used); err != nil {
			return nil, fmt.Errorf("segment: group %d: resume the transfer of %s: %w", cfg.Group, in.seg.logName, err)
		}
	}
	for _, f := range l.staged {
		if !used[f] {
			if err := removeIfExists(cfg.Disk, f.name()); err != nil {
				return nil, err
			}
		}
	}
	slices.Reverse(t.Missing)
	if len(t.Staged) > 0 {
		err = cfg.Disk.MkdirAll(cfg.Dir)
	}
	return t, err
}

// add plans a segment of which the replica's own file has the part that have describes. It notes in
// used the staged files that it relies on.
func (t *Transfer) add(in *Incoming, have Info, l *listing, used map[stagedFile]bool) error {
	t.Staged = append(t.Staged, in)
	in.startAfter(have)
	in.first = in.Next()
	log, logDone := l.complete(in.log.target, in.want.Size)
	index, indexDone := l.complete(in.index.target, in.index.to)
	if logDone && indexDone && log.from <= in.log.from && index.from <= in.index.from {
		used[log], used[index] = true, true
		in.log, in.resumed = log, true
		return errors.Join(t.renew(log), t.renew(index))
	}
	for _, f := range l.of[in.log.target] {
		if f.from == in.log.from && f.to > f.from {
			used[f] = true
			if err := in.resume(f, l.sizes[f.name()]); err != nil {
				return err
			}
			used[in.log], in.resumed = true, true
			break
		}
	}
	if in.Left() > 0 {
		t.Missing = append(t.Missing, in)
		return nil
	}
	if err := t.renew(in.log); err != nil {
		return err
	}
	used[in.index] = true
	return errors.Join(in.Write(nil), in.close())
}

func (t *Transfer) renew(f stagedFile) error {
	if f.from == f.to { // it holds nothing
		return nil
	}
	return renew(t.cfg.Disk, f.name(), stagedFile{f.target, f.from, f.from}.name())
}

// find returns the one of Stored that has the given name.
func (m *Manifest) find(generation, base, edition uint64) (Info, bool) {
	if r := m.Replacement; r.Size > 0 && generation == m.Generation && r.Base == base && r.Edition == edition {
		return r, true
	}
	i, found := m.search(base)
	if !found || generation != m.Generation || m.Segments[i].Edition != edition {
		return Info{}, false
	}
	return m.Segments[i], true
}

func (m *Manifest) search(base uint64) (int, bool) {
	return slices.BinarySearchFunc(m.Segments, base, func(s Info, base uint64) int { return cmp.Compare(s.Base, base) })
}

// Left returns the bytes that must still come from the peer, and the disk space that they need. That
// includes the bytes that Install has in two files at once.
func (t *Transfer) Left() (bytes, space uint64) {
	for _, in := range t.Missing {
		bytes += in.Left()
		if in.log.from > 0 {
			space += t.cfg.spaceToInstall(in.want.Size - in.log.from)
		}
	}
	return bytes, space + bytes
}

// Finish makes the names of the staged files durable, once all segments are complete.
func (t *Transfer) Finish() error {
	if len(t.Staged) == 0 {
		return nil
	}
	return syncDir(t.cfg)
}

// Close ends a transfer that may be incomplete. It syncs what was written, so that the next one need
// not fetch that again.
func (t *Transfer) Close() (err error) {
	for _, in := range t.Missing {
		err = errors.Join(err, in.close())
	}
	return err
}

// DroppedBelow returns the position before which retention or compaction may have dropped segments of an older manifest.
func (m *Manifest) DroppedBelow() Position {
	for _, s := range slices.Backward(m.Segments) {
		if s.Edition > 0 {
			return Position{Generation: m.Generation, Base: s.Last + 1}
		}
	}
	return Position{Generation: m.Generation, Base: m.Low}
}

// Lists reports whether the manifest has the segment of a position.
func (m *Manifest) Lists(at Position) bool {
	_, ok := m.find(at.Generation, at.Base, at.Edition)
	return ok
}

// RemoveDropped makes room for a transfer. It removes the files of the sealed segments of local that
// want has dropped or replaced, and returns how many there were. The replica must not serve polls until it has
// caught up with want.
func RemoveDropped(cfg Config, local, want *Manifest) (removed int, err error) {
	if cfg, err = cfg.withDefaults(); err != nil {
		return 0, err
	}
	l, err := listDir(&cfg)
	if err != nil {
		return 0, err
	}
	for _, f := range l.files {
		s, _ := local.find(f.Generation, f.Base, f.Edition)
		if _, kept := want.find(f.Generation, f.Base, f.Edition); kept || !s.Sealed {
			continue
		}
		name := path.Join(cfg.Dir, f.file)
		cfg.Files.drop(name)
		if err := removeIfExists(cfg.Disk, name); err != nil {
			return removed, err
		}
		if !f.Index {
			removed++
		}
	}
	return removed, nil
}

// EmptyDroppedActive is RemoveDropped for the active segment, which is often all that a partition has. The write-ahead log must
// have no op above local, because it might refer to the file. The file stays, in case the replica goes on from a peer's log.
func EmptyDroppedActive(cfg Config, local, want *Manifest) (err error) {
	if cfg, err = cfg.withDefaults(); err != nil {
		return err
	}
	l, err := listDir(&cfg)
	if err != nil {
		return err
	}
	for _, f := range l.files {
		s, listed := local.find(f.Generation, f.Base, f.Edition)
		if _, kept := want.find(f.Generation, f.Base, f.Edition); listed && !kept && !s.Sealed && !f.Index && f.size > 0 {
			err = errors.Join(err, truncateFile(cfg.Disk, truncation{name: path.Join(cfg.Dir, f.file)}))
		}
	}
	return err
}
