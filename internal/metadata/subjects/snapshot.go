package subjects

import (
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/stored"
)

const (
	sectionSizeMin = 1 + 8 + 4 + 4*4 // with the tag
	versionSize    = 4 + 4 + 1 + 3*8
	recordSizeMin  = 2 + 3 + 8
)

func (c *Context) size() int    { return 2 + len(c.Name) + 3*4 + 8 }
func (s *Subject) size() int    { return s.Name.size() + 8 + 4 + (s.Live+s.Deleted)*versionSize }
func (c *Configured) size() int { return c.Name.size() + 3 + 8 }

func (s *Schema) size() int {
	n := 4 + 2 + len(s.Context) + 8 + 32 + 1 + 4 + len(s.Text) + 4
	for _, r := range s.References {
		n += referenceSizeMin + len(r.Name) + len(r.Subject)
	}
	return n
}

// Size returns the bytes that the table adds to a snapshot. It is 0 until the first change.
func (t *Table) Size() int {
	if t.changedOp == 0 {
		return 0
	}
	return sectionSizeMin + t.contexts.Bytes + t.schemas.Bytes + t.subjects.Bytes + t.settings.Bytes
}

// AppendSection appends
//
//	size  field
//	   8  changed       the op of the last change
//	   4  floor         every context gives its ids above it
//	   4  contexts      count; each, ascending by name:
//	 2+n    name        without the leading dot
//	   4    last id
//	   8    removed     the lowest and the highest id that was deleted permanently, or 0
//	   8    owner       born of the user who is charged for the record, or 2^63 plus the number of a restore
//	   4  schemas       count; each, ascending by id and context:
//	   4    id
//	 2+n    context
//	   8    owner
//	  32    sum, guid
//	   1    type        1: Avro; 2: Protobuf; 3: JSON Schema. The definition begins here
//	 4+n    text        at most 1 MiB
//	 4+n    references  count, at most 100; each a name (2+n), a subject (2+n) and a version (4)
//	   4  subjects      count; each, ascending by context and subject:
//	 2+n    name        as in the op
//	   8    changed     the op of the last change of its versions
//	   4    versions    count, at least 1; each, ascending:
//	   8      number, id
//	   1      deleted
//	  24      created   µs; the op; the owner
//	   4  settings      count; each, ascending by context and subject:
//	 2+n    name
//	   3    values      as in the op, not all 0
//	   8    owner
func (t *Table) AppendSection(b []byte) []byte {
	b = le.AppendUint32(le.AppendUint64(slices.Grow(b, t.Size()), t.changedOp), t.floor)
	b = le.AppendUint32(b, uint32(cow.Len(t.contexts)))
	for c := range t.Contexts() {
		b = le.AppendUint32(appendText(b, c.Name), c.LastID)
		b = le.AppendUint64(le.AppendUint32(le.AppendUint32(b, c.removed.low), c.removed.high), uint64(c.owner))
	}
	b = le.AppendUint32(b, uint32(cow.Len(t.schemas)))
	for s := range cow.From(t.schemas, "") {
		b = le.AppendUint64(appendText(le.AppendUint32(b, s.ID), s.Context), uint64(s.owner))
		b = AppendDefinition(append(append(b, s.Sum[:]...), s.GUID[:]...), &s.Definition)
	}
	b = le.AppendUint32(b, uint32(cow.Len(t.subjects)))
	for s := range cow.From(t.subjects, "") {
		b = le.AppendUint32(le.AppendUint64(appendText(b, s.Name.String()), s.changedOp), uint32(s.Live+s.Deleted))
		for v := range t.Versions(s.Name, 0, WithDeleted) {
			b = stored.AppendBool(le.AppendUint32(le.AppendUint32(b, v.Number), v.ID), v.Deleted)
			b = stored.AppendUint64s(b, v.CreatedAt, v.createdOp, uint64(v.owner))
		}
	}
	b = le.AppendUint32(b, uint32(cow.Len(t.settings)))
	for c := range t.AllConfigured() {
		b = le.AppendUint64(appendSettings(appendText(b, c.Name.String()), c.Settings), uint64(c.owner))
	}
	return b
}

// DecodeSection fills an empty table, and checks the rules of the package.
func (t *Table) DecodeSection(r *stored.Reader) {
	t.changedOp, t.floor = r.Uint64(), readID(r)
	readSorted(r, "context", func() (string, bool) {
		c := Context{readText(r), readID(r), idRange{readID(r), readID(r)}, Owner(r.Uint64())}
		t.raiseLastID(c)
		return c.Name + "\x00", Name{Context: c.Name}.Check() == nil
	})
	readSorted(r, "schema", func() (string, bool) {
		s := &Schema{ID: r.Uint32(), Context: readText(r), owner: Owner(r.Uint64()), Sum: r.Array16(), GUID: r.Array16(), Definition: readDefinition(r)}
		t.addSchema(s)
		c, ok := cow.Get(t.contexts, s.Context)
		return s.key(), ok && s.ID > 0 && s.ID <= c.LastID
	})
	readSorted(r, "subject", func() (string, bool) { return t.readSubject(r) })
	readSorted(r, "setting", func() (string, bool) {
		c := Configured{readName(r), readSettings(r), Owner(r.Uint64())}
		t.putSettings(c)
		return c.Name.key(), c.Settings != Settings{}
	})
	for s := range cow.From(t.schemas, "") {
		if first(t.Holders(s, WithDeleted)) == nil || slices.ContainsFunc(s.References, func(ref Reference) bool { return t.Target(s, ref) == nil }) {
			r.Fail(stored.ErrCorrupt, "schema %d in context %q is in no subject, or refers to a version that does not exist", s.ID, s.Context)
		}
	}
}

func (t *Table) readSubject(r *stored.Reader) (key string, valid bool) {
	name, changedOp := readName(r), r.Uint64()
	readSorted(r, "version", func() (string, bool) {
		v := &Version{Name: name, Number: r.Uint32(), ID: r.Uint32(), Deleted: r.Bool(), CreatedAt: r.Uint64(), createdOp: r.Uint64(), owner: Owner(r.Uint64())}
		t.putVersion(v, changedOp)
		return numberKey(v.Number), v.Number > 0 && v.Number <= NumberMax && t.SchemaOf(v) != nil
	})
	return name.key(), name.Subject != "" && cow.Has(t.subjects, name.key())
}

// readSorted reads a list whose keys must ascend.
func readSorted(r *stored.Reader, what string, one func() (key string, valid bool)) {
	before := ""
	for n := r.Count(BytesMax, recordSizeMin); n > 0 && r.Err() == nil; n-- {
		key, valid := one()
		if !valid || key <= before {
			r.Fail(stored.ErrCorrupt, "the %s with the key %q in the schema registry is invalid or out of order", what, key)
		}
		before = key
	}
}
