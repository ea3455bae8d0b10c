package restore

import (
	"slices"
	"strings"

	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
	"galgo/internal/metadata/subjects"
)

// schemaPlan is what a restore adds to the schema registry.
type schemaPlan struct {
	subjects.Batch
	topics  []string // the full names of the restored topics
	backups []*registry
}

// registry is the schema registry of one backup.
type registry struct {
	*subjects.View
	// topics has the full names of all topics of the backup, with the new ones of those that are restored.
	topics map[string]string
}

// relation says what a subject has to do with a restore. If subjects compete for a name, the first relation wins.
type relation uint8

const (
	selected      relation = iota // it is of a restored topic, or everything is restored
	ofNoTopic                     // the records of any topic may use it
	ofFormerTopic                 // which may have been renamed to a restored one
	ofOtherTopic                  // whose records may have been copied to a restored one
	unrelated
)

// relate returns the relation of a subject, and the name under which it is restored.
func (r *registry) relate(n subjects.Name, whole bool) (relation, subjects.Name) {
	topic, _ := n.Topic()
	switch as, exists := r.topics[topic]; {
	case whole:
		return selected, n
	case as != "":
		return selected, subjects.Name{Context: n.Context, Subject: as + n.Subject[len(topic):]}
	case n.Subject == "":
		return unrelated, n
	case exists:
		return ofOtherTopic, n
	case isKeyOrValue(n):
		return ofFormerTopic, n
	}
	return ofNoTopic, n
}

func isKeyOrValue(n subjects.Name) bool {
	return strings.HasSuffix(n.Subject, "-value") || strings.HasSuffix(n.Subject, "-key")
}

// registryOf also notes the restored topics in the plan.
func (p *planner) registryOf(backup *Contents) *registry {
	r := &registry{backup.Registry(), map[string]string{}}
	for s := range backup.Streams() {
		for t := range backup.Topics(s) {
			name, as := topicname.Of(s.Name, t.Name, topicname.NewID(t.CreatedAt, t.Stream, t.ID)), p.fullNames[t]
			if len(as) > topicname.Max { // Its full name will be made of an id, which is not known yet.
				as = name
			}
			if r.topics[name] = as; as != "" {
				p.schemas.topics = append(p.schemas.topics, as)
			}
		}
	}
	return r
}

// addSchemas plans every schema that a restored record may name. For a point in time those of both backups count, because
// no backup says when a version was deleted.
func (p *planner) addSchemas() {
	for _, c := range []*Contents{p.from, p.earlier} {
		if c != nil && c.Registry().ChangedOp() > 0 {
			p.schemas.backups = append(p.schemas.backups, p.registryOf(c))
		}
	}
	slices.Sort(p.schemas.topics)
	p.schemas.topics = slices.Compact(p.schemas.topics)
	p.schemas.Foreign = p.from.ClusterID() != p.target.ClusterID()
	p.schemas.fill(p.source)
}

// fill derives the batch from the backups.
func (p *schemaPlan) fill(source *metadata.RestoreSource) {
	all, whole := newVersionList(p.backups), source.Whole()
	for wanted := range ofOtherTopic {
		for _, filter := range []subjects.Filter{subjects.OnlyLive, subjects.OnlyDeleted} {
			for _, r := range p.backups {
				all.addSubjects(r, filter, wanted, whole)
			}
		}
		all.selectedAreListed = true
	}
	for r, v := range p.ofOtherTopics {
		if all.needed[v.Name] && !whole { // It comes whole, or else an old version would be its latest.
			all.add(r, v, v.Name, false)
		} else if source.OtherSchemas {
			all.addStandIn(r, v)
		}
	}
	for i := range all.versions {
		e := &all.versions[i]
		e.Deleted = e.Deleted && !all.liveStandIns[numbered{e.Name, e.Number}]
	}
	if len(p.backups) == 0 || !whole && len(all.versions) == 0 {
		return
	}
	p.Batch = subjects.Batch{Foreign: p.Foreign, Floor: p.backups[0].Floor(), Versions: all.versions}
	p.addContexts(p.backups[0], whole)
	p.addSettings(p.backups, all.origins, whole)
	if source.SchemaContext != "" {
		p.moveTo(source.SchemaContext)
	}
}

// ofOtherTopics yields the versions of the topics that the restore of a stream or a topic leaves out.
func (p *schemaPlan) ofOtherTopics(yield func(*registry, *subjects.Version) bool) {
	for _, r := range p.backups {
		for s := range r.SubjectsFrom(subjects.Name{}, subjects.WithDeleted) {
			if relation, _ := r.relate(s.Name, false); relation != ofOtherTopic {
				continue
			}
			for v := range r.Versions(s.Name, 0, subjects.WithDeleted) {
				if !yield(r, v) {
					return
				}
			}
		}
	}
}

// addContexts always adds the default context, in which the producers of the restored topics go on.
func (p *schemaPlan) addContexts(r *registry, whole bool) {
	used := map[string]bool{}
	for i := range p.Versions {
		used[p.Versions[i].Name.Context] = true
	}
	p.Contexts = []subjects.Context{{LastID: r.LastID("")}}
	for c := range r.Contexts() {
		if c.Name != "" && (whole || used[c.Name]) {
			p.Contexts = append(p.Contexts, *c)
		}
	}
}

// addSettings takes those of a subject from the backup that its live versions come from, and others from the later backup.
func (p *schemaPlan) addSettings(backups []*registry, origins map[subjects.Name]origin, whole bool) {
	for i, r := range backups {
		for c := range r.AllConfigured() {
			relation, as := r.relate(c.Name, whole)
			if from, exists := origins[as]; relation != ofFormerTopic && from == (origin{r, c.Name}) || relation == selected && !exists && i == 0 {
				p.Settings = append(p.Settings, subjects.Configured{Name: as, Settings: c.Settings})
			}
		}
	}
}

// origin is a subject in a backup.
type origin struct {
	backup *registry
	name   subjects.Name
}

// numbered is a version of a subject, or an id of a context.
type numbered struct {
	name   subjects.Name
	number uint32
}

// versionList merges subjects of the backups. If several get one name, only the first keeps its versions live, and a
// version whose number is taken gets another.
type versionList struct {
	versions []subjects.RestoredVersion
	origins  map[subjects.Name]origin
	ids      map[numbered]uint32 // of the versions
	defined  map[numbered]bool
	highest  uint32 // of all numbers of versions

	selectedAreListed bool
	needed            map[subjects.Name]bool // what the selected subjects refer to
	liveStandIns      map[numbered]bool      // what others refer to, so that clients must find it
}

func newVersionList(backups []*registry) *versionList {
	l := &versionList{origins: map[subjects.Name]origin{}, ids: map[numbered]uint32{}, defined: map[numbered]bool{}}
	l.needed, l.liveStandIns = map[subjects.Name]bool{}, map[numbered]bool{}
	for _, r := range backups {
		for s := range r.SubjectsFrom(subjects.Name{}, subjects.WithDeleted) {
			last, _ := r.Version(s.Name, subjects.Latest, subjects.WithDeleted)
			l.highest = max(l.highest, last.Number)
		}
	}
	return l
}

func (l *versionList) addSubjects(r *registry, f subjects.Filter, wanted relation, whole bool) {
	for s := range r.SubjectsFrom(subjects.Name{}, f) {
		if relation, as := r.relate(s.Name, whole); relation == wanted {
			for v := range r.Versions(s.Name, 0, subjects.WithDeleted) {
				l.add(r, v, as, relation == ofFormerTopic)
			}
		}
	}
}

// addStandIn lists a version of a topic that is not restored. Its number is its id, so that those of any two backups fit
// together.
func (l *versionList) addStandIn(r *registry, v *subjects.Version) numbered {
	standIn := *v
	standIn.Number, standIn.Deleted = v.ID, true
	standIn.Name.Subject = strings.TrimSuffix(v.Name.Subject, subjects.StandInSuffix) + subjects.StandInSuffix
	if standIn.Name.Check() != nil { // It is too long.
		standIn.Name, standIn.Number = v.Name, v.Number
	}
	return numbered{standIn.Name, l.add(r, &standIn, standIn.Name, false)}
}

// addTarget lists the version that a reference names, and adapts the reference. Only a selected schema brings the subject of
// a topic under its own name, because a topic of that name in the cluster is then encoded by it.
func (l *versionList) addTarget(r *registry, target *subjects.Version, reference *subjects.Reference, hidden bool) {
	if !l.selectedAreListed {
		l.needed[target.Name] = true
	}
	if relation, as := r.relate(target.Name, false); l.needed[target.Name] || relation == ofNoTopic || relation == selected && as == target.Name {
		reference.Version = l.add(r, target, target.Name, hidden && relation != ofOtherTopic)
		return
	}
	at := l.addStandIn(r, target)
	l.liveStandIns[at] = true
	reference.Subject, reference.Version = strings.TrimSuffix(reference.Subject, target.Name.Subject)+at.name.Subject, at.number
}

// add lists a version under a name, after all that it refers to, and returns its number there. A hidden one is deleted softly.
func (l *versionList) add(r *registry, v *subjects.Version, as subjects.Name, hidden bool) uint32 {
	at := numbered{as, v.Number}
	for ; l.ids[at] != 0; at.number += l.highest {
		if l.ids[at] == v.ID {
			return at.number
		}
	}
	l.ids[at] = v.ID
	if _, taken := l.origins[as]; !taken {
		l.origins[as] = origin{r, v.Name}
	}
	s := r.SchemaOf(v)
	e := subjects.RestoredVersion{Name: as, Number: at.number, ID: v.ID, CreatedAt: v.CreatedAt, Sum: s.Sum, GUID: s.GUID}
	e.Deleted = v.Deleted || hidden || l.origins[as] != origin{r, v.Name}
	if id := (numbered{subjects.Name{Context: s.Context}, s.ID}); !l.defined[id] {
		l.defined[id] = true
		e.Definition = &subjects.Definition{Type: s.Type, Text: s.Text, References: slices.Clone(s.References)}
		for i, reference := range s.References {
			l.addTarget(r, r.Target(s, reference), &e.Definition.References[i], hidden)
		}
	}
	l.versions = append(l.versions, e)
	return at.number
}

// batches cuts the plan into parts for one op each.
func (p *schemaPlan) batches() (all []*subjects.Batch) {
	const most = metadata.RestoreBatchMax
	for contexts := range slices.Chunk(p.Contexts, most) {
		all = append(all, &subjects.Batch{Foreign: p.Foreign, Floor: p.Floor, Contexts: contexts})
	}
	for settings := range slices.Chunk(p.Settings, most) {
		all = append(all, &subjects.Batch{Foreign: p.Foreign, Settings: settings})
	}
	for rest := p.Versions; len(rest) > 0; {
		n := 0
		for size := 0; n < min(len(rest), most) && size < subjects.TextMax; n++ {
			if d := rest[n].Definition; d != nil {
				size += len(d.Text) + len(d.References)*2*subjects.NameMax
			}
		}
		all, rest = append(all, &subjects.Batch{Foreign: p.Foreign, Versions: rest[:n]}), rest[n:]
	}
	return all
}
