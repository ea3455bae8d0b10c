package subjects

import (
	"maps"
	"slices"
	"strings"

	"galgo/internal/metadata/cow"
)

// copiedPerOp bounds the work of a rename, as DeletedPerOp does that of a deletion.
const copiedPerOp = 50_000

// contextsPerCopy is how many contexts can be searched in about the time that the copy of a version takes.
const contextsPerCopy = 50

// Copy is a subject of a renamed topic, with its new name. The old one stays, because other schemas may refer to it.
type Copy struct{ From, To Name }

// CopiesFor takes the new names of topics by their old ones. It returns their subjects in all contexts, and their names that
// have only settings, or false if those are too many for one op. It searches each context once, for any number of topics.
func (v *View) CopiesFor(renamed map[string]string) (copies []Copy, ok bool) {
	left, prefix := copiedPerOp, sharedPrefix(renamed)
	add := func(n Name, versions int) bool {
		if topic, _ := n.Topic(); renamed[topic] != "" {
			copies = append(copies, Copy{n, Name{n.Context, renamed[topic] + n.Subject[len(topic):]}})
			if left -= versions; n.Context != "" { // Resolve may search all contexts for each of them.
				left -= versions * (cow.Len(v.contexts) / contextsPerCopy)
			}
		}
		return left >= 0
	}
	contexts := []string{""}
	for c := range v.Contexts() {
		contexts = append(contexts, c.Name)
	}
	for _, context := range slices.Compact(contexts) {
		for s := range v.Subjects(Name{context, prefix}, WithDeleted) {
			if !add(s.Name, s.Live+s.Deleted) {
				return nil, false
			}
		}
		for c := range withPrefix(v.settings, context+"\x00"+prefix) {
			if !cow.Has(v.subjects, c.Name.key()) && !add(c.Name, 1) {
				return nil, false
			}
		}
	}
	return copies, true
}

// sharedPrefix returns how the subjects of all the topics begin.
func sharedPrefix(topics map[string]string) (prefix string) {
	for i, topic := range slices.Sorted(maps.Keys(topics)) {
		if topic += "-"; i == 0 {
			prefix = topic
		}
		for !strings.HasPrefix(topic, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	return prefix
}

// CopySubjects gives the new names the versions that they lack, and the same settings. It changes nothing and returns false unless
// records are then read and encoded as under the old names, and modes and limits allow the copy.
func (t *Table) CopySubjects(copies []Copy, by Stamp) bool {
	next := t.Clone()
	for _, c := range copies {
		if c.To.Check() != nil || !next.copyVersions(&t.View, c, by) || !next.copySettings(&t.View, c, by) {
			return false
		}
	}
	if next.accounts.total > t.accounts.total && next.accounts.checkRoom(by.Owner, 0) != nil ||
		slices.ContainsFunc(copies, func(c Copy) bool { return cow.Has(t.subjects, c.From.key()) && !next.keepsMeaning(&t.View, c) }) {
		return false
	}
	next.changedOp = by.Op
	*t = next
	return true
}

// isUnrelated reports whether the new name has a subject that is no earlier state of the old one, as it is when a rename is undone.
// A rename leaves such a subject as it is, because its user may have no right to change it.
func (v *View) isUnrelated(c Copy) bool {
	for there := range v.Versions(c.To, 0, WithDeleted) {
		if same, ok := cow.Get(v.versions, versionKey(c.From, there.Number)); !ok || same.ID != there.ID {
			return true
		}
	}
	return false
}

func (t *Table) copyVersions(old *View, c Copy, by Stamp) bool {
	if old.isUnrelated(c) {
		return true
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
	return true
}

// copySettings replaces those of the new name, which may be left from the time when the topic had it before.
func (t *Table) copySettings(old *View, c Copy, by Stamp) bool {
	t.putSettings(Configured{c.To, old.OwnSettings(c.From), by.Owner})
	return !old.ChangesSettings(c) || old.checkWritable(c.To) == nil && !old.isUnrelated(c)
}

// ChangesSettings reports whether a copy gives the new name other settings than it has.
func (v *View) ChangesSettings(c Copy) bool { return v.OwnSettings(c.From) != v.OwnSettings(c.To) }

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
