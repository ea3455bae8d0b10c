package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// Recovered is what Open found.
type Recovered struct {
	Fresh  bool             // there was no log, so Open created one
	Groups []RecoveredGroup // by number
	Cut    *Cut             // nil if no torn tail was found
	Strays []string         // unknown files in the directory, which Open ignores

	// Only with Options.Repairable:
	Restored []string // files whose corrupt heads were restored from their copies
	Holes    []Hole
}

// RecoveredGroup is what the log holds of one group. It does not say which ops are
// committed. Read returns the ops themselves.
type RecoveredGroup struct {
	Group vsr.GroupID
	// Base is the op before the first one that can be read, 0 if that is op 1. With
	// HasFloor, Header returns the header of Base.
	Base     vsr.Op
	HasFloor bool
	Last     vsr.Op // Base if there is none above it
	LastID   vsr.Identity
	State    []byte // the newest state record; nil if there is none
}

// Cut describes a torn tail that Open truncated.
type Cut struct {
	File   string
	At     Position
	Bytes  int64 // from At to the end of the last readable record; 0 if there is none
	Frames int   // readable records that were dropped
}

// Open recovers the log in dir, or creates one if there is none. If it refuses the log, with an
// *Error or because a file cannot be read, it has changed nothing. If it succeeds, everything that
// it recovered is durable.
func Open(d disk.Disk, dir string, o Options) (*Log, *Recovered, error) {
	o, err := o.complete()
	if err != nil {
		return nil, nil, err
	}
	l := &Log{d: d, dir: dir, o: o, groups: map[vsr.GroupID]*group{}}
	names, err := listDir(d, dir)
	if err != nil {
		return nil, nil, err
	}
	names.markLeftoverSpares(d, dir)
	rec := &Recovered{Strays: names.strays}
	if len(names.sequences) == 0 {
		rec.Fresh = true
		return l, rec, l.create(names.temps)
	}
	left, kept := splitAtGap(names.sequences)
	names.sequences, names.temps = kept, append(names.temps, l.fileNames(left)...)
	if err := l.recover(names, rec); err != nil {
		if _, refused := errors.AsType[*Error](err); refused && len(left) > 0 { // the missing files are needed after all
			err = names.gap(d, dir, left[len(left)-1], kept)
		}
		l.heads.close()
		for _, f := range append(l.files, l.spares...) {
			f.f.Close()
		}
		return nil, nil, err
	}
	return l, rec, nil
}

// dirNames are the names in a log's directory.
type dirNames struct {
	sequences []uint64 // of files, in order
	heads     []uint64 // of heads files
	temps     []string // files that were being created when the process ended
	strays    []string // names that are not the log's
}

func listDir(d disk.Disk, dir string) (dirNames, error) {
	var n dirNames
	entries, err := d.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return n, nil
	}
	if err != nil {
		return n, fmt.Errorf("wal: list %s: %w", dir, err)
	}
	for _, e := range entries {
		if sequence, ok := parseName(e.Name, fileSuffix); ok && !e.Dir {
			n.sequences = append(n.sequences, sequence)
		} else if _, ok := parseName(e.Name, tempSuffix); (ok || e.Name == "spare"+tempSuffix) && !e.Dir {
			n.temps = append(n.temps, path.Join(dir, e.Name))
		} else if sequence, ok := parseName(e.Name, headsSuffix); ok && !e.Dir {
			n.heads = append(n.heads, sequence)
		} else {
			n.strays = append(n.strays, e.Name)
		}
	}
	return n, nil
}

// create creates an empty log in a directory that has no log files.
func (l *Log) create(temps []string) error {
	if err := l.d.MkdirAll(l.dir); err != nil {
		return fmt.Errorf("wal: make %s: %w", l.dir, err)
	}
	if err := l.dropTemps(temps); err != nil {
		return err
	}
	f, err := l.makeFile(1, l.o.FileSize, disk.Disk.Create)
	if err != nil {
		return err
	}
	l.files, l.cur, l.end, l.nextSequence = []*file{f}, f, blockSize, 2
	l.neededFrom = 1
	l.beginHeads(f)
	l.progress.start(Position{1, blockSize}, Position{1, blockSize})
	return nil
}

// dropTemps removes the temporary files that were being created when the previous process ended.
// Then it syncs the directory, since that process may have ended between a rename and its sync.
func (l *Log) dropTemps(temps []string) error {
	for _, name := range temps {
		if err := l.d.Remove(name); err != nil {
			return fmt.Errorf("wal: %w", err)
		}
	}
	if err := l.d.SyncDir(l.dir); err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	return nil
}

// recover reads the log and determines its end. It changes nothing before dropTemps, which runs
// after every check that can refuse the log.
func (l *Log) recover(names dirNames, rec *Recovered) error {
	if err := l.openFiles(names.sequences); err != nil {
		return err
	}
	states := map[vsr.GroupID][]byte{}
	s, v, err := l.scan(states, Position{})
	if err == nil && l.o.Repairable {
		s, v, err = l.scanBehindDamage(states, s, v)
	}
	if err != nil {
		return err
	}
	if v.damage != nil {
		return v.damage
	}
	if err := l.checkComplete(s); err != nil {
		return err
	}
	if v.torn {
		cur := l.files[v.index]
		rec.Cut = &Cut{File: cur.name, At: Position{cur.sequence, v.end}, Bytes: v.bytes, Frames: v.frames}
	}
	if err := l.dropTemps(names.temps); err != nil {
		return err
	}
	if rec.Restored, err = l.writePatches(); err != nil {
		return err
	}
	rec.Groups, rec.Holes = l.recovered(states), s.holes
	if err := l.resume(s, v); err != nil {
		return err
	}
	return l.renewHeads(names.heads)
}

// scan builds the index and the states from all records, and classifies the tail. The caller knows
// that the log was synced up to durable.
func (l *Log) scan(states map[vsr.GroupID][]byte, durable Position) (*scanner, verdict, error) {
	clear(l.groups)
	clear(states)
	s := newScanner(l.files, &l.o, func(f *file, r *record) error { return l.replay(f, r, states) })
	defer s.win.release()
	s.durable = durable
	index, flt, err := s.walk()
	if err != nil {
		return nil, verdict{}, err
	}
	v, err := s.classifyTail(index, flt)
	v.stop = flt.position()
	if v.damage == nil && v.stop.Less(durable) {
		v = v.withFault(flt, true, durable)
	}
	return s, v, err
}

// scanBehindDamage scans again, with restored heads and past holes, if the first scan stopped
// inside the durable part of the log. It also consults the sync markers in the heads files, because
// the log may have lost its own.
func (l *Log) scanBehindDamage(states map[vsr.GroupID][]byte, s *scanner, v verdict) (*scanner, verdict, error) {
	marker, durable := l.highestCopiedMarker(int(v.stop.File-l.files[0].sequence)), v.synced
	if durable.Less(marker.synced) {
		durable = marker.synced
	}
	if !v.stop.Less(durable) {
		s.durable = durable // resume must not rewrite below it: a torn write there would look like corruption
		return s, v, nil
	}
	if err := l.restoreHeads(s, v.stop, durable, marker); err != nil {
		return nil, v, err
	}
	return l.scan(states, durable)
}

// splitAtGap splits the files of a log at the last gap in their sequence. Files before a gap may
// have been freed and reappeared: if the directory fsync after a removal fails, a power loss can
// undo the removal. They can be dropped if the log after the gap does not need them, which recover
// checks.
func splitAtGap(sequences []uint64) (left, kept []uint64) {
	from := len(sequences) - 1
	for from > 0 && sequences[from] == sequences[from-1]+1 {
		from--
	}
	return sequences[:from], sequences[from:]
}

func (l *Log) fileNames(sequences []uint64) (names []string) {
	for _, sequence := range sequences {
		names = append(names, l.fileName(sequence, fileSuffix))
	}
	return names
}

// openFiles opens every file and checks its size, its owner and its name.
func (l *Log) openFiles(sequences []uint64) error {
	for _, sequence := range sequences {
		f, err := openFile(l.d, l.fileName(sequence, fileSuffix))
		if _, refused := errors.AsType[*Error](err); refused && l.o.Repairable {
			f = l.withRestoredHeader(sequence)
		}
		if f == nil {
			return err
		}
		l.files = append(l.files, f)
		if err := l.checkOwner(f, sequence); err != nil {
			return err
		}
	}
	l.nextSequence = sequences[len(sequences)-1] + 1
	return nil
}

// missing returns the error for required files that do not exist.
func (l *Log) missing(from, to uint64, why string) *Error {
	return &Error{
		Kind: ErrMissing, File: l.dir, Offset: -1, Next: nextRestore,
		Reason: fmt.Sprintf("files %0*d to %0*d are not there, but %s", nameDigits, from, nameDigits, to, why),
	}
}

// openFile opens a file and verifies its header and length.
func openFile(d disk.Disk, name string) (*file, error) {
	f, err := d.Open(name)
	if err != nil {
		return nil, fmt.Errorf("wal: %w", err)
	}
	opened := &file{f: f, name: name}
	if err := opened.readHeader(); err != nil {
		f.Close()
		return nil, err
	}
	return opened, nil
}

func (f *file) readHeader() error {
	refuse := func(kind error, next, format string, args ...any) error {
		return &Error{Kind: kind, File: f.name, Offset: -1, Reason: fmt.Sprintf(format, args...), Next: next}
	}
	size, err := f.f.Size()
	if err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	if size < blockSize {
		return refuse(ErrDamaged, nextRestore, "the file has %d bytes, but its header alone needs %d", size, blockSize)
	}
	header := file{f: f.f, name: f.name, fileHeader: fileHeader{size: blockSize}} // so that only the header is read
	var w window
	defer w.release()
	b, err := w.bytes(&header, 0, blockSize)
	if err != nil {
		return err
	}
	f.fileHeader, err = decodeFileHeader(b)
	switch {
	case errors.Is(err, ErrVersion):
		return refuse(ErrVersion, nextUpgrade, "%v", err)
	case err != nil:
		return refuse(ErrDamaged, nextRestore, "%v", err)
	case f.size != size:
		return refuse(ErrDamaged, nextRestore, "the file has %d bytes, its header says %d", size, f.size)
	}
	return nil
}

// checkOwner refuses a file of another cluster, replica or shard, or under a wrong name.
func (l *Log) checkOwner(f *file, sequence uint64) error {
	h, o := &f.fileHeader, &l.o
	if h.cluster == o.Cluster && h.replica == o.Replica && h.shard == o.Shard && h.sequence == sequence {
		return nil
	}
	return &Error{
		Kind: ErrForeign, File: f.name, Offset: -1, Next: nextForeign,
		Reason: fmt.Sprintf("header of cluster %x, replica %d, shard %d, sequence %d; want cluster %x, replica %d, shard %d, sequence %d",
			h.cluster, h.replica, h.shard, h.sequence, o.Cluster, o.Replica, o.Shard, sequence),
	}
}

// replay adds a record to the index. It returns an error if the record is inconsistent with the
// earlier ones.
func (l *Log) replay(f *file, r *record, states map[vsr.GroupID][]byte) error {
	if r.kind == KindMark {
		return nil
	}
	if r.kind == KindForget {
		delete(l.groups, r.group)
		delete(states, r.group)
		return nil
	}
	g := l.groups[r.group]
	if g == nil {
		g = &group{id: r.group}
		l.groups[r.group] = g
	}
	at := location{f.sequence, uint32(r.at / alignment), r.length}
	switch r.kind {
	case KindPrepare:
		if err := g.admit(&r.header); err != nil {
			return err
		}
		g.push(&r.header, at)
	case KindDirect:
		if err := g.admit(&r.header); err != nil {
			return err
		}
		g.pushDirect(&r.header, at, r.ref)
	case KindDirectSynced:
		g.setDirectSynced(vsr.Op(r.number))
	case KindTruncate:
		if err := g.admitCut(vsr.Op(r.number)); err != nil {
			return err
		}
		g.cut(vsr.Op(r.number))
	case KindState:
		g.state, g.kept.state = at, slices.Clone(r.state)
		states[r.group] = slices.Clone(r.state)
	case KindReset:
		g.reset(&r.header, at)
	case KindFloor:
		if err := g.admitFloor(&r.header); err != nil {
			return err
		}
		g.floor(&r.header, at)
	}
	return nil
}

// checkComplete refuses the log if required files, or the first ops of a group, are missing.
func (l *Log) checkComplete(s *scanner) error {
	l.neededFrom = max(s.neededFrom, 1)
	if first := l.files[0].sequence; first > l.neededFrom {
		return l.missing(l.neededFrom, first-1, "the log says that they are needed")
	}
	for _, id := range slices.Sorted(maps.Keys(l.groups)) {
		if g := l.groups[id]; g.orphan {
			return &Error{
				Kind: ErrMissing, File: l.dir, Offset: -1, Group: id, Op: g.base + 1, HasOp: true, Next: nextRestore,
				Reason: fmt.Sprintf("the log of the group begins at op %d, and no record says that a checkpoint covers the earlier ops", g.base+1),
			}
		}
	}
	return nil
}

func (l *Log) recovered(states map[vsr.GroupID][]byte) []RecoveredGroup {
	groups := make([]RecoveredGroup, 0, len(l.groups))
	for _, id := range slices.Sorted(maps.Keys(l.groups)) {
		g := l.groups[id]
		groups = append(groups, RecoveredGroup{
			Group: id, Base: g.base, HasFloor: g.baseAt.file != 0,
			Last: g.last(), LastID: g.lastID(), State: states[id],
		})
	}
	return groups
}
