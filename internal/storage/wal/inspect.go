package wal

import (
	"errors"
	"fmt"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// Item is a file or a record that Inspect found. Problem is nil if nothing is wrong with
// it.
type Item struct {
	File       string
	Record     bool     // true for a record, or a position where one should be; false for a file
	At         Position // of the record
	Size       int64    // bytes of record or file
	Head, Body int64    // sizes of the two parts of an intact record, without the padding
	Kind       Kind     // 0 if there is no record
	Synced     Position
	Group      vsr.GroupID
	Op         vsr.Op // of a record that has one
	// Header is that of a prepare, reset or floor. It is valid until visit returns.
	Header  *vsr.Header
	BodyRef BodyRef // of a KindDirect record; Inspect does not read the body
	State   []byte  // of a state record, until visit returns
	Content []byte  // the body of a prepare, until visit returns
	// Key is the id of the key that a record is encrypted with. Op and Header are set only if the
	// vault can decrypt the record.
	Key cipher.ID
	// Problem is an *Error. If Torn is set, the item is part of a write that a crash interrupted,
	// and Open will truncate it. Otherwise Open refuses the log.
	Problem error
	Torn    bool
}

// Inspect reads the log in dir without changing it. It calls visit for each file, and then for each
// record in order, including the readable records after a corrupt one. It returns the problems for
// which Open would refuse the log, joined. An error from visit stops it.
//
// Without a vault, encrypted records are checksummed but not decrypted, and Inspect cannot check
// that each op continues its group.
func Inspect(d disk.Disk, dir string, vault *cipher.Vault, visit func(Item) error) error {
	in := inspector{l: &Log{dir: dir, groups: map[vsr.GroupID]*group{}}, visit: visit}
	in.l.o.Vault = vault
	names, err := listDir(d, dir)
	if err != nil {
		return err
	}
	names.markLeftoverSpares(d, dir)
	if len(names.sequences) == 0 {
		return fmt.Errorf("wal: no log in %s: %w", dir, disk.ErrNotExist)
	}
	defer func() {
		for _, f := range in.l.files {
			f.f.Close()
		}
	}()
	left, kept := splitAtGap(names.sequences)
	in.openFiles(d, kept)
	if err := in.run(); err != nil {
		return err
	}
	if len(left) > 0 && len(in.problems) > 0 {
		in.problems = append([]error{names.gap(d, dir, left[len(left)-1], kept)}, in.problems...)
	}
	return errors.Join(in.problems...)
}

// inspector is the state of one Inspect.
type inspector struct {
	l           *Log
	visit       func(Item) error
	files       []Item
	problems    []error
	undecrypted bool // a record was not decrypted, so the index is incomplete
}

// openFiles opens as many files as it can. The first readable one determines the expected cluster,
// replica and shard.
func (in *inspector) openFiles(d disk.Disk, sequences []uint64) {
	l := in.l
	for _, sequence := range sequences {
		it := Item{File: l.fileName(sequence, fileSuffix), At: Position{File: sequence}}
		f, err := openFile(d, it.File)
		if err == nil {
			if len(l.files) == 0 {
				l.o.Cluster, l.o.Replica, l.o.Shard = f.cluster, f.replica, f.shard
			}
			it.Size = f.size
			l.files = append(l.files, f)
			err = l.checkOwner(f, sequence)
		}
		if err != nil {
			it.Problem = err
			in.problems = append(in.problems, err)
		}
		in.files = append(in.files, it)
	}
}

func (in *inspector) run() error {
	for _, it := range in.files {
		if err := in.visit(it); err != nil {
			return err
		}
	}
	if len(in.l.files) == 0 {
		return nil
	}
	states := map[vsr.GroupID][]byte{}
	var stopped error
	s := newScanner(in.l.files, &in.l.o, func(f *file, r *record) error {
		in.undecrypted = in.undecrypted || r.decryptErr != nil
		if !in.undecrypted {
			if err := in.l.replay(f, r, states); err != nil {
				return err
			}
		}
		stopped = in.visitRecord(f, r)
		return stopped
	})
	s.lenient = true
	defer s.win.release()
	index, flt, err := s.walk()
	if stopped != nil || err != nil {
		return errors.Join(stopped, err)
	}
	return in.end(s, index, flt)
}

func (in *inspector) visitRecord(f *file, r *record) error {
	it := Item{
		File: f.name, Record: true, At: Position{f.sequence, r.at}, Size: r.size(), Kind: r.kind,
		Synced: r.synced, Group: r.group, Op: r.header.Op, State: r.state, Content: r.body, Key: r.key, BodyRef: r.ref,
		Head: r.headBytes(), Body: frameSize + int64(r.length) - r.headBytes(),
	}
	switch {
	case r.decryptErr != nil:
		if in.l.o.Vault != nil {
			it.Problem = r.decryptErr
			in.problems = append(in.problems, r.decryptErr)
		}
	case r.kind.secret():
		it.Header = &r.header
	case r.kind == KindTruncate || r.kind == KindDirectSynced:
		it.Op = vsr.Op(r.number)
	}
	return in.visit(it)
}

// end visits the torn or corrupt end of the log, if any, and the frames after it.
func (in *inspector) end(s *scanner, index int, flt *fault) error {
	v, err := s.classifyTail(index, flt)
	if err != nil {
		return err
	}
	at := in.l.files[v.index]
	it := Item{File: at.name, Record: true, At: Position{at.sequence, v.end}, Size: v.bytes}
	switch {
	case v.damage != nil:
		it.File, it.At.Offset, it.Group, it.Op, it.Problem = v.damage.File, v.damage.Offset, v.damage.Group, v.damage.Op, v.damage
		in.problems = append(in.problems, v.damage)
	case v.torn:
		it.Torn, it.Problem = true, &Error{
			Kind: ErrDamaged, File: at.name, Offset: v.end,
			Reason: fmt.Sprintf("torn tail of a write that was never acknowledged, %d bytes with %d readable records", v.bytes, v.frames),
			Next:   "none needed; the next start truncates it",
		}
	default:
		return in.incomplete(s)
	}
	if err := in.visit(it); err != nil {
		return err
	}
	if err := in.behind(s, v, index, flt.at); err != nil || v.damage != nil {
		return err
	}
	return in.incomplete(s)
}

// incomplete records a problem if required files, or the first ops of a group, are missing.
func (in *inspector) incomplete(s *scanner) error {
	if in.undecrypted {
		clear(in.l.groups)
	}
	if err := in.l.checkComplete(s); err != nil {
		in.problems = append(in.problems, err)
	}
	return nil
}

// behind visits the readable frames after the position where the scan stopped.
func (in *inspector) behind(s *scanner, v verdict, index int, from int64) error {
	for _, f := range in.l.files[index:] {
		var stopped error
		err := s.search(f, from, func(fr frame) bool {
			it := Item{
				File: f.name, Record: true, At: Position{f.sequence, fr.at}, Size: fr.size(), Kind: fr.kind,
				Synced: fr.synced, Group: fr.group, Torn: v.damage == nil,
				Problem: &Error{Kind: ErrDamaged, File: f.name, Offset: fr.at, Reason: "is after the end of the readable log"},
			}
			if fr.kind == KindState {
				it.State, stopped = s.win.bytes(f, fr.at+frameSize, int64(fr.head))
			}
			if stopped == nil {
				stopped = in.visit(it)
			}
			return stopped == nil
		})
		if err := errors.Join(stopped, err); err != nil {
			return err
		}
		from = blockSize
	}
	return nil
}
