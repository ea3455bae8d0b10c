package evolution

import (
	"math/big"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// jsonCheck asks whether each value that is valid for the writer is valid for the reader, keyword by keyword.
type jsonCheck struct {
	*pairs[*term]
	terms map[*jsonschema.Schema]*term
}

func compareJSON(v *verdict, reader, writer *jsonschema.Schema, budget *Budget) {
	c := &jsonCheck{terms: map[*jsonschema.Schema]*term{}}
	c.pairs = newPairs(budget, c.logic)
	v.include(reader.Title, c.compare(c.termOf(reader), c.termOf(writer)))
}

// logic takes combinations apart, first those of which every part must fit.
func (c *jsonCheck) logic(v *verdict, r, w *term) {
	switch {
	case r == anyValue, w == noValue:
	case r.kind == allOf:
		c.everyDemand(v, r, w)
	case w.isChoice():
		c.everyAlternative(v, r, w)
	case w.kind == allOf, r.isChoice():
		c.somePart(v, r, w, 0)
	default:
		c.keywords(v, r, w)
	}
}

func (c *jsonCheck) everyDemand(v *verdict, r, w *term) {
	for i, demand := range r.parts {
		if w.kind != allOf || i >= len(w.parts) || c.compare(demand, w.parts[i]) != nil { // The same position spares a search.
			v.include("", c.compare(demand, w))
		}
	}
}

func (c *jsonCheck) everyAlternative(v *verdict, r, w *term) {
	shift := 0 // Alternatives mostly keep their order, so the search goes on where it succeeded last.
	for i, alternative := range w.parts {
		if r.isChoice() && !alternative.isChoice() {
			shift = c.somePart(v, r, alternative, i+shift) - i
		} else if !r.isChoice() || c.compare(r.parts[(i+shift)%len(r.parts)], alternative) != nil {
			v.include("", c.compare(r, alternative))
		}
	}
	if r.kind == oneOf && w.kind == anyOf && len(v.findings) == 0 {
		for _, part := range r.parts {
			if c.compare(part, w) == nil {
				return
			}
		}
		v.addf("", "COMBINED_TYPE_CHANGED", "the reader's oneOf refuses a value that fits several of the writer's alternatives; use anyOf in both")
	}
}

// somePart looks for an alternative of the reader that takes the writer's values, or for a demand of the writer that
// is enough for the reader. It begins with the alternative at start, and returns the position of the one found.
func (c *jsonCheck) somePart(v *verdict, r, w *term, start int) int {
	var nearest *verdict
	fits := func(r, w *term) bool {
		against := c.compare(r, w)
		if nearest == nil && (r.kind == w.kind || r.isChoice() && w.isChoice()) {
			nearest = against
		}
		return against == nil
	}
	for i := 0; r.isChoice() && i < len(r.parts); i++ {
		if at := (start + i) % len(r.parts); fits(r.parts[at], w) {
			return at
		}
	}
	for i := 0; w.kind == allOf && i < len(w.parts); i++ {
		if fits(r, w.parts[i]) {
			return start
		}
	}
	switch {
	case nearest != nil:
		v.include("", nearest)
	case r.isChoice():
		v.addf("", "SUM_TYPE_NARROWED", "no alternative of the reader takes the writer's %s; both need that alternative", w.kind)
	default:
		v.addf("", "PRODUCT_TYPE_EXTENDED", "the reader demands %s, and the writer does not; demand it in both or in neither", r.kind)
	}
	return start
}

func (c *jsonCheck) keywords(v *verdict, reader, writer *term) {
	switch r, w, kind := reader.schema, writer.schema, reader.kind; {
	case kind == "integer" && writer.kind == "number":
		v.addf("", "TYPE_NARROWED", "the reader wants an integer, and the writer allows any number; keep the type")
	case kind == "number" && writer.kind == "integer":
		c.number(v, r, w)
	case kind != writer.kind:
		v.addf("", "TYPE_CHANGED", "the reader has %s and the writer %s; keep the type, or let the reader allow both", kind, writer.kind)
	case kind == enum:
		if lacking := c.missing(writer.values, reader.values); lacking != nil {
			rule := "ENUM_ARRAY_CHANGED"
			if c.missing(reader.values, writer.values) == nil {
				rule = "ENUM_ARRAY_NARROWED"
			}
			v.addf("", rule, "the reader lacks the writer's values %.80s; both need them", few(lacking))
		}
	case kind == not:
		if c.compare(writer.parts[0], reader.parts[0]) != nil {
			v.addf("", "NOT_TYPE_EXTENDED", `the reader's "not" excludes more than the writer's; keep it as it was`)
		}
	case kind == "number", kind == "integer":
		c.number(v, r, w)
	case kind == "string":
		c.text(v, r, w)
	case kind == "array":
		c.array(v, r, w)
	case kind == "object":
		c.object(v, r, w)
	}
}

func (c *jsonCheck) text(v *verdict, r, w *jsonschema.Schema) {
	c.bound(v, "maxLength", "MAX_LENGTH", upper, count(r.MaxLength), count(w.MaxLength))
	c.bound(v, "minLength", "MIN_LENGTH", lower, count(r.MinLength), count(w.MinLength))
	switch {
	case r.Pattern == nil:
	case w.Pattern == nil:
		v.addf("", "PATTERN_ADDED", onlyReader, "a pattern")
	case r.Pattern.String() != w.Pattern.String():
		v.addf("", "PATTERN_CHANGED", "the reader's pattern is %.80q and the writer's %.80q; keep the pattern", r.Pattern, w.Pattern)
	}
}

func (c *jsonCheck) number(v *verdict, r, w *jsonschema.Schema) {
	c.bound(v, "maximum", "MAXIMUM", upper, r.Maximum, w.Maximum)
	c.bound(v, "minimum", "MINIMUM", lower, r.Minimum, w.Minimum)
	c.bound(v, "exclusiveMaximum", "EXCLUSIVE_MAXIMUM", upper, r.ExclusiveMaximum, w.ExclusiveMaximum)
	c.bound(v, "exclusiveMinimum", "EXCLUSIVE_MINIMUM", lower, r.ExclusiveMinimum, w.ExclusiveMinimum)
	divides := func(a, b *big.Rat) bool { return new(big.Rat).Quo(b, a).IsInt() }
	switch c.spendOnNumbers(r.MultipleOf, w.MultipleOf); {
	case r.MultipleOf == nil:
	case w.MultipleOf == nil:
		v.addf("", "MULTIPLE_OF_ADDED", onlyReader, "multipleOf")
	case divides(r.MultipleOf, w.MultipleOf):
	case divides(w.MultipleOf, r.MultipleOf):
		v.addf("", "MULTIPLE_OF_EXPANDED", stricterReader, "multipleOf", decimal{r.MultipleOf}, decimal{w.MultipleOf})
	default:
		v.addf("", "MULTIPLE_OF_CHANGED", stricterReader, "multipleOf", decimal{r.MultipleOf}, decimal{w.MultipleOf})
	}
}

const (
	onlyReader     = "the reader has %s, and the writer does not; have it in both or in neither"
	stricterReader = "the reader's %s is %s and the writer's %s; the reader must allow at least as much"
)

// side says how a stricter bound compares to a looser one, and what the rule calls that.
type side struct {
	stricter int
	suffix   string
}

var upper, lower = side{-1, "_DECREASED"}, side{+1, "_INCREASED"}

func (c *jsonCheck) bound(v *verdict, keyword, rule string, s side, r, w *big.Rat) {
	switch c.spendOnNumbers(r, w); {
	case r == nil:
	case w == nil:
		v.addf("", rule+"_ADDED", onlyReader, keyword)
	case r.Cmp(w) == s.stricter:
		v.addf("", rule+s.suffix, stricterReader, keyword, decimal{r}, decimal{w})
	}
}

func count(n *int) *big.Rat {
	if n == nil {
		return nil
	}
	return big.NewRat(int64(*n), 1)
}
