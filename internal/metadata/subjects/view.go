package subjects

import (
	"iter"
	"math"

	"galgo/internal/metadata/cow"
)

// Latest stands for the highest version of a subject.
const Latest = math.MaxUint32

// View reads the table. What it returns must not be changed.
type View struct {
	contexts cow.Map[string, *Context]
	schemas  cow.Map[string, *Schema] // by id and context
	subjects cow.Map[string, *Subject]
	versions cow.Map[string, *Version]
	settings cow.Map[string, *Configured]

	byHash    cow.Map[string, *Schema]  // under both Sum and GUID
	holders   cow.Map[string, *Version] // by their schema
	referrers cow.Map[string, *Schema]  // by each version that they refer to
	accounts  accounts

	changedOp uint64
	floor     uint32
}

func withPrefix[V any](m cow.Map[string, V], prefix string) iter.Seq[V] {
	return cow.Values(m, prefix, prefix+afterAll)
}

func where[V any](all iter.Seq[V], wanted func(V) bool) iter.Seq[V] {
	return func(yield func(V) bool) {
		all(func(v V) bool { return !wanted(v) || yield(v) })
	}
}

// first returns nil if there is none.
func first[V any](all iter.Seq[*V]) *V {
	for v := range all {
		return v
	}
	return nil
}

func (f Filter) versions(all iter.Seq[*Version]) iter.Seq[*Version] {
	return where(all, func(v *Version) bool { return f.selects(v.Deleted) })
}

// ChangedOp is the op of the last change, or 0. What was derived from a view holds for all views with the same one.
func (v *View) ChangedOp() uint64 { return v.changedOp }

// Counts returns the numbers of subjects and of versions, with the deleted ones.
func (v *View) Counts() (subjects, versions int) { return cow.Len(v.subjects), cow.Len(v.versions) }

// Contexts yields the contexts that have ever had a schema, by name.
func (v *View) Contexts() iter.Seq[*Context] { return cow.From(v.contexts, "") }

// LastID returns the highest id that a context has had or has skipped, or 0.
func (v *View) LastID(context string) uint32 {
	if c, ok := cow.Get(v.contexts, context); ok {
		return max(c.LastID, v.floor)
	}
	return v.floor
}

// AllConfigured yields the names that have settings of their own.
func (v *View) AllConfigured() iter.Seq[*Configured] { return cow.From(v.settings, "") }

// Subjects yields the subjects of a context that begin with a prefix, by name. A subject is deleted if all its versions are.
func (v *View) Subjects(prefix Name, f Filter) iter.Seq[*Subject] {
	return where(withPrefix(v.subjects, prefix.Context+"\x00"+prefix.Subject), func(s *Subject) bool { return f.selects(s.Live == 0) })
}

// SubjectsFrom yields the subjects of all contexts from a name on, by context and name.
func (v *View) SubjectsFrom(n Name, f Filter) iter.Seq[*Subject] {
	return where(cow.From(v.subjects, n.key()), func(s *Subject) bool { return f.selects(s.Live == 0) })
}

// Subject finds a subject that has a version which the filter selects.
func (v *View) Subject(n Name, f Filter) (*Subject, error) {
	s, ok := cow.Get(v.subjects, n.key())
	if !ok || f == OnlyLive && s.Live == 0 || f == OnlyDeleted && s.Deleted == 0 {
		return nil, Errorf(SubjectNotFound, "subject %.300q not found", n)
	}
	return s, nil
}

// Versions yields the versions of a subject from a number on, the oldest first.
func (v *View) Versions(n Name, from uint32, f Filter) iter.Seq[*Version] {
	return f.versions(cow.Values(v.versions, versionKey(n, from), n.key()+afterAll))
}

// NewestFirst yields the versions of a subject backwards.
func (v *View) NewestFirst(n Name, f Filter) iter.Seq[*Version] {
	return f.versions(func(yield func(*Version) bool) {
		key, version, ok := cow.Before(v.versions, n.key()+afterAll)
		for ok && version.Name == n && yield(version) {
			key, version, ok = cow.Before(v.versions, key)
		}
	})
}

// Encoding returns the version by which galgo encodes for a subject, or nil.
func (v *View) Encoding(subject string) *Version {
	return first(v.NewestFirst(v.DefaultOrRestored(subject), OnlyLive))
}

// Version finds a version by its number, or Latest.
func (v *View) Version(n Name, number uint32, f Filter) (*Version, error) {
	if _, err := v.Subject(n, f); err != nil {
		return nil, err
	}
	if number == Latest {
		return first(v.NewestFirst(n, f)), nil
	}
	version, ok := cow.Get(v.versions, versionKey(n, number))
	if !ok || !f.selects(version.Deleted) {
		return nil, Errorf(VersionNotFound, "version %d of subject %q not found", number, n)
	}
	return version, nil
}

// Schema returns the schema with an id in a context, or nil.
func (v *View) Schema(context string, id uint32) *Schema {
	s, _ := cow.Get(v.schemas, schemaKey(context, id))
	return s
}

// SchemaOf returns the schema of a version of this view.
func (v *View) SchemaOf(version *Version) *Schema { return v.Schema(version.Name.Context, version.ID) }

// Resolve returns the schema that an id means to a reader of a subject, or nil. Records do not name their context. So unless
// the reader does, the id is that of the first context in which the subject has it, else of one that was restored with the
// subject's topic, else of the default context.
func (v *View) Resolve(id uint32, reader Name) *Schema {
	if reader.Context == "" && reader.Subject != "" {
		for s := range withPrefix(v.schemas, numberKey(id)) {
			if v.VersionWith(s, reader.Subject, WithDeleted) != nil {
				return s
			}
		}
		topic, hasTopic := reader.Topic()
		for s := range withPrefix(v.schemas, numberKey(id)) {
			if hasTopic && v.isRestoredWith(s, topic) {
				return s
			}
		}
	}
	return v.Schema(reader.Context, id)
}

// WithGUID yields the schemas that have a GUID. Each context can have some.
func (v *View) WithGUID(guid Hash) iter.Seq[*Schema] {
	return where(withPrefix(v.byHash, string(guid[:])), func(s *Schema) bool { return s.GUID == guid })
}

// withSum yields the schemas of a context that have a sum, by id. Only imports and restores make more than one.
func (v *View) withSum(context string, sum Hash) iter.Seq[*Schema] {
	return where(withPrefix(v.byHash, string(sum[:])+context+"\x00"), func(s *Schema) bool { return s.Sum == sum })
}

// Holders yields the versions that have a schema, by subject and number.
func (v *View) Holders(s *Schema, f Filter) iter.Seq[*Version] {
	return f.versions(withPrefix(v.holders, s.key()))
}

// VersionWith returns the highest version of a subject in the schema's context that has the schema, or nil.
func (v *View) VersionWith(s *Schema, subject string, f Filter) (found *Version) {
	for version := range f.versions(withPrefix(v.holders, s.key()+subject+"\x00")) {
		found = version
	}
	return found
}

// VersionWithSum returns the highest version of a subject whose schema has a sum, or nil.
func (v *View) VersionWithSum(n Name, sum Hash, f Filter) (found *Version) {
	for s := range v.withSum(n.Context, sum) {
		if version := v.VersionWith(s, n.Subject, f); version != nil && (found == nil || version.Number > found.Number) {
			found = version
		}
	}
	return found
}

// Referrers yields the schemas that refer to a version, by id.
func (v *View) Referrers(version *Version) iter.Seq[*Schema] {
	return withPrefix(v.referrers, version.key())
}

// Target returns the version that a reference of a stored schema names.
func (v *View) Target(s *Schema, r Reference) *Version {
	version, _ := cow.Get(v.versions, versionKey(NameIn(s.Context, r.Subject), r.Version))
	return version
}
