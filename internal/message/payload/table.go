package payload

import (
	"encoding/json"
	"math"
	"slices"
	"strings"

	"github.com/go-faster/jx"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"galgo/internal/message/jsonscan"
)

// A row of a table is an object whose members are its cells: texts, or null for an empty cell without quotes.

func quoted(text string) []byte {
	var w jx.Writer
	w.Str(text)
	return w.Buf
}

// literalCell returns a cell that is JSON as it is. Spreadsheets write TRUE and FALSE.
func literalCell(cell string) []byte {
	if lower := strings.ToLower(cell); lower == "true" || lower == "false" {
		return []byte(lower)
	}
	if checkJSON([]byte(cell)) == nil {
		return []byte(cell)
	}
	return quoted(cell)
}

// typedRow gives the cells the types of their properties. It returns anything but an object as it is.
func typedRow(root *jsonschema.Schema, row []byte) ([]byte, error) {
	object, err := readJSON(new(jsonscan.Index), row, math.MaxInt)
	if err != nil || object.Kind() != jsonscan.Object {
		return row, err
	}
	var typed jx.Encoder
	typed.ObjStart()
	for column, v := range object.Members {
		raw := []byte(v.Raw())
		switch v.Kind() {
		case jsonscan.String:
			raw = propertyOf(root, column).cell(v.Text(), true)
		case jsonscan.Null:
			raw = propertyOf(root, column).cell("", false)
		}
		if raw != nil {
			typed.FieldStart(column)
			typed.Raw(raw)
		}
	}
	typed.ObjEnd()
	return typed.Bytes(), nil
}

// property is what a JSON Schema says about a column.
type property struct {
	types      []string
	isRequired bool
	fallback   *any // its default
}

func propertyOf(root *jsonschema.Schema, column string) (p property) {
	for _, object := range withAlternatives(root) {
		p.isRequired = p.isRequired || slices.Contains(object.Required, column)
		for _, s := range withAlternatives(object.Properties[column]) {
			if s.Types != nil {
				p.types = append(p.types, s.Types.ToStrings()...)
			}
			if p.fallback == nil {
				p.fallback = s.Default
			}
		}
	}
	return p
}

// cell returns nil to leave the cell out. A text that cannot be missing is empty; see AvroType.cell.
func (p property) cell(cell string, isGiven bool) []byte {
	takesText := len(p.types) == 0 || slices.Contains(p.types, "string")
	switch {
	case isGiven && takesText:
		return quoted(cell)
	case cell != "":
		return literalCell(cell)
	case slices.Contains(p.types, "null"):
		return []byte("null")
	case p.isRequired && p.fallback != nil:
		text, _ := json.Marshal(*p.fallback) // It came from JSON.
		return text
	case p.isRequired && takesText:
		return quoted("")
	}
	return nil
}

// withAlternatives returns a schema and the nearest of those that apply to the same value. They may form a cycle.
func withAlternatives(s *jsonschema.Schema) []*jsonschema.Schema {
	const most = 16
	if s == nil {
		return nil
	}
	all := []*jsonschema.Schema{s}
	for i := 0; i < len(all); i++ {
		for _, more := range [][]*jsonschema.Schema{{all[i].Ref}, all[i].AllOf, all[i].AnyOf, all[i].OneOf} {
			if len(more) > 0 && more[0] != nil {
				all = append(all, more[:min(len(more), most-len(all))]...)
			}
		}
	}
	return all
}
