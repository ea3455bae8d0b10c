package subjects

import (
	"cmp"

	"galgo/internal/metadata/cow"
)

// Registration adds a version to a subject. If the subject has the schema already, it changes nothing.
type Registration struct {
	Name Name
	// Seen is the last op that the proposer has seen, and Checked are the settings of the subject at that op.
	Seen    uint64
	Checked Settings
	// ID, Version and GUID are zero unless the client has given them.
	ID, Version uint32
	GUID        Hash
	// Supersedes removes the earlier, softly deleted versions of the subject that have the same id, unless a schema refers to them.
	Supersedes bool
	// Apart takes a new id from far above those that other registries give, because stored messages may have the next one.
	Apart bool

	Sum Hash
	Definition
}

// NeedsCheck reports whether the proposer must compare the schema with the versions of the subject.
func (r *Registration) NeedsCheck() bool {
	return r.Checked.Mode != Import && r.Checked.Compatibility != None
}

// Existing returns the version that makes the registration needless, or nil.
func (r *Registration) Existing(v *View) *Version {
	found := v.VersionWithSum(r.Name, r.Sum, OnlyLive)
	if r.Version != 0 {
		found, _ = cow.Get(v.versions, versionKey(r.Name, r.Version))
	} else if s := v.Schema(r.Name.Context, r.ID); s != nil {
		found = v.VersionWith(s, r.Name.Subject, OnlyLive)
	}
	if found == nil || found.Deleted || v.SchemaOf(found).Sum != r.Sum || r.ID != 0 && r.ID != found.ID {
		return nil
	}
	return found
}

// GetsUsualID reports whether the registration gets a new id, and one that other registries give too.
func (r *Registration) GetsUsualID(v *View) bool {
	last := v.LastID(r.Name.Context)
	id, _ := r.chooseID(v, 0) // After an error it is 0.
	return r.ID == 0 && id > last && last < usualIDsMax
}

func (r *Registration) plan(v *View, by Stamp) (e effect, _ error) {
	if e.registered = r.Existing(v); e.registered != nil {
		return e, nil
	}
	if r.isOutdated(v) {
		return e, errOutdated
	}
	if err := cmp.Or(r.Name.CheckSubject(), r.Definition.Check(), r.checkMode(v)); err != nil {
		return e, err
	}
	floor := by.Floor
	if r.Apart { // It depends on the time, so that two clusters which both do this get different ids.
		floor = max(floor, IDsLost(0, by.Timestamp))
	}
	id, err := r.chooseID(v, floor)
	if err != nil {
		return e, err
	}
	number, err := r.chooseNumber(v, id)
	if err != nil {
		return e, err
	}
	e.registered = &Version{Name: r.Name, Number: number, ID: id, CreatedAt: by.Timestamp, createdOp: by.Op, owner: by.Owner}
	e.put, e.removed = []*Version{e.registered}, r.superseded(v, e.registered)
	size := e.registered.charged()
	if v.Schema(r.Name.Context, id) == nil {
		e.schema = &Schema{Context: r.Name.Context, ID: id, Sum: r.Sum, GUID: cmp.Or(r.GUID, r.Sum), Definition: r.Definition, owner: by.Owner}
		size += e.schema.charged()
	}
	return e, v.accounts.checkRoom(by.Owner, size)
}

// superseded leaves every record readable, because the new version keeps the id in the subject.
func (r *Registration) superseded(v *View, by *Version) (removed []*Version) {
	if !r.Supersedes {
		return nil
	}
	for old := range OnlyDeleted.versions(withPrefix(v.holders, schemaKey(r.Name.Context, by.ID)+r.Name.Subject+"\x00")) {
		if old.Number < by.Number && first(v.Referrers(old)) == nil && len(removed) < DeletedPerOp {
			removed = append(removed, old)
		}
	}
	return removed
}

// isOutdated reports whether something has changed on which the proposer has relied. After a permanent deletion, the number
// of a version can come back with another schema, so it is not enough that each reference exists.
func (r *Registration) isOutdated(v *View) bool {
	for _, ref := range r.References {
		target, ok := cow.Get(v.versions, versionKey(NameIn(r.Name.Context, ref.Subject), ref.Version))
		if !ok || target.createdOp > r.Seen {
			return true
		}
	}
	return v.Settings(r.Name) != r.Checked || r.NeedsCheck() && v.hasChangedSince(r.Name, r.Seen)
}

func (r *Registration) checkMode(v *View) error {
	switch importing := r.Checked.Mode == Import; {
	case importing && r.ID == 0:
		return Errorf(NotPermitted, "subject %q is in the mode IMPORT, in which a schema needs an id; give one, or set the mode READWRITE", r.Name)
	case !importing && (r.ID != 0 || r.GUID != Hash{}):
		return Errorf(NotPermitted, "subject %q is not in the mode IMPORT, so the registry chooses the id; leave it out, or set that mode", r.Name)
	case !importing:
		for _, ref := range r.References {
			if _, err := v.Version(NameIn(r.Name.Context, ref.Subject), ref.Version, OnlyLive); err != nil {
				return Errorf(InvalidSchema, "the reference %q is to version %d of subject %q, which is deleted", ref.Name, ref.Version, ref.Subject)
			}
		}
	}
	return v.checkWritable(r.Name)
}

func (r *Registration) chooseID(v *View, floor uint32) (uint32, error) {
	context := Name{Context: r.Name.Context}
	if taken := v.Schema(context.Context, r.ID); taken != nil && taken.Sum != r.Sum {
		return 0, Errorf(NotPermitted, "the id %d belongs to another schema in %s; import into an empty context", r.ID, context.Describe())
	}
	for same := range v.withSum(context.Context, r.Sum) {
		// After a restore or a copy into another context, the id may mean something else in the records of the subject.
		if r.ID == 0 && v.Resolve(same.ID, r.Name).Sum == r.Sum {
			return same.ID, nil
		}
	}
	id := cmp.Or(r.ID, max(v.LastID(context.Context), floor)+1)
	if id > NumberMax {
		return 0, Errorf(NotPermitted, "the id %d in %s is above the limit of %d; use another context", id, context.Describe(), NumberMax)
	}
	return id, nil
}

// chooseNumber lets an import bring back a softly deleted version, but with no other schema.
func (r *Registration) chooseNumber(v *View, id uint32) (uint32, error) {
	next := uint32(1)
	if last := first(v.NewestFirst(r.Name, WithDeleted)); last != nil {
		next = last.Number + 1
	}
	number := cmp.Or(r.Version, next)
	switch taken, exists := cow.Get(v.versions, versionKey(r.Name, number)); {
	case number > NumberMax:
		return 0, Errorf(InvalidVersion, "version %d of subject %q is above the limit of %d", number, r.Name, NumberMax)
	case number != next && r.Checked.Mode != Import:
		return 0, Errorf(InvalidSchema, "the next version of subject %q is %d, not %d", r.Name, next, number)
	case exists && taken.ID != id && taken.Deleted:
		return 0, Errorf(NotPermitted, "galgo's schema registry does not support replacing a softly deleted version by an import: version %d of subject %q "+
			"keeps the records with the id %d readable; delete it permanently, or import into an empty context", number, r.Name, taken.ID)
	case exists && taken.ID != id:
		return 0, Errorf(NotPermitted, "version %d of subject %q has the id %d already; delete it permanently, or import into an empty context", number, r.Name, taken.ID)
	}
	return number, nil
}
