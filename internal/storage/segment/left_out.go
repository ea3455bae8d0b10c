package segment

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/zeebo/xxh3"
)

// LeftOut marks the uploaded segments of a manifest whose files a transfer leaves out (O8). It is empty, and takes no bytes, if
// the manifest has no upload.
//
//	off  size  field
//	  0     n  marks     one for each segment: 1 if it is left out, else 0
//	  n     8  checksum  XXH3-64 of the marks
type LeftOut []bool

// NewLeftOut returns the marks of a manifest, with none set.
func NewLeftOut(m *Manifest) LeftOut {
	if !m.HasUploads() {
		return nil
	}
	return make(LeftOut, len(m.Segments))
}

// Append encodes the marks, and appends them to b.
func (o LeftOut) Append(b []byte) []byte {
	if len(o) == 0 {
		return b
	}
	for _, out := range o {
		if b = append(b, 0); out {
			b[len(b)-1] = 1
		}
	}
	return binary.LittleEndian.AppendUint64(b, xxh3.Hash(b[len(b)-len(o):]))
}

// DecodeLeftOut reads what Append has written for a manifest.
func DecodeLeftOut(b []byte, m *Manifest) (LeftOut, error) {
	o := NewLeftOut(m)
	for i := range min(len(o), len(b)) {
		o[i] = b[i] == 1 && m.Segments[i].Upload.Exists()
	}
	if !slices.Equal(o.Append(nil), b) {
		return nil, errors.New("the list of the segments without files is corrupt, or names one that is not uploaded")
	}
	return o, nil
}

// Without returns the manifest with only the other segments. It lists files, and is no state of a store.
func (m *Manifest) Without(o LeftOut) *Manifest {
	if len(o) == 0 {
		return m
	}
	rest := *m
	rest.Segments = nil
	for i, s := range m.Segments {
		if !o[i] {
			rest.Segments = append(rest.Segments, s)
		}
	}
	return &rest
}

// Union marks the segments that either marks.
func (o LeftOut) Union(other LeftOut) LeftOut {
	both := slices.Clone(o)
	for i := range both {
		both[i] = o[i] || other[i]
	}
	return both
}

// DroppedBelow is Manifest.DroppedBelow, but is also past the segments that are left out.
func (o LeftOut) DroppedBelow(m *Manifest) Position {
	below := m.DroppedBelow()
	for i, out := range o {
		if out {
			below.Base = max(below.Base, m.Segments[i].Last+1)
		}
	}
	return below
}

// LeaveOut decides of which segments of want the replica will have no files, given those that the source does not offer. local is
// as for PlanTransfer. It never leaves out a whole file of the replica, nor a truncated one that the source cannot replace, and
// returns the indexes of the uploaded ones as own.
//
// spare is the disk space that uploaded segments may fill, and may be negative. Unless it is nil, LeaveOut also leaves out what the
// replica has evicted, and the oldest uploaded segments that do not fit.
func LeaveOut(cfg Config, local, want *Manifest, unoffered LeftOut, spare *int64) (out LeftOut, own []int, err error) {
	if cfg, err = cfg.withDefaults(); err != nil || len(unoffered) == 0 {
		return nil, nil, err
	}
	l, err := listDir(&cfg)
	if err != nil {
		return nil, nil, err
	}
	out, needed := NewLeftOut(want), int64(0)
	var optional []int
	for i, s := range want.Stored() {
		have, found := local.find(want.Generation, s.Base, s.Edition)
		listed, size := found && have.hasBatchesOf(s), l.logSize(&cfg, want.Generation, s)
		whole, truncated := listed && size >= s.Size, listed && size > 0 && size < s.Size
		switch {
		case !s.Upload.Exists() && whole:
		case !s.Upload.Exists():
			needed += int64(s.Size)
		case whole, truncated && unoffered[i]:
			own = append(own, i)
		case unoffered[i], spare != nil && have.Upload.Exists():
			out[i] = true
		default:
			optional = append(optional, i)
		}
	}
	if spare == nil {
		return out, own, nil
	}
	for _, f := range l.staged { // Each is used or removed.
		needed -= int64(l.sizes[f.name()])
	}
	for _, i := range slices.Backward(optional) {
		needed += int64(want.Segments[i].Size)
		out[i] = needed > *spare
	}
	return out, own, nil
}

func (l *listing) logSize(cfg *Config, generation uint64, s Info) uint64 {
	return l.sizes[path.Join(cfg.Dir, fileName(generation, s.Base, s.Edition, logSuffix))]
}

// Absent returns the segments of local that are left out of want, and whose files are absent or empty.
func (o LeftOut) Absent(cfg Config, local, want *Manifest) (absent []Position, err error) {
	if cfg, err = cfg.withDefaults(); err != nil || len(o) == 0 {
		return nil, err
	}
	l, err := listDir(&cfg)
	if err != nil {
		return nil, err
	}
	for i, s := range want.Segments {
		if at := s.Start(want.Generation); o[i] && local.Lists(at) && l.logSize(&cfg, want.Generation, s) == 0 {
			absent = append(absent, at)
		}
	}
	return absent, nil
}

// Locate sets Incoming.At for a source that offers the files of another manifest than the one that was planned.
func (t *Transfer) Locate(offered *Manifest) error {
	starts, at := map[Position]uint64{}, uint64(0)
	for _, s := range offered.Stored() {
		starts[s.Start(0)] = at
		at += s.Size + uint64(indexPos(s.Entries))
	}
	for _, in := range t.Missing {
		var ok bool
		if in.At, ok = starts[in.want.Start(0)]; !ok {
			return fmt.Errorf("segment: group %d: the source does not offer %s", t.cfg.Group, in.seg.logName)
		}
	}
	return nil
}

// RemoveLeftOut precedes Install. It removes what the replica has of the segments that are left out: such a file can have the full
// size without the right batches, as a reused one does. It empties each first, so the removal need not be durable.
func RemoveLeftOut(cfg Config, m *Manifest, o LeftOut) error {
	cfg, err := cfg.withDefaults()
	if err != nil || len(o) == 0 {
		return err
	}
	l, err := listDir(&cfg)
	if err != nil {
		return err
	}
	for i, f := range m.Files(cfg.Dir)[:2*len(o)] {
		if !o[i/2] {
			continue
		}
		if _, exists := l.sizes[f.Name]; exists {
			cfg.Files.drop(f.Name)
			if err = truncateFile(cfg.Disk, truncation{name: f.Name}); err == nil {
				err = removeIfExists(cfg.Disk, f.Name)
			}
		}
		for _, staged := range l.of[f.Name] {
			err = errors.Join(err, removeIfExists(cfg.Disk, staged.name()))
		}
		if err != nil {
			return fmt.Errorf("segment: group %d: remove the cold %s: %w", cfg.Group, f.Name, err)
		}
	}
	return nil
}
