package subjects

import "galgo/internal/metadata/cow"

// Table is a View with the methods that change and store it. Only the state machine has one.
type Table struct{ View }

// New returns an empty table.
func New() Table {
	return Table{View{
		contexts: cow.NewSized[string]((*Context).size),
		schemas:  cow.NewSized[string]((*Schema).size),
		subjects: cow.NewSized[string]((*Subject).size),
		versions: cow.New[string, *Version](),
		settings: cow.NewSized[string]((*Configured).size),

		byHash:    cow.New[string, *Schema](),
		holders:   cow.New[string, *Version](),
		referrers: cow.New[string, *Schema](),
		accounts:  accounts{byOwner: cow.New[uint64, int]()},
	}}
}

// Clone copies the table in O(1); see cow.Clone.
func (t *Table) Clone() Table {
	c := *t
	c.contexts, c.schemas, c.settings = cow.Clone(t.contexts), cow.Clone(t.schemas), cow.Clone(t.settings)
	c.subjects, c.versions = cow.Clone(t.subjects), cow.Clone(t.versions)
	c.byHash, c.holders, c.referrers = cow.Clone(t.byHash), cow.Clone(t.holders), cow.Clone(t.referrers)
	c.accounts.byOwner = cow.Clone(t.accounts.byOwner)
	return c
}

// raiseLastID creates a context, or raises its last id to that of c.
func (t *Table) raiseLastID(c Context) {
	if old, ok := cow.Get(t.contexts, c.Name); ok {
		c.LastID, c.removed, c.owner = max(c.LastID, old.LastID), old.removed, old.owner
	} else {
		t.accounts.charge(c.owner, c.size(), 1)
	}
	cow.Set(&t.contexts, c.Name, &c)
}

func (t *Table) addSchema(s *Schema) {
	cow.Set(&t.schemas, s.key(), s)
	cow.Set(&t.byHash, s.hashKey(s.Sum), s)
	if s.GUID != s.Sum {
		cow.Set(&t.byHash, s.hashKey(s.GUID), s)
	}
	for _, r := range s.References {
		cow.Set(&t.referrers, s.referrerKey(r), s)
	}
	t.accounts.charge(s.owner, s.charged(), 1)
}

func (t *Table) removeSchema(s *Schema) {
	t.noteRemoved(s)
	cow.Delete(&t.schemas, s.key())
	cow.Delete(&t.byHash, s.hashKey(s.Sum))
	cow.Delete(&t.byHash, s.hashKey(s.GUID))
	for _, r := range s.References {
		cow.Delete(&t.referrers, s.referrerKey(r))
	}
	t.accounts.charge(s.owner, s.charged(), -1)
}

// charged includes the entries of the references in their index.
func (s *Schema) charged() int { return s.size() + len(s.References)*(entryCharge+2*len(s.Context)) }

// charged includes the name, which both keys of the version repeat.
func (v *Version) charged() int { return versionSize + 2*v.Name.size() }

// putVersion adds or replaces a version, as a change of an op.
func (t *Table) putVersion(v *Version, op uint64) {
	key := v.key()
	if old, ok := cow.Get(t.versions, key); ok {
		t.countVersion(old, -1, op)
	}
	cow.Set(&t.versions, key, v)
	cow.Set(&t.holders, v.holderKey(), v)
	t.countVersion(v, 1, op)
}

// removeVersion also removes the schema, and the settings of the subject, if the version was their last.
func (t *Table) removeVersion(v *Version, op uint64) {
	cow.Delete(&t.versions, v.key())
	cow.Delete(&t.holders, v.holderKey())
	t.countVersion(v, -1, op)
	if s := t.SchemaOf(v); first(t.Holders(s, WithDeleted)) == nil {
		t.removeSchema(s)
	}
	if !cow.Has(t.subjects, v.Name.key()) {
		t.putSettings(Configured{Name: v.Name})
	}
}

func (t *Table) countVersion(v *Version, sign int, op uint64) {
	key, s := v.Name.key(), Subject{Name: v.Name, changedOp: op}
	if old, ok := cow.Get(t.subjects, key); ok {
		s.Live, s.Deleted = old.Live, old.Deleted
	}
	if v.Deleted {
		s.Deleted += sign
	} else {
		s.Live += sign
	}
	if s.Live+s.Deleted > 0 {
		cow.Set(&t.subjects, key, &s)
	} else {
		cow.Delete(&t.subjects, key)
	}
	t.accounts.charge(v.owner, v.charged(), sign)
}

// putSettings keeps the owner of a record that exists, and removes an empty one.
func (t *Table) putSettings(c Configured) {
	if old, ok := cow.Get(t.settings, c.Name.key()); ok {
		c.owner = old.owner
		cow.Delete(&t.settings, c.Name.key())
		t.accounts.charge(c.owner, c.size(), -1)
	}
	if c.Settings != (Settings{}) {
		cow.Set(&t.settings, c.Name.key(), &c)
		t.accounts.charge(c.owner, c.size(), 1)
	}
}
