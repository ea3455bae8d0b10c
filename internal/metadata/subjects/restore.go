package subjects

import (
	"cmp"
	"slices"
	"strings"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/stored"
)

// RestoredContextPrefix begins the contexts that a restore makes for schemas whose ids or versions are taken.
const RestoredContextPrefix = "restored-"

// StandInSuffix ends a subject that holds the schemas of a topic which was not restored, because restored records such as
// dead letters may name them. The topic's own subject stays free, for its clients and for its restore.
const StandInSuffix = ".restored"

// restoreOwners plus the number of a restore owns what that has added, so that no user is charged for it.
const restoreOwners Owner = 1 << 63

// Batch is a part of what a restore adds to the table, in the order of its fields.
type Batch struct {
	// Foreign means that the backup is of another cluster, in which an id may have another meaning.
	Foreign bool
	// Floor and Contexts have the last ids of the backup.
	Floor    uint32
	Contexts []Context
	Settings []Configured
	// Versions has each after those that it refers to.
	Versions []RestoredVersion
}

// RestoredVersion is a version in a Batch. It has the text of its schema only if no earlier one of the restore has.
type RestoredVersion struct {
	Name       Name
	Number, ID uint32
	Deleted    bool
	CreatedAt  uint64
	Sum, GUID  Hash
	Definition *Definition
}

// Restore is the restore that adds a Batch, at one of its ops.
type Restore struct {
	Number, Op uint64
	Whole      bool
	LostIDs    uint32 // since the backup
}

// CheckFit returns an *Error if an id or a version of a batch means something else in this table. An id that was deleted here
// may still be in records, but not before a whole restore, which needs a cluster without topics.
func (v *View) CheckFit(b *Batch, whole bool) error {
	for i := range b.Versions {
		if err := v.checkFit(&b.Versions[i], b.Foreign && !whole); err != nil {
			return err
		}
	}
	return nil
}

func (v *View) checkFit(e *RestoredVersion, avoidRemoved bool) error {
	context := Name{Context: e.Name.Context}
	switch s := v.Schema(context.Context, e.ID); {
	case s != nil && s.Sum != e.Sum:
		return Errorf(NotPermitted, "the id %d belongs to another schema in %s", e.ID, context.Describe())
	case s == nil && avoidRemoved && v.mayHaveRemoved(context.Context, e.ID):
		return Errorf(NotPermitted, "the id %d may be that of a deleted schema in %s", e.ID, context.Describe())
	}
	if taken, ok := cow.Get(v.versions, versionKey(e.Name, e.Number)); ok && taken.ID != e.ID {
		return Errorf(NotPermitted, "version %d of subject %q has another schema", e.Number, e.Name)
	}
	return nil
}

// AddBatch adds what the table lacks. It may have changed the table when it returns an *Error.
func (t *Table) AddBatch(b *Batch, r Restore) error {
	owner := restoreOwners + Owner(r.Number)
	if t.changedOp = r.Op; !b.Foreign && !r.Whole { // This table knows all that has followed the backup.
		r.LostIDs = 0
	}
	t.RaiseFloor(skipIDs(b.Floor, r.LostIDs), r.Op)
	for _, c := range b.Contexts {
		if err := (Name{Context: c.Name}).Check(); err != nil {
			return err
		}
		t.raiseLastID(Context{Name: c.Name, LastID: skipIDs(c.LastID, r.LostIDs), owner: owner})
	}
	for _, c := range b.Settings {
		if err := c.Name.Check(); err != nil {
			return err
		}
		if !cow.Has(t.settings, c.Name.key()) && !cow.Has(t.subjects, c.Name.key()) {
			t.putSettings(Configured{c.Name, c.Settings, owner})
		}
	}
	inUse := map[Name]bool{}
	for _, e := range b.Versions {
		if _, known := inUse[e.Name]; !known {
			latest := first(t.NewestFirst(e.Name, OnlyLive))
			inUse[e.Name] = !r.Whole && latest != nil && latest.owner != owner
		}
		optional := !r.Whole && e.Deleted && strings.HasSuffix(e.Name.Subject, StandInSuffix)
		// A live version would change what the clients of that subject get, and nobody has checked its compatibility.
		e.Deleted = e.Deleted || inUse[e.Name]
		if err := t.checkFit(&e, b.Foreign && !r.Whole); err != nil {
			return err
		}
		if s := t.Schema(e.Name.Context, e.ID); s != nil && s.owner != owner && optional {
			continue
		}
		if err := t.addRestored(&e, r.Op, owner); err != nil {
			return err
		}
	}
	if t.accounts.total > BytesMax {
		return Errorf(TooLarge, "the registry would exceed its limit of %d MiB; delete unused subjects permanently, or restore less", BytesMax>>20)
	}
	return nil
}

func (t *Table) addRestored(e *RestoredVersion, op uint64, owner Owner) error {
	if err := e.Name.CheckSubject(); err != nil || min(e.ID, e.Number) == 0 || max(e.ID, e.Number) > NumberMax {
		return cmp.Or(err, Errorf(InvalidVersion, "version %d of subject %q, or its id %d, is not from 1 to %d", e.Number, e.Name, e.ID, NumberMax))
	}
	if t.Schema(e.Name.Context, e.ID) == nil {
		s := &Schema{Context: e.Name.Context, ID: e.ID, Sum: e.Sum, GUID: e.GUID, owner: owner}
		if e.Definition == nil || slices.ContainsFunc(e.Definition.References, func(r Reference) bool { return t.Target(s, r) == nil }) {
			return Errorf(NotPermitted, "a schema that version %d of subject %q needs was deleted", e.Number, e.Name)
		}
		s.Definition = *e.Definition
		if err := s.Check(); err != nil {
			return err
		}
		t.raiseLastID(Context{Name: s.Context, LastID: s.ID, owner: owner})
		t.addSchema(s)
	}
	if !cow.Has(t.versions, versionKey(e.Name, e.Number)) {
		t.putVersion(&Version{e.Name, e.Number, e.ID, e.Deleted, e.CreatedAt, op, owner}, op)
	}
	return nil
}

// DefaultOrRestored returns a subject of the default context or, if only restores into new contexts have brought it, that of the last one.
func (v *View) DefaultOrRestored(subject string) Name {
	found := Subject{Name: Name{Subject: subject}}
	if cow.Has(v.subjects, found.Name.key()) {
		return found.Name
	}
	for c := range withPrefix(v.contexts, RestoredContextPrefix) {
		// A context with a dot was not the default one in the backup.
		if s, ok := cow.Get(v.subjects, Name{c.Name, subject}.key()); ok && s.changedOp > found.changedOp && !strings.Contains(c.Name, ".") {
			found = *s
		}
	}
	return found.Name
}

// isRestoredWith reports whether a restore has put a schema into a new context together with a topic. It marks each of its
// topics there by settings for TOPIC-value, because a topic whose subjects are named after its records has no subject of its own.
func (v *View) isRestoredWith(s *Schema, topic string) bool {
	return strings.HasPrefix(s.Context, RestoredContextPrefix) && cow.Has(v.settings, Name{s.Context, topic + "-value"}.key())
}

// AppendBatch appends
//
//	size  field
//	   1  foreign     0 or 1
//	   4  floor
//	   4  contexts    count; each a name as in the op (2+n) and its last id (4)
//	   4  settings    count; each a name (2+n) and its values (3)
//	   4  versions    count; each:
//	 2+n    name
//	   8    number, id
//	   1    deleted
//	   8    created   µs
//	  32    sum, guid
//	   1    defined   1 if a definition follows, as in the snapshot
func AppendBatch(b []byte, batch *Batch) []byte {
	b = le.AppendUint32(stored.AppendBool(b, batch.Foreign), batch.Floor)
	b = stored.AppendList(b, batch.Contexts, func(b []byte, c Context) []byte {
		return le.AppendUint32(appendText(b, Name{Context: c.Name}.String()), c.LastID)
	})
	b = stored.AppendList(b, batch.Settings, func(b []byte, c Configured) []byte { return appendSettings(appendText(b, c.Name.String()), c.Settings) })
	return stored.AppendList(b, batch.Versions, func(b []byte, e RestoredVersion) []byte {
		b = stored.AppendBool(le.AppendUint32(le.AppendUint32(appendText(b, e.Name.String()), e.Number), e.ID), e.Deleted)
		b = append(append(le.AppendUint64(b, e.CreatedAt), e.Sum[:]...), e.GUID[:]...)
		if b = stored.AppendBool(b, e.Definition != nil); e.Definition == nil {
			return b
		}
		return AppendDefinition(b, e.Definition)
	})
}

// ReadBatch reads what AppendBatch has written, with at most so many entries in each list.
func ReadBatch(r *stored.Reader, most uint64) *Batch {
	b := &Batch{Foreign: r.Bool(), Floor: readID(r)}
	b.Contexts = stored.ReadList(r, most, 1, func() Context {
		n := readName(r)
		if n.Subject != "" {
			r.Fail(stored.ErrCorrupt, "%.100q is no context", n)
		}
		return Context{Name: n.Context, LastID: readID(r)}
	})
	b.Settings = stored.ReadList(r, most, 1, func() Configured { return Configured{Name: readName(r), Settings: readSettings(r)} })
	b.Versions = stored.ReadList(r, most, 1, func() RestoredVersion {
		e := RestoredVersion{readName(r), r.Uint32(), r.Uint32(), r.Bool(), r.Uint64(), r.Array16(), r.Array16(), nil}
		if r.Bool() {
			e.Definition = new(readDefinition(r))
		}
		return e
	})
	return b
}
