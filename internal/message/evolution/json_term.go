package evolution

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// term is one demand on a JSON value. A schema that makes several becomes an allOf of terms, so that each rule
// compares one kind.
type term struct {
	kind   string             // one of those below, or a type of JSON Schema
	schema *jsonschema.Schema // has the keywords of a type
	parts  []*term
	values []string // of an enum, each in one spelling
}

const (
	anything  = "any value"
	nothing   = "no value"
	allOf     = "allOf"
	anyOf     = "anyOf"
	oneOf     = "oneOf"
	not       = "not"
	condition = "if"
	enum      = "enum"
)

var anyValue, noValue = &term{kind: anything}, &term{kind: nothing}

func (t *term) isChoice() bool { return t.kind == anyOf || t.kind == oneOf }

// termOf takes the value of a keyword: nil, a bool or a schema.
func (c *jsonCheck) termOf(keyword any) *term {
	s, _ := keyword.(*jsonschema.Schema)
	switch {
	case keyword == false, s != nil && s.Bool != nil && !*s.Bool:
		return noValue
	case s == nil:
		return anyValue
	case c.terms[s] == nil:
		c.spend(pairSteps)
		c.terms[s] = noValue // Validation fails where a schema is applied to the same value within itself.
		c.terms[s] = combine(allOf, c.demands(s))
	}
	return c.terms[s]
}

func combine(kind string, parts []*term) *term {
	if kind == allOf {
		parts = slices.DeleteFunc(parts, func(t *term) bool { return t == anyValue })
	}
	switch len(parts) {
	case 0:
		return anyValue
	case 1:
		return parts[0]
	}
	return &term{kind: kind, parts: parts}
}

func (c *jsonCheck) termsOf(schemas ...*jsonschema.Schema) (terms []*term) {
	for _, s := range schemas {
		terms = append(terms, c.termOf(s))
	}
	return terms
}

func (c *jsonCheck) demands(s *jsonschema.Schema) []*term {
	all := c.termsOf(s.Ref, s.RecursiveRef)
	if s.Ref != nil && s.DraftVersion < 2019 { // Keywords beside it do not count.
		return all
	}
	if s.DynamicRef != nil {
		all = append(all, c.termOf(s.DynamicRef.Ref))
	}
	all = append(append(all, c.termsOf(s.AllOf...)...), typeTerm(s), combine(anyOf, c.termsOf(s.AnyOf...)), combine(oneOf, c.termsOf(s.OneOf...)))
	if s.Const != nil {
		all = append(all, c.enumTerm(*s.Const))
	}
	if s.Enum != nil {
		all = append(all, c.enumTerm(s.Enum.Values...))
	}
	if s.Not != nil {
		all = append(all, &term{kind: not, parts: c.termsOf(s.Not)})
	}
	if s.If != nil {
		all = append(all, &term{kind: condition})
	}
	return all
}

// typeTerm takes a schema without a type for what its keywords apply to.
func typeTerm(s *jsonschema.Schema) *term {
	var parts []*term
	add := func(kind string, applies bool) {
		if applies {
			parts = append(parts, &term{kind: kind, schema: s})
		}
	}
	if s.Types != nil {
		for _, kind := range s.Types.ToStrings() {
			add(kind, true)
		}
		return combine(anyOf, parts)
	}
	add("object", s.Properties != nil || s.AdditionalProperties != nil || cmp.Or(s.PropertyNames, s.UnevaluatedProperties) != nil ||
		cmp.Or(s.MinProperties, s.MaxProperties) != nil ||
		len(s.Required)+len(s.PatternProperties)+len(s.Dependencies)+len(s.DependentRequired)+len(s.DependentSchemas) > 0)
	add("array", s.Items != nil || s.PrefixItems != nil || s.UniqueItems || cmp.Or(s.Items2020, s.Contains, s.UnevaluatedItems) != nil ||
		cmp.Or(s.MinItems, s.MaxItems) != nil)
	add("string", s.Pattern != nil || cmp.Or(s.MinLength, s.MaxLength) != nil)
	add("number", cmp.Or(s.Minimum, s.Maximum, s.ExclusiveMinimum, s.ExclusiveMaximum, s.MultipleOf) != nil)
	return combine(allOf, parts)
}

func (c *jsonCheck) enumTerm(values ...any) *term {
	t := &term{kind: enum}
	for _, value := range values {
		t.values = append(t.values, string(c.appendValue(nil, value)))
	}
	return t
}

// appendValue spells equal values, such as 1 and 1.0, in the same way.
func (c *jsonCheck) appendValue(to []byte, value any) []byte {
	if !c.spend(2) {
		return to
	}
	switch value := value.(type) {
	case nil:
		return append(to, "null"...)
	case string:
		c.spend(len(value) / 16)
		return strconv.AppendQuote(to, value)
	case json.Number:
		n, _ := new(big.Rat).SetString(string(value)) // The parser has limited its digits.
		c.spendOnNumbers(n)
		return append(to, decimal{n}.String()...)
	case []any:
		to = append(to, '[')
		for _, element := range value {
			to = append(c.appendValue(to, element), ',')
		}
		return append(to, ']')
	case map[string]any:
		to = append(to, '{')
		for _, name := range slices.Sorted(maps.Keys(value)) {
			to = append(c.appendValue(append(c.appendValue(to, name), ':'), value[name]), ',')
		}
		return append(to, '}')
	}
	return fmt.Append(to, value)
}

// decimal prints a number of a schema exactly.
type decimal struct{ n *big.Rat }

func (d decimal) String() string {
	digits, _ := d.n.FloatPrec()
	return d.n.FloatString(digits)
}

func (c *jsonCheck) spendOnNumbers(numbers ...*big.Rat) {
	for _, n := range numbers {
		if n != nil {
			c.spend(1 + (n.Num().BitLen()+n.Denom().BitLen())/32)
		}
	}
}
