package payload

import (
	"fmt"
	"slices"
	"strings"

	"galgo/internal/message/jsonscan"
)

// choice is the branch that a value has in a union.
type choice struct {
	position  int
	named     jsonscan.Value // If the value is an object with only the name of the branch, this is its member.
	isTried   bool           // The value is known to fit.
	isWritten bool           // Choosing has encoded the position and the value.
	isOpen    bool           // It fits several, as err says.
	err       error
}

type objectInUnion struct {
	object jsonscan.Value
	union  *AvroType
}

func (in *avroInput) union(t *AvroType, v jsonscan.Value, depth int) error {
	c := in.choose(t, v, depth)
	switch {
	case c.isOpen && in.isTrial: // Otherwise a union further out would quietly take another branch.
		return nil
	case c.err != nil, c.isTried && in.isTrial:
		return c.err
	case c.isWritten:
		return in.step(t.Parts[c.position], v, depth)
	case c.named.Exists():
		v = c.named
	}
	in.long(c.position)
	if t.Parts[c.position].kind == avroNull {
		return nil
	}
	return in.value(t.Parts[c.position], v, depth)
}

// choose finds the one branch that a value can mean. If only one is in question, the value may still not fit it.
func (in *avroInput) choose(t *AvroType, v jsonscan.Value, depth int) choice {
	kind := v.Kind()
	switch {
	case kind == jsonscan.Object:
		return in.chooseOnce(t, v, depth)
	case kind == jsonscan.Array && t.takes(avroArray):
		return choice{position: t.branches.array}
	case kind == jsonscan.Array:
		return choice{err: t.lacksBranchFor(v)}
	case kind == jsonscan.Null && t.takes(avroNull):
		return choice{position: t.branches.null}
	}
	return in.chooseScalar(t, v, depth)
}

// namedIn returns the branch that an object names with its only member, if it does.
func (b *avroBranches) namedIn(object jsonscan.Value) choice {
	var sole jsonMember
	for name, v := range object.Members {
		if sole.value.Exists() && name != sole.name {
			return choice{}
		}
		sole = jsonMember{name, v}
	}
	position, isName := b.byName[sole.name]
	if !isName {
		return choice{}
	}
	return choice{position: position, named: sole.value}
}

func (in *avroInput) chooseOnce(t *AvroType, object jsonscan.Value, depth int) choice {
	byName := t.branches.namedIn(object)
	if !byName.named.Exists() && len(t.branches.objects) == 1 {
		return choice{position: t.branches.objects[0]}
	}
	key := objectInUnion{object, t}
	c, isKnown := in.chosen[key]
	if !isKnown {
		const stepsToRemember = 8
		in.steps += stepsToRemember
		if in.chosen == nil {
			in.chosen = map[objectInUnion]choice{}
		}
		c = in.chooseObject(t, byName, object, depth)
		c.isTried = true
		in.chosen[key] = c
	}
	m, isMisfit := c.err.(*misfit)
	if isMisfit { // Each caller adds its own path.
		c.err = &misfit{slices.Clone(m.steps), m.reason}
	}
	return c
}

func (in *avroInput) try(t *AvroType, v jsonscan.Value, depth int) error {
	wasTrial, written := in.isTrial, len(in.out)
	in.isTrial = true
	err := in.value(t, v, depth)
	in.isTrial, in.out = wasTrial, in.out[:written]
	return err
}

// chooseObject prefers a name, so that every value can be given. An optional value is never printed with one, so there it comes last.
func (in *avroInput) chooseObject(t *AvroType, byName choice, object jsonscan.Value, depth int) choice {
	if byName.named.Exists() {
		byName.err = in.try(t.Parts[byName.position], byName.named, depth)
		if !isMisfit(byName.err) && (byName.err != nil || !t.isOptional()) {
			return byName
		}
	}
	var nearestErr error
	fitting := make([]int, 0, branchesShown)
	mostShared := -1 // The error that helps is that of the branch which has most of the given fields.
	for _, position := range t.branches.objects {
		branch := t.Parts[position]
		err := in.try(branch, object, depth)
		switch {
		case err == nil:
			fitting = append(fitting, position)
		case !isMisfit(err):
			return choice{err: err}
		case len(fitting) == 0:
			shared := branch.sharedFields(object)
			if shared > mostShared {
				nearestErr, mostShared = err, shared
			}
		}
	}
	switch {
	case len(fitting) == 1:
		return choice{position: fitting[0]}
	case len(fitting) > 1:
		return t.fitsSeveral(fitting, object)
	case byName.named.Exists():
		return byName
	case nearestErr != nil:
		return choice{err: nearestErr}
	}
	return choice{err: t.lacksBranchFor(object)}
}

func (t *AvroType) sharedFields(object jsonscan.Value) (count int) {
	for name := range object.Members {
		_, isField := t.FieldIndex[name]
		if isField {
			count++
		}
	}
	return count
}

// chooseScalar takes the first of the branches that hold a value best, if it means the same in all of them. To find out how
// well one does, it encodes the value, and it keeps the bytes of the best.
func (in *avroInput) chooseScalar(t *AvroType, v jsonscan.Value, depth int) choice {
	staysText := v.Kind() == jsonscan.String && t.takes(avroString)
	best, bestFit := make([]int, 0, branchesShown), noFit
	start := len(in.out)
	for _, position := range t.branches.scalars {
		branch := t.Parts[position]
		if staysText && branch.kind != avroString && branch.kind != avroEnum {
			continue
		}
		err := in.step(branch, v, depth)
		if err != nil {
			return choice{err: err}
		}
		kept := len(in.out)
		in.long(position)
		fits := in.scalar(branch, v)
		if fits != noFit && !t.isOptional() {
			fits = min(fits, branch.roundingOf(v.Text()))
		}
		if fits > bestFit {
			best, bestFit, in.out = append(best[:0], position), fits, append(in.out[:start], in.out[kept:]...)
			continue
		}
		in.out = in.out[:kept]
		if fits == bestFit && fits != noFit {
			best = append(best, position)
		}
	}
	switch {
	case len(best) == 0 && isEmptyText(v) && t.takes(avroNull):
		return choice{position: t.branches.null}
	case len(best) == 0:
		return choice{err: t.lacksBranchFor(v)}
	case bestFit == withLoss && !t.isOptional():
		return choice{err: needsRounding(t.Parts[best[0]], v.Raw())}
	case slices.ContainsFunc(best[1:], func(other int) bool { return !meansTheSame(t.Parts[best[0]], t.Parts[other]) }):
		return t.fitsSeveral(best, v)
	}
	return choice{position: best[0], isWritten: true}
}

// meansTheSame reports whether a value that fits two branches is the same number or the same text in both.
func meansTheSame(a, b *AvroType) bool {
	return a.isNumber() && b.isNumber() || a.kind == avroString || b.kind == avroString
}

// branchesShown is how many branches an error names.
const branchesShown = 5

func (t *AvroType) fitsSeveral(positions []int, v jsonscan.Value) choice {
	var names []string
	for _, position := range positions[:min(len(positions), branchesShown)] {
		names = append(names, t.Parts[position].Name)
	}
	raw := v.Raw()
	return choice{isOpen: true, err: &misfit{reason: func() string {
		return fmt.Sprintf("fits several branches (%s); name one, as in %s", strings.Join(names, ", "), namedExample(names[0], raw))
	}}}
}

func needsRounding(branch *AvroType, raw string) error {
	return &misfit{reason: func() string {
		return fmt.Sprintf("is %.40s, which no branch holds exactly; to round it, name one, as in %s", shownJSON(raw), namedExample(branch.Name, raw))
	}}
}

func namedExample(name, raw string) string {
	const most = 40
	text := shownJSON(raw)
	if len(text) > most {
		text = "..."
	}
	return fmt.Sprintf("{%q: %s}", name, text)
}

func (t *AvroType) lacksBranchFor(v jsonscan.Value) error {
	raw := v.Raw()
	return &misfit{reason: func() string {
		var wanted []string
		shown := shownJSON(raw)
		for _, branch := range t.Parts {
			if branch.kind != avroNull || len(t.Parts) == 1 {
				wanted = append(wanted, branch.wanted(shown))
			}
		}
		return fmt.Sprintf("is %.40s, want %s", shown, strings.Join(wanted, ", or "))
	}}
}
