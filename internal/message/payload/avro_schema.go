package payload

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"github.com/go-faster/jx"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"
)

// avroSchema has the types of a schema that the library has parsed.
type avroSchema struct{ root *AvroType }

// AvroType is a type whose references are resolved, so types can form cycles.
type AvroType struct {
	Kind             string
	Name             string   // the full name, or else the kind: what names a branch of a union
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
	defaults         []any // of each field, as trees; nil for none
	avroPlan
}

// movedDefault is the property in which dropUnusable keeps the JSON of a default.
const movedDefault = "galgo.default"

// parseAvro parses the last of the sources. The earlier ones define the types that it refers to.
func parseAvro(sources []Source) (schema, error) {
	parse := avroParser(sources)
	var parsed *avro.Schema
	for _, each := range sources {
		tree, err := jsonschema.UnmarshalJSON(strings.NewReader(WithoutComments(each.Text))) // It keeps numbers of any size.
		var text []byte
		if err == nil && hasLongName(tree) {
			err = errLongName
		}
		if err == nil {
			dropUnusable(tree)
			text, err = json.Marshal(tree)
		}
		if err == nil {
			parsed, err = parse(string(text), avro.WithLaxNames(nil))
		}
		if err != nil {
			return nil, fmt.Errorf("%s is not a usable Avro schema: %w", each.Name, brief(err))
		}
	}
	return &avroSchema{avroTypes{}.of(parsed.Root(), "")}, nil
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
		delete(tree, movedDefault)
		if value, ok := tree["default"]; ok {
			text, _ := json.Marshal(value) // It came from JSON.
			tree[movedDefault] = string(text)
		}
		delete(tree, "default")
		switch tree["logicalType"] {
		case atype.Decimal:
			fitDecimal(tree)
		case atype.BigDecimal: // It stays bytes, because four of them can ask for a number of 16,384 digits.
			delete(tree, "logicalType")
		}
		for _, value := range tree {
			dropUnusable(value)
		}
	}
}

// The highest precision and scale that the library takes.
const (
	precisionMax = 1 << 16
	scaleMax     = 1 << 14
)

// fitDecimal removes the logical type from an invalid decimal, and lowers a precision that is too high for the library.
func fitDecimal(tree map[string]any) {
	precision, scale := countOf(tree["precision"]), 0
	if tree["scale"] != nil {
		scale = countOf(tree["scale"])
	}
	size := countOf(tree["size"])
	overflows := tree["type"] == atype.Fixed && size >= 0 && float64(precision) > float64(8*size-1)*math.Log10(2)
	switch {
	case precision < 1, scale < 0, scale > min(precision, scaleMax), overflows:
		delete(tree, "logicalType")
	case precision > precisionMax:
		tree["precision"] = precisionMax
	}
}

// countOf returns -1 for what is no whole number.
func countOf(value any) int {
	text, _ := value.(json.Number)
	f, err := text.Float64()
	if err != nil || f != float64(int32(f)) {
		return -1
	}
	return int(f)
}

// defaultAmong returns the tree of a default, or nil if there is none.
func defaultAmong(properties map[string]any) any {
	text, ok := properties[movedDefault].(string)
	if !ok {
		return nil
	}
	tree, _ := readValue(jx.DecodeStr(text), 1) // One that is nested too deeply is of no use.
	return tree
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
	t := &AvroType{Kind: n.Type, Name: n.Type, Size: n.Size, precision: n.Precision, scale: n.Scale, Symbols: n.Symbols}
	_, t.HasDefaultSymbol = defaultAmong(n.Props).(string)
	if n.OkLogicalType() {
		t.logical = n.LogicalType
	}
	t.planKind()
	switch n.Type {
	case atype.Null, atype.Boolean, atype.Int, atype.Long, atype.Float, atype.Double, atype.String, atype.Bytes:
		return t
	case atype.Array, atype.Map, atype.Union:
		for i := range n.Branches {
			t.addBranch(named.of(&n.Branches[i], namespace))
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
			t.Fields, t.defaults = append(t.Fields, n.Fields[i].Name), append(t.defaults, defaultAmong(n.Fields[i].Props))
			t.HasDefault, t.members = append(t.HasDefault, t.defaults[i] != nil), append(t.members, memberOf(n.Fields[i].Name))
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
