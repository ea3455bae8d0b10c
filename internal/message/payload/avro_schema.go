package payload

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"
)

// avroSchema is a schema for the library, and its types for measuring and writing values.
type avroSchema struct {
	parsed        *avro.Schema
	root          *AvroType
	lacksDefaults bool // parsed has none, whatever root says
	// withDefaults returns the schema that encodes. Most schemas only decode, so it is parsed at its first use.
	withDefaults func() *avroSchema
}

// AvroType is a type whose references are resolved, so types can form cycles.
type AvroType struct {
	Kind             string
	Name             string   // the full name, or else the kind: the library's tag in a union
	Aliases          []string // full names
	Size             int
	Fields           []string
	FieldIndex       map[string]int
	FieldAliases     [][]string
	HasDefault       []bool // of each field
	Symbols          []string
	HasDefaultSymbol bool
	Parts            []*AvroType // of fields, of branches, or of all elements

	logical          string
	precision, scale int
}

// hadDefault is the property that marks where dropUnusable has removed a default. It says whether that was a string.
const hadDefault = "galgo.default"

// parseAvro parses the last of the sources. The earlier ones define the types that it refers to.
func parseAvro(sources []Source) (schema, error) {
	parse := avroParser(sources)
	s := &avroSchema{lacksDefaults: true}
	s.withDefaults = sync.OnceValue(func() *avroSchema { return cmp.Or(parseWithDefaults(sources), s) })
	for _, each := range sources {
		tree, err := jsonschema.UnmarshalJSON(strings.NewReader(each.Text)) // It keeps numbers of any size.
		var text []byte
		if err == nil && hasLongName(tree) {
			err = errLongName
		}
		if err == nil {
			dropUnusable(tree)
			text, err = json.Marshal(tree)
		}
		if err == nil {
			// A big-decimal stays bytes, because four bytes of it can ask for a number of 65,536 digits.
			s.parsed, err = parse(string(text), avro.WithLaxNames(nil), avro.CustomType{LogicalType: atype.BigDecimal})
		}
		if err != nil {
			return nil, fmt.Errorf("%s is not a usable Avro schema: %w", each.Name, brief(err))
		}
	}
	types := avroTypes{}
	s.root = types.of(s.parsed.Root(), "")
	return s, nil
}

// avroParser remembers types only if a later source needs them, because that copies each with all that it contains.
func avroParser(sources []Source) func(string, ...avro.SchemaOpt) (*avro.Schema, error) {
	if len(sources) == 1 {
		return avro.Parse
	}
	return new(avro.SchemaCache).Parse
}

// dropUnusable removes what the library would refuse although decoding does not need it. Registries hold schemas with
// defaults of the wrong type, and the specification says to ignore an invalid logical type.
func dropUnusable(tree any) {
	switch tree := tree.(type) {
	case []any:
		for _, element := range tree {
			dropUnusable(element)
		}
	case map[string]any:
		delete(tree, hadDefault)
		if value, ok := tree["default"]; ok {
			_, tree[hadDefault] = value.(string)
		}
		delete(tree, "default")
		if precision, scale := floatOf(tree["precision"]), floatOf(tree["scale"]); tree["logicalType"] == atype.Decimal && (precision < 1 || scale < 0 || scale > precision) {
			delete(tree, "logicalType")
		}
		for _, value := range tree {
			dropUnusable(value)
		}
	}
}

// floatOf returns 0 for what is no number.
func floatOf(value any) float64 {
	text, _ := value.(json.Number)
	f, _ := text.Float64()
	return f
}

func hasLongName(tree any) bool {
	switch tree := tree.(type) {
	case []any:
		for _, element := range tree {
			if hasLongName(element) {
				return true
			}
		}
	case map[string]any:
		for key, value := range tree {
			if text, _ := value.(string); len(text) > NameSizeMax && (key == "name" || key == "namespace") || hasLongName(value) {
				return true
			}
		}
	}
	return false
}

// avroTypes holds the named types by their full names.
type avroTypes map[string]*AvroType

func (named avroTypes) of(n *avro.SchemaNode, namespace string) *AvroType {
	t := &AvroType{Kind: n.Type, Name: n.Type, Size: n.Size, precision: n.Precision, scale: n.Scale, Symbols: n.Symbols, HasDefaultSymbol: n.Props[hadDefault] == true}
	if n.OkLogicalType() {
		t.logical = n.LogicalType
	}
	switch n.Type {
	case atype.Null, atype.Boolean, atype.Int, atype.Long, atype.Float, atype.Double, atype.String, atype.Bytes:
		return t
	case atype.Array, atype.Map, atype.Union:
		for i := range n.Branches {
			t.Parts = append(t.Parts, named.of(&n.Branches[i], namespace))
		}
		if n.Type == atype.Array && n.Items != nil {
			t.Parts = []*AvroType{named.of(n.Items, namespace)}
		} else if n.Type == atype.Map && n.Values != nil {
			t.Parts = []*AvroType{named.of(n.Values, namespace)}
		}
	case atype.Record, atype.Error, atype.Enum, atype.Fixed:
		if n.Name == "" {
			break
		}
		t.Name = fullName(n.Name, n.Namespace)
		named[t.Name] = t
		for _, alias := range n.Aliases {
			t.Aliases = append(t.Aliases, fullName(alias, namespaceOf(t.Name)))
		}
		t.FieldIndex = make(map[string]int, len(n.Fields))
		for i := range n.Fields {
			t.FieldIndex[n.Fields[i].Name] = i
			t.Fields, t.HasDefault = append(t.Fields, n.Fields[i].Name), append(t.HasDefault, n.Fields[i].HasDefault || n.Fields[i].Props[hadDefault] != nil)
			t.FieldAliases = append(t.FieldAliases, n.Fields[i].Aliases)
			t.Parts = append(t.Parts, named.of(&n.Fields[i].Type, namespaceOf(t.Name)))
		}
		return t
	}
	if t.Parts != nil {
		return t
	}
	for _, name := range []string{fullName(n.Type, namespace), n.Type} {
		if defined := named[name]; defined != nil {
			return defined
		}
	}
	return &AvroType{} // No value has this type, as with an empty union.
}

func namespaceOf(name string) string { return name[:max(0, strings.LastIndexByte(name, '.'))] }

func fullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}
