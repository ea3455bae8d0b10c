package payload

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"
)

// avroSchema is a schema for the library, and its types for measuring and writing values.
type avroSchema struct {
	parsed  *avro.Schema
	root    *avroType
	sources []source // with the defaults, which only encoding needs
}

// avroType is a type whose references are resolved, so types can form cycles.
type avroType struct {
	kind, logical string
	name          string // the full name, or else the kind: the library's tag in a union
	size, scale   int
	fields        []string
	fieldIndex    map[string]int
	hasDefault    []bool // of each field
	symbols       []string
	parts         []*avroType // of fields, of branches, or of all elements
}

// parseAvro parses the last of the sources. The earlier ones define the types that it refers to.
func parseAvro(sources []source) (schema, error) {
	var cache avro.SchemaCache
	s := &avroSchema{sources: sources}
	for _, each := range sources {
		var tree any
		err := json.Unmarshal([]byte(each.text), &tree)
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
			s.parsed, err = cache.Parse(string(text), avro.WithLaxNames(nil), avro.CustomType{LogicalType: atype.BigDecimal})
		}
		if err != nil {
			return nil, fmt.Errorf("%s is not a usable Avro schema: %w", each.name, brief(err))
		}
	}
	types := avroTypes{}
	s.root = types.of(s.parsed.Root(), "")
	return s, nil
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
		delete(tree, "default")
		precision, _ := tree["precision"].(float64)
		if scale, _ := tree["scale"].(float64); tree["logicalType"] == atype.Decimal && (precision < 1 || scale < 0 || scale > precision) {
			delete(tree, "logicalType")
		}
		for _, value := range tree {
			dropUnusable(value)
		}
	}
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
			if text, _ := value.(string); len(text) > nameMax && (key == "name" || key == "namespace") || hasLongName(value) {
				return true
			}
		}
	}
	return false
}

// avroTypes holds the named types by their full names.
type avroTypes map[string]*avroType

func (named avroTypes) of(n *avro.SchemaNode, namespace string) *avroType {
	t := &avroType{kind: n.Type, name: n.Type, size: n.Size, scale: n.Scale, symbols: n.Symbols}
	if n.OkLogicalType() {
		t.logical = n.LogicalType
	}
	switch n.Type {
	case atype.Null, atype.Boolean, atype.Int, atype.Long, atype.Float, atype.Double, atype.String, atype.Bytes:
		return t
	case atype.Array, atype.Map, atype.Union:
		for i := range n.Branches {
			t.parts = append(t.parts, named.of(&n.Branches[i], namespace))
		}
		if n.Type == atype.Array && n.Items != nil {
			t.parts = []*avroType{named.of(n.Items, namespace)}
		} else if n.Type == atype.Map && n.Values != nil {
			t.parts = []*avroType{named.of(n.Values, namespace)}
		}
	case atype.Record, atype.Error, atype.Enum, atype.Fixed:
		if n.Name == "" {
			break
		}
		t.name = fullName(n.Name, n.Namespace)
		named[t.name] = t
		t.fieldIndex = make(map[string]int, len(n.Fields))
		for i := range n.Fields {
			t.fieldIndex[n.Fields[i].Name] = i
			t.fields, t.hasDefault = append(t.fields, n.Fields[i].Name), append(t.hasDefault, n.Fields[i].HasDefault)
			t.parts = append(t.parts, named.of(&n.Fields[i].Type, t.name[:max(0, strings.LastIndexByte(t.name, '.'))]))
		}
		return t
	}
	if t.parts != nil {
		return t
	}
	for _, name := range []string{fullName(n.Type, namespace), n.Type} {
		if defined := named[name]; defined != nil {
			return defined
		}
	}
	return &avroType{} // No value has this type, as with an empty union.
}

func fullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}
