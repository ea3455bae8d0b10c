package payload

import (
	"fmt"
	"strings"
	"unicode"
)

// CheckNew refuses what Confluent's registry refuses only in a new version, and so may hold in an old one: an Avro schema
// that the parser of Avro's Java library does not take. freeNamespaces allows any namespace, as release 0.4.0 did for connectors
// that make them from the names of topics.
func (s *Schema) CheckNew(freeNamespaces bool) error {
	if s.format != Avro {
		return nil
	}
	c := avroStrictness{freeNamespaces: freeNamespaces, seen: map[*AvroType]bool{}, defaults: avroDefaults{isLenient: true}}
	if err := c.check(s.Avro()); err != nil {
		return brief(err)
	}
	return nil
}

type avroStrictness struct {
	freeNamespaces bool
	seen           map[*AvroType]bool
	defaults       avroDefaults
}

func (c *avroStrictness) check(t *AvroType) error {
	if c.seen[t] {
		return nil
	}
	c.seen[t] = true
	if err := checkAvroNames(t, c.freeNamespaces); err != nil {
		return err
	}
	for i, part := range t.Parts {
		if err := c.check(part); err != nil {
			return err
		}
		if i < len(t.Fields) && t.HasDefault[i] {
			if err := c.checkDefault(t, i); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *avroStrictness) checkDefault(record *AvroType, field int) error {
	t, given := record.Parts[field], record.defaults[field]
	_, err := c.defaults.value(nil, t, record.defaultOf(field), 0)
	switch {
	case err == nil:
		return nil
	case err != errUnfitDefault:
		return fmt.Errorf("the default of field %q of %q: %w", record.Fields[field], record.Name, err)
	case isNull(given):
		return fmt.Errorf(`field %q of %q has the default null, which its type lacks; write the type as ["null", ...], or give another default`, record.Fields[field], record.Name)
	}
	return fmt.Errorf("field %q of %q has the default %.40s, which is not of its type (%s)", record.Fields[field], record.Name, treeText(given), t.branchNames())
}

func (t *AvroType) branchNames() string {
	if t.branches == nil {
		return t.Name
	}
	var names []string
	for _, branch := range t.Parts {
		names = append(names, branch.Name)
	}
	return strings.Join(names, " or ")
}

// checkAvroNames takes the letters of all alphabets, as Java's readers do.
func checkAvroNames(t *AvroType, freeNamespaces bool) error {
	isOdd := func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	parts := strings.Split(t.Name, ".")
	switch {
	case t.Name == t.Kind:
		parts = nil
	case freeNamespaces:
		parts = parts[len(parts)-1:]
	}
	for _, each := range []struct {
		of    string
		names []string
	}{{fmt.Sprintf("a type or a namespace, as in %.80q", t.Name), parts}, {"a field", t.Fields}, {"a symbol", t.Symbols}} {
		for _, name := range each.names {
			if name == "" || strings.ContainsFunc(name, isOdd) || strings.IndexFunc(name, unicode.IsDigit) == 0 {
				return fmt.Errorf("%.80q cannot be the name of %s; want a letter or _, and then letters, digits or _", name, each.of)
			}
		}
	}
	return nil
}
