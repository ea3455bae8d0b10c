package restore

import (
	"fmt"
	"slices"
	"strings"

	"galgo/internal/metadata"
	"galgo/internal/metadata/subjects"
)

// fitInto adapts the plan to a cluster. It enters its choices into source, because the other nodes must derive the same plan
// whatever has been registered by then.
func (p *schemaPlan) fitInto(target *metadata.View, source *metadata.RestoreSource) (warnings []string, _ error) {
	if !source.Whole() && p.lacksOthers(target.Registry()) {
		source.OtherSchemas = true
		p.fill(source)
	}
	if !source.Whole() {
		warnings = p.warnOfOtherTopics(target.Registry())
	}
	moved, err := p.chooseContext(target.Registry(), source)
	return append(warnings, moved...), err
}

// warnOfOtherTopics names the subjects that will encode topics which are not restored.
func (p *schemaPlan) warnOfOtherTopics(target *subjects.View) []string {
	var names []string
	for _, e := range p.Versions {
		topic, _ := e.Name.Topic()
		if _, restored := slices.BinarySearch(p.topics, topic); restored || e.Deleted || e.Name.Context != "" || !isKeyOrValue(e.Name) {
			continue
		}
		if _, err := target.Subject(e.Name, subjects.OnlyLive); err != nil {
			names = append(names, e.Name.Subject)
		}
	}
	if slices.Sort(names); names == nil {
		return nil
	}
	return []string{fmt.Sprintf("the restored schemas refer to subjects of other topics, which come too: %.500s. "+
		"galgo produce and /v1 will encode the sends to those topics by them; see galgo schema show", strings.Join(slices.Compact(names), ", "))}
}

func (p *schemaPlan) lacksOthers(target *subjects.View) bool {
	for r, v := range p.ofOtherTopics {
		if s := target.SchemaOf(v); s == nil || s.Sum != r.SchemaOf(v).Sum {
			return true
		}
	}
	return false
}

// chooseContext moves the schemas to a new context if they do not fit into those that they had.
func (p *schemaPlan) chooseContext(target *subjects.View, source *metadata.RestoreSource) (warnings []string, _ error) {
	if err := p.refuseAmbiguous(target, source); err != nil {
		return nil, err
	}
	conflict := target.CheckFit(&p.Batch, source.Whole())
	if conflict == nil {
		return nil, nil
	}
	source.SchemaContext = unusedContext(target)
	p.moveTo(source.SchemaContext)
	return []string{fmt.Sprintf("the schemas keep their ids, but go to the new context .%s, because here %v. "+
		"Readers that name the subject of their topic find them there; give others the registry's URL with /contexts/.%[1]s", source.SchemaContext, conflict)}, nil
}

// refuseAmbiguous returns an error if the readers of a restored topic would get another schema for one of its ids, in
// whichever context that is restored.
func (p *schemaPlan) refuseAmbiguous(target *subjects.View, source *metadata.RestoreSource) error {
	type meaning struct {
		id  uint32
		sum subjects.Hash
	}
	planned := map[meaning]bool{} // The backup itself may have an id in several contexts.
	for _, e := range p.Versions {
		planned[meaning{e.ID, e.Sum}] = true
	}
	for _, e := range p.Versions {
		topic, _ := e.Name.Topic()
		if _, restored := slices.BinarySearch(p.topics, topic); !restored {
			continue
		}
		s := target.Resolve(e.ID, subjects.Name{Subject: e.Name.Subject})
		if s == nil || planned[meaning{s.ID, s.Sum}] || target.VersionWith(s, e.Name.Subject, subjects.WithDeleted) == nil {
			continue
		}
		other := "choose another name with --as"
		if source.Whole() {
			other = "use an empty cluster"
		}
		return invalidf("subject %q has another schema under the id %d here than in the backup, so the restored messages would be decoded wrongly; delete that subject permanently, or %s",
			subjects.Name{Context: s.Context, Subject: e.Name.Subject}, e.ID, other)
	}
	return nil
}

func unusedContext(target *subjects.View) string {
	taken := map[string]bool{}
	for c := range target.Contexts() {
		root, _, _ := strings.Cut(c.Name, ".")
		taken[root] = true
	}
	for n := 1; ; n++ {
		if name := fmt.Sprint(subjects.RestoredContextPrefix, n); !taken[name] {
			return name
		}
	}
}

// moveTo puts the default context of the plan at root, and the others below it. The last ids stay with the former contexts,
// so that a new record of a restored topic never has the id of an old one.
func (p *schemaPlan) moveTo(root string) {
	move := func(n *subjects.Name) {
		if n.Context == "" {
			n.Context = root
		} else if *n != subjects.Global {
			n.Context = root + "." + n.Context
		}
	}
	for _, topic := range p.topics { // They mark the topic for subjects.View.Resolve, unless it has settings already.
		p.Settings = append(p.Settings, subjects.Configured{Name: subjects.Name{Subject: topic + "-value"}, Settings: subjects.Settings{Mode: subjects.ReadWrite}})
	}
	for i := range p.Settings {
		move(&p.Settings[i].Name)
	}
	for i := range p.Versions {
		e := &p.Versions[i]
		if move(&e.Name); e.Definition == nil {
			continue
		}
		for j, r := range e.Definition.References {
			if target := subjects.ParseName(r.Subject); target.Subject != r.Subject { // It names its context.
				move(&target)
				e.Definition.References[j].Subject = target.String()
			}
		}
	}
}
