package subjects

import (
	"slices"

	"galgo/internal/metadata/cow"
)

// copiedPerOp bounds the work of a rename, as DeletedPerOp does that of a deletion.
const copiedPerOp = 50_000

// RenameAdvice explains why CopySubjects refuses, since the result of a rename is only a code.
const RenameAdvice = "a rename copies the subjects of its topics, so those of the new name must be writable and have no other schemas, " +
	"and the copy must fit " + LimitBytes + " and have at most 50,000 versions; see galgo schema list --deleted, and delete them permanently or choose another name"

// Copy is a subject of a renamed topic, with its new name. The old one stays, because other schemas may refer to it.
type Copy struct{ From, To Name }

// CopiesFor returns the subjects of a topic in all contexts, and its names that have only settings.
func (v *View) CopiesFor(topic, renamed string) (copies []Copy) {
	add := func(n Name) {
		if own, _ := n.Topic(); own == topic {
			copies = append(copies, Copy{n, Name{n.Context, renamed + n.Subject[len(topic):]}})
		}
	}
	contexts := []string{""}
	for c := range v.Contexts() {
		contexts = append(contexts, c.Name)
	}
	for _, context := range slices.Compact(contexts) {
		for s := range v.Subjects(Name{context, topic + "-"}, WithDeleted) {
			add(s.Name)
		}
		for c := range withPrefix(v.settings, context+"\x00"+topic+"-") {
			if !cow.Has(v.subjects, c.Name.key()) {
				add(c.Name)
			}
		}
	}
	return copies
}

// CopySubjects gives the new names the versions and the settings that they lack. It changes nothing and returns false unless
// records are then read and encoded as under the old names, and modes and limits allow the copy.
func (t *Table) CopySubjects(copies []Copy, by Stamp) bool {
	next, left := t.Clone(), copiedPerOp
	for _, c := range copies {
		if s, exists := cow.Get(t.subjects, c.From.key()); exists {
			left -= s.Live + s.Deleted
		}
		if left < 0 || c.To.Check() != nil || !next.copySubject(&t.View, c, by) {
			return false
		}
	}
	if next.accounts.total > t.accounts.total && next.accounts.checkRoom(by.Owner, 0) != nil ||
		slices.ContainsFunc(copies, func(c Copy) bool { return !next.keepsMeaning(&t.View, c) }) {
		return false
	}
	next.changedOp = by.Op
	*t = next
	return true
}

// copySubject changes a subject that exists only if it is an earlier state of the other, as when a rename is undone.
func (t *Table) copySubject(old *View, c Copy, by Stamp) bool {
	for v := range old.Versions(c.To, 0, WithDeleted) {
		if same, ok := cow.Get(old.versions, versionKey(c.From, v.Number)); !ok || same.ID != v.ID {
			return true
		}
	}
	for v := range old.Versions(c.From, 0, WithDeleted) {
		copied := Version{c.To, v.Number, v.ID, v.Deleted, v.CreatedAt, by.Op, by.Owner}
		if there, ok := cow.Get(old.versions, copied.key()); ok && (there.Deleted == v.Deleted || v.Deleted && first(old.Referrers(there)) != nil) {
			continue
		}
		if old.checkWritable(c.To) != nil {
			return false
		}
		t.putVersion(&copied, by.Op)
	}
	if !cow.Has(old.settings, c.To.key()) {
		t.putSettings(Configured{c.To, old.OwnSettings(c.From), by.Owner})
	}
	return true
}

func (v *View) keepsMeaning(old *View, c Copy) bool {
	from, to := Name{Subject: c.From.Subject}, Name{Subject: c.To.Subject}
	for version := range old.Versions(c.From, 0, WithDeleted) {
		if v.VersionWith(old.SchemaOf(version), to.Subject, WithDeleted) == nil || v.Resolve(version.ID, to).Sum != old.Resolve(version.ID, from).Sum {
			return false
		}
	}
	was := old.Encoding(from.Subject)
	return was == nil || v.Encoding(to.Subject).SchemaID() == was.ID
}
