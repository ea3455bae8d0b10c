package evolution

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"galgo/internal/message/payload"
)

// slot is what a schema allows for one property or item.
type slot struct {
	*term
	isDeclared bool // by its name or position
}

// member compares one property or item. The rules are named after the content model of the side that does not declare it.
func (c *jsonCheck) member(v *verdict, step, noun string, r, w slot) {
	switch against := c.compare(r.term, w.term); {
	case against == nil, r.isDeclared && w.isDeclared:
		v.include(step, against)
	case r.isDeclared && w.term == anyValue:
		v.addf(step, noun+"_ADDED_TO_OPEN_CONTENT_MODEL",
			`only the reader declares this, and the writer allows any value here; close schemas from their first version, as with "additionalProperties": false`)
	case r.isDeclared:
		v.addf(step, noun+"_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", "only the reader declares this, and the writer allows other values here; let the reader allow them too")
	case r.term == noValue:
		v.addf(step, noun+"_REMOVED_FROM_CLOSED_CONTENT_MODEL", "only the writer declares this, and the reader allows nothing undeclared; declare it in both")
	default:
		v.addf(step, noun+"_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", "only the writer declares this, and the reader wants other values here; declare it in both")
	}
}

// restOf returns what is allowed for all that is not declared.
func (c *jsonCheck) restOf(additional any, unevaluated *jsonschema.Schema) *term {
	return c.termOf(cmp.Or[any](additional, unevaluated))
}

func (c *jsonCheck) rest(v *verdict, rule, what string, r, w *term) {
	switch against := c.compare(r, w); {
	case against == nil:
	case r == noValue:
		v.addf("", rule+"_REMOVED", "the writer allows undeclared %s, and the reader does not; allow them in both or in neither", what)
	case w == anyValue:
		v.addf("", rule+"_NARROWED", "the writer allows any undeclared %s, and the reader only some; allow the same in both", what)
	default:
		v.include("[]", against)
	}
}

func (c *jsonCheck) array(v *verdict, r, w *jsonschema.Schema) {
	read, readRest := c.itemsOf(r)
	written, writtenRest := c.itemsOf(w)
	at := func(i int, prefix []*jsonschema.Schema, rest *term) slot {
		if i < len(prefix) {
			return slot{c.termOf(prefix[i]), true}
		}
		return slot{term: rest}
	}
	for i := range max(len(read), len(written)) {
		c.member(v, fmt.Sprintf("[%d]", i), "ITEM", at(i, read, readRest), at(i, written, writtenRest))
	}
	c.rest(v, "ADDITIONAL_ITEMS", "items", readRest, writtenRest)
	c.bound(v, "maxItems", "MAX_ITEMS", upper, count(r.MaxItems), count(w.MaxItems))
	c.bound(v, "minItems", "MIN_ITEMS", lower, count(r.MinItems), count(w.MinItems))
	c.bound(v, "maxContains", "MAX_CONTAINS", upper, count(r.MaxContains), count(w.MaxContains))
	c.bound(v, "minContains", "MIN_CONTAINS", lower, count(r.MinContains), count(w.MinContains))
	if r.UniqueItems && !w.UniqueItems {
		v.addf("", "UNIQUE_ITEMS_ADDED", onlyReader, "uniqueItems")
	}
}

func (c *jsonCheck) itemsOf(s *jsonschema.Schema) (prefix []*jsonschema.Schema, rest *term) {
	prefix, additional := payload.ItemsOf(s)
	return prefix, c.restOf(additional, s.UnevaluatedItems)
}

func (c *jsonCheck) object(v *verdict, r, w *jsonschema.Schema) {
	for _, name := range c.missing(r.Required, w.Required) {
		rule := "REQUIRED_ATTRIBUTE_ADDED"
		switch declared := r.Properties[name]; {
		case declared == nil, declared.Default != nil, declared.Ref != nil && declared.Ref.Default != nil:
			continue
		case w.Properties[name] == nil && c.property(w, name).term != anyValue:
			rule = "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"
		}
		v.addf(name, rule, "the reader requires this property, and the writer does not; make it optional, or give it a default")
	}
	for _, name := range sortedNames(c.Budget, r.Properties, w.Properties) {
		c.member(v, name, "PROPERTY", c.property(r, name), c.property(w, name))
	}
	c.rest(v, "ADDITIONAL_PROPERTIES", "properties", c.restOf(r.AdditionalProperties, r.UnevaluatedProperties), c.restOf(w.AdditionalProperties, w.UnevaluatedProperties))
	c.bound(v, "maxProperties", "MAX_PROPERTIES", upper, count(r.MaxProperties), count(w.MaxProperties))
	c.bound(v, "minProperties", "MIN_PROPERTIES", lower, count(r.MinProperties), count(w.MinProperties))
	c.dependencies(v, r, w)
}

func sortedNames[V any](b *Budget, tables ...map[string]V) (names []string) {
	for _, table := range tables {
		for name := range table {
			b.spendOn(name)
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (c *jsonCheck) property(s *jsonschema.Schema, name string) slot {
	if declared := s.Properties[name]; declared != nil || !c.spend(2*len(s.PatternProperties)) {
		return slot{c.termOf(declared), true}
	}
	var matching []*term
	for _, key := range slices.SortedFunc(maps.Keys(s.PatternProperties), func(a, b jsonschema.Regexp) int { return cmp.Compare(a.String(), b.String()) }) {
		pattern := key.(*payload.Pattern)
		if c.err = cmp.Or(c.err, pattern.Err()); c.spend(4*pattern.Steps(name)) && pattern.MatchString(name) {
			matching = append(matching, c.termOf(s.PatternProperties[key]))
		}
	}
	if matching == nil {
		return slot{term: c.restOf(s.AdditionalProperties, s.UnevaluatedProperties)}
	}
	return slot{term: combine(allOf, matching)}
}

func (c *jsonCheck) dependencies(v *verdict, r, w *jsonschema.Schema) {
	names := slices.Concat(sortedNames(c.Budget, r.Dependencies), sortedNames(c.Budget, r.DependentRequired), sortedNames(c.Budget, r.DependentSchemas))
	for _, name := range names {
		read, readSchema := dependentOn(r, name)
		written, writtenSchema := dependentOn(w, name)
		if more := c.missing(read, written); more != nil {
			rule := "DEPENDENCY_ARRAY_CHANGED"
			if written == nil {
				rule = "DEPENDENCY_ARRAY_ADDED"
			} else if c.missing(written, read) == nil {
				rule = "DEPENDENCY_ARRAY_EXTENDED"
			}
			v.addf(name, rule, "only the reader requires %.80q with this property; keep the dependency as it was", few(more))
		}
		if readSchema != nil && writtenSchema == nil {
			v.addf(name, "DEPENDENCY_SCHEMA_ADDED", onlyReader, "a schema that depends on this property")
		} else {
			v.include("", c.compare(c.termOf(readSchema), c.termOf(writtenSchema)))
		}
	}
}

// dependentOn returns, for all drafts, what an object must fulfil if it has a property.
func dependentOn(s *jsonschema.Schema, name string) ([]string, *jsonschema.Schema) {
	required, _ := s.Dependencies[name].([]string)
	schema, _ := s.Dependencies[name].(*jsonschema.Schema)
	return slices.Concat(required, s.DependentRequired[name]), cmp.Or(s.DependentSchemas[name], schema)
}
