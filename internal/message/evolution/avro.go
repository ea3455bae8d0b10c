package evolution

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/avro/atype"

	"galgo/internal/message/payload"
)

// avroCheck applies the rules of schema resolution in Avro's specification.
type avroCheck struct {
	*pairs[*payload.AvroType]
	branches map[*payload.AvroType]map[string][]*payload.AvroType // of each union, by short name and by alias
}

// promotions has the other kinds that can read each kind.
var promotions = map[string][]string{
	atype.Int: {atype.Long, atype.Float, atype.Double}, atype.Long: {atype.Float, atype.Double}, atype.Float: {atype.Double},
	atype.String: {atype.Bytes}, atype.Bytes: {atype.String},
}

func compareAvro(v *verdict, reader, writer *payload.AvroType, budget *Budget) {
	c := &avroCheck{branches: map[*payload.AvroType]map[string][]*payload.AvroType{}}
	c.pairs = newPairs(budget, c.types)
	var root string
	if reader.Name != reader.Kind {
		root = shortName(reader)
	}
	v.include(root, c.compare(reader, writer))
}

func shortName(t *payload.AvroType) string { return t.Name[strings.LastIndexByte(t.Name, '.')+1:] }

func avroKind(t *payload.AvroType) string {
	if t.Kind == atype.Error {
		return atype.Record
	}
	return cmp.Or(t.Kind, atype.Union) // An empty union has no kind.
}

func (c *avroCheck) types(v *verdict, r, w *payload.AvroType) {
	switch kind := avroKind(r); {
	case avroKind(w) == atype.Union:
		for _, branch := range w.Parts {
			v.include("", c.compare(r, branch))
		}
	case kind == atype.Union:
		c.union(v, r, w)
	case slices.Contains(promotions[w.Kind], kind):
	case kind != avroKind(w):
		v.addf("", "TYPE_MISMATCH", "the reader's %s cannot read the writer's %s; keep the type, or use a union of both", kind, w.Kind)
	case kind == atype.Array, kind == atype.Map:
		v.include("[]", c.compare(r.Parts[0], w.Parts[0]))
	case kind == atype.Record, kind == atype.Enum, kind == atype.Fixed:
		c.named(v, r, w)
	}
}

// union looks for a branch that reads a type. It tries only those whose name could, so wide unions stay linear.
func (c *avroCheck) union(v *verdict, r, w *payload.AvroType) {
	if c.branches[r] == nil {
		byName := map[string][]*payload.AvroType{}
		for _, branch := range r.Parts {
			for _, name := range append([]string{shortName(branch)}, branch.Aliases...) {
				if !c.spendOn(name) {
					return
				}
				byName[name] = append(byName[name], branch)
			}
		}
		c.branches[r] = byName
	}
	var nearest *verdict
	for _, name := range append([]string{w.Name, shortName(w)}, promotions[w.Kind]...) {
		for _, branch := range c.branches[r][name] {
			against := c.compare(branch, w)
			if against == nil {
				return
			}
			nearest = cmp.Or(nearest, against)
		}
	}
	if v.include("", nearest); nearest == nil {
		v.addf("", "MISSING_UNION_BRANCH", "the reader's union lacks the writer's %q; keep that branch", w.Name)
	}
}

func (c *avroCheck) named(v *verdict, r, w *payload.AvroType) {
	if shortName(r) != shortName(w) && c.missing([]string{w.Name}, r.Aliases) != nil {
		v.addf("", "NAME_MISMATCH", "the reader calls the type %q and the writer %q; keep the name, or give the reader the writer's as an alias", r.Name, w.Name)
	}
	switch r.Kind {
	case atype.Fixed:
		if r.Size != w.Size {
			v.addf("", "FIXED_SIZE_MISMATCH", "the reader has %d bytes and the writer %d; keep the size", r.Size, w.Size)
		}
	case atype.Enum:
		if lacking := c.missing(w.Symbols, r.Symbols); lacking != nil && !r.HasDefaultSymbol {
			v.addf("", "MISSING_ENUM_SYMBOLS", "the reader lacks the writer's symbols %.80s; keep the same symbols, or give the reader's enum a default", few(lacking))
		}
	default:
		for i := range r.Fields {
			c.field(v, r, w, i)
		}
	}
}

func (c *avroCheck) field(v *verdict, r, w *payload.AvroType, i int) {
	name := r.Fields[i]
	c.spendOn(name)
	at, isWritten := w.FieldIndex[name]
	for _, alias := range r.FieldAliases[i] {
		if other, ok := w.FieldIndex[alias]; c.spendOn(alias) && ok {
			if isWritten && other != at {
				v.addf(name, "NAME_MISMATCH", "the reader's field stands for both %q and %q of the writer; remove the alias", w.Fields[at], alias)
			}
			at, isWritten = other, true
		}
	}
	if isWritten {
		v.include(name, c.compare(r.Parts[i], w.Parts[at]))
	} else if !r.HasDefault[i] {
		v.addf(name, "READER_FIELD_MISSING_DEFAULT_VALUE", "the writer lacks this field, and the reader has no default for it; add or remove only fields that have a default")
	}
}
